// Chooses the node for the next attempt, from the redirects and failures of all requests of a client.
internal import RastBlockingClient

struct NodeChoice {
    let endpoints: [Endpoint]
    private(set) var current: Endpoint
    /// The index of the endpoint that was chosen last.
    private var position = 0
    /// The last node that a redirect named.
    private var leader: Endpoint?
    private var forwardsUntil = CallDeadline.now

    /// `endpoints` must not be empty.
    init(_ endpoints: [Endpoint]) {
        self.endpoints = endpoints
        current = endpoints[0]
    }

    /// Whether followers are asked to forward. They may reach a leader that the client does not reach.
    var needsForwarding: Bool { .now < forwardsUntil }

    /// Nil stands for an address that the client must not use.
    mutating func noteRedirect(to endpoint: Endpoint?) {
        leader = endpoint
        if let endpoint { current = endpoint } else { forwardsUntil = .now + .seconds(30) }
    }

    mutating func noteFailure(of endpoint: Endpoint) {
        if endpoint == leader { noteRedirect(to: nil) }
        // Concurrent requests report the same failure. Only the first one moves on.
        guard endpoint == current else { return }
        position = (position + 1) % endpoints.count
        if endpoints[position] == endpoint { position = (position + 1) % endpoints.count }
        current = endpoints[position]
    }
}
