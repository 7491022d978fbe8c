// The addresses that new members may have (http-api.md §8).
internal import RaftCore
internal import RastAPI
internal import RastNetwork
internal import RastReplica
internal import RastService
internal import RastWire

struct NodeAddressRules: AddressRules {
    let configuration: NodeConfiguration

    func parse(_ url: String) -> (url: String, host: String)? {
        (try? BaseURL(url, for: "url")).map { ($0.description, $0.place.host) }
    }

    /// Why the members and a new one at these URLs could not reach each other.
    func refusal(ofNewMemberAt urls: MemberURLs) -> Refusal? {
        do throws(UsageError) {
            _ = try BaseURL(urls.client, for: "url")
            let (own, url) = (configuration.peerURL, try BaseURL(urls.peer, for: "peerUrl"))
            try configuration.security.check(peer: "The new node", at: url)
            if own.isLoopback == url.isLoopback { return nil }
            return .badRequest(
                "Other machines cannot reach \(own.isLoopback ? own : url): give that node an address with "
                    + "--listen or --advertise-peer.")
        } catch {
            return .badRequest(error.description)
        }
    }
}
