// The addresses that new members may have (Interface §8).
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

extension MemberRequest {
    /// The change that a client's request asks for.
    init(_ request: Request, body: Span<UInt8>) throws(Refusal) {
        let id = NodeID(request.member)
        if request.route == .promote {
            self = .promote(id)
        } else if request.route == .demote {
            self = .demote(id)
        } else if request.route == .member {
            self = .remove(id)
        } else {
            let new = try MemberBody(body, isReplacement: request.route == .replace)
            let urls: MemberURLs
            do throws(UsageError) {
                urls = MemberURLs(
                    client: try BaseURL(new.url, for: "url").description,
                    peer: try BaseURL(new.peerURL ?? new.url, for: "peerUrl").description)
            } catch {
                throw .badRequest(error.description)
            }
            if request.route == .members, let added = new.id {
                self = .add(NodeID(added), urls, isVoter: new.isVoter)
            } else {
                self = .replace(id, by: new.id.map { NodeID($0) }, urls)
            }
        }
    }
}
