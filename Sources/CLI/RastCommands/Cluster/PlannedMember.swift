// The member that `rast members add` or `replace` describes, and the command that starts it.
internal import ArgumentParser
internal import RastBlockingClient
internal import RastClientCore
internal import RastJSON
internal import RastProgramSupport

struct NewMemberOptions: ParsableArguments {
    @Option(help: "The URL of the new member (required).")
    var url: String?
    @Option(help: .value("url", "The new member's peer URL, if different from --url."))
    var peerUrl: String?
    @Option(name: .customLong("id"), help: .value("id", "The new member's id (default: the next unused id)."))
    var newID: String?

    /// `words`: an id and a URL that were given without their options.
    func checked(with words: [String] = []) throws -> PlannedMember {
        let ids = words.filter { $0.allSatisfy(\.isNumber) } + [newID].compactMap { $0 }
        let urls = words.filter { !$0.allSatisfy(\.isNumber) } + [url].compactMap { $0 }
        guard urls.count == 1, ids.count <= 1 else {
            throw UsageError(
                "The new member needs one --url, such as http://10.0.0.4:8001, and at most one id.")
        }
        return PlannedMember(
            id: try ids.first.map(memberID), endpoint: try checkedURL(in: "--url", Endpoint(urls[0])),
            peer: try peerUrl.map { try checkedURL(in: "--peer-url", Endpoint($0)) })
    }
}

struct PlannedMember {
    var id: UInt64?
    let endpoint: Endpoint
    let peer: Endpoint?

    var url: String { endpoint.description }

    func isAt(_ member: NodeStatus.MemberReport) -> Bool { (try? Endpoint(member.url)) == endpoint }

    func body(role: String? = nil) -> [UInt8] {
        JSONWriter.object {
            $0.field("id", id)
            $0.field("url", url)
            $0.field("peerUrl", peer?.description)
            $0.field("role", role)
        }
    }

    /// The command that starts the node, with a healthy voter to join through.
    func startAdvice(id: UInt64, joining members: [NodeStatus.MemberReport], options: [String]) -> String {
        let others = members.filter { $0.id != id }
        let contact = others.first { $0.isVoter && $0.isHealthy != false } ?? others.first
        var words = ["--join", printable(Array((contact?.peerURL ?? "URL").utf8)), "--id", "\(id)"]
        words += ["--listen", endpoint.authority, "--advertise", url]
        if let peer, peer != endpoint {
            words += ["--peer-listen", peer.authority, "--advertise-peer", peer.description]
        }
        words += ["--data", "DIR"] + options
        return "Start it, with the same security options as the other nodes:\n"
            + "  rast serve \(shellCommand(words))"
    }
}

/// The member id in an argument.
func memberID(_ text: String) throws(UsageError) -> UInt64 {
    guard let number = UInt64(text), number > 0, number < 1 << 53 else {
        throw UsageError("ID expects a member id, a positive integer, not \"\(text)\".")
    }
    return number
}
