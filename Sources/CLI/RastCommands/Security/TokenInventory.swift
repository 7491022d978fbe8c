// Collects every token that a member accepts: those of the cluster, and those in the members' files.
internal import RastBlockingClient
internal import RastClientCore
internal import RastJSON
internal import RastKeyValue

/// A node lists the cluster's tokens, and those of its own `--tokens` file. Usually all members have the same
/// file, so one list is complete. Otherwise the node's `/status` names the members with another file, and
/// each of them is asked too. A member that has not answered since that node's start may have any file.
struct TokenInventory {
    struct Item {
        let token: AccessToken
        /// The members whose files have the token, if the first node's file does not.
        var holders: [UInt64] = []
    }

    private(set) var items: [Item]
    /// The members with another file that have not listed it.
    private(set) var unreadFiles: [UInt64] = []
    /// The members with another file that have listed it. No list has hashes, so equal rows may hide tokens
    /// with different secrets.
    private(set) var otherFiles: [UInt64] = []
    /// The members about whose files the node knows nothing.
    private var silentMembers: [UInt64] = []
    /// Whether one revocation ends a name on all members, also if it is in a file.
    private(set) var revokesFileTokens = false

    private static let timeoutNanoseconds: UInt64 = 3_000_000_000

    /// Begins with the list and the status of one node.
    init(_ tokens: [AccessToken], status: ClientResponse) {
        items = tokens.map { Item(token: $0) }
        let endpoint = status.endpoint
        let nodes = Dictionary(
            status.members.compactMap { member in endpoint.referral(to: member.url).map { (member.id, $0) } }
        ) { first, _ in first }
        let document = JSONValue(status.body)
        let holders = document?["access"]?["otherTokensFiles"]?.elements?.compactMap(\.number) ?? []
        revokesFileTokens = holders.isEmpty
        // A member's format arrives in the same report as the hash of its file.
        let members = document?.list("members") ?? []
        silentMembers = members.filter { $0["format"]?.number == nil }.compactMap { $0["id"]?.number }
        for id in holders {
            guard let listed = nodes[id].flatMap(Self.tokens(of:)) else {
                unreadFiles.append(id)
                continue
            }
            otherFiles.append(id)
            for token in listed where token.origin == .file { add(token, of: id) }
        }
    }

    func fileItems(named name: String) -> [Item] {
        items.filter { $0.token.origin == .file && $0.token.name == name }
    }

    /// Says which files are missing from the list; nil if it is complete.
    var gap: String? {
        if unreadFiles.isEmpty { return nil }
        return "the tokens file of \(memberNames(unreadFiles)) differs, and could not be listed"
    }

    /// Says which members may have further tokens, though nothing suggests that; nil if there are none.
    var unknownFiles: String? {
        if silentMembers.isEmpty { return nil }
        return "\(memberNames(silentMembers)) did not answer, and may have another tokens file"
    }

    static func tokens(in response: ClientResponse) -> [AccessToken]? {
        guard response.isSuccess, let tokens = JSONValue(response.body)?["tokens"]?.elements else {
            return nil
        }
        let fileCount = response.number("Rast-File-Tokens") ?? 0
        return tokens.enumerated().compactMap { position, item -> AccessToken? in
            let token = try? AccessToken.read(Array(response.body[item.range]), as: .visible)
            return token?.with(
                hash: [], origin: UInt64(tokens.count - position) <= fileCount ? .file : .created)
        }
    }

    private mutating func add(_ token: AccessToken, of member: UInt64) {
        let text = token.encoded(as: .listed)
        let same = items.firstIndex { $0.token.name == token.name && $0.token.encoded(as: .listed) == text }
        guard let same else { return items.append(Item(token: token, holders: [member])) }
        if !items[same].holders.isEmpty { items[same].holders.append(member) }
    }

    /// Nil unless this very node answers.
    private static func tokens(of node: Endpoint) -> [AccessToken]? {
        var request = ClientRequest(.get, path: "/cluster/tokens")
        request.add("redirect", "no")
        let list = try? ClusterClient.send(request, to: node, timeoutNanoseconds: timeoutNanoseconds).get()
        return list.flatMap(tokens(in:))
    }
}

/// Such as `member 2`, or `members 2, 3`.
func memberNames(_ ids: [UInt64]) -> String {
    "\(ids.count == 1 ? "member" : "members") \(ids.map { "\($0)" }.joined(separator: ", "))"
}

extension TokenInventory.Item {
    var encoded: [UInt8] {
        JSONWriter.line { json in
            token.write(to: &json, as: .listed)
            if !holders.isEmpty { json.array("members", holders) { $0.field(nil, $1) } }
        }
    }

    var rightsText: String {
        guard token.origin == .file else { return token.rightsText }
        let note = holders.isEmpty ? "(tokens file)" : "(tokens file of \(memberNames(holders)))"
        return token.rightsText.isEmpty ? note : "\(token.rightsText) \(note)"
    }
}
