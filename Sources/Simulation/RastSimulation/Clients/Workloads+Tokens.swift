// An admin creates and revokes tokens, while their holders use them on any node (rule 38).
internal import RaftCore
internal import RastKeyValue
internal import RastLocalNode
internal import RastService

/// The admin, or a holder of one of its tokens. Each sends one request after the other.
final class TokenClient {
    let index: Int
    var random: Random
    var connection: SimulatedConnection?
    /// The token of the current request, or the one that the admin changes.
    var token: SimulatedToken?
    /// The node knew of the cluster's tokens when the request was sent.
    var isNodeInformed = false

    init(index: Int, random: Random) { (self.index, self.random) = (index, random) }
}

/// It may read all keys, and write `~token/NAME`. Names are used once.
struct SimulatedToken {
    let name: String
    var secret: String
}

/// The admin's work so far.
struct TokenPlan {
    enum AdminStep { case importFirst, importLeaver, create, revoke }

    var step = AdminStep.create
    var createdCount = 0
    /// The latest tokens, also revoked ones.
    var issued: [SimulatedToken] = []
}

extension Workloads {
    /// Half of the runs with a tokens file get further tokens. Runs that begin open import the clients'
    /// token.
    func drawTokenClients() {
        guard plan.sendsTokens, plan.seed % 10 != 6 else { return }
        tokenClients = (0..<4).map { TokenClient(index: $0, random: world.random.fork()) }
        tokenPlan.step = plan.hasTokensFile ? .importLeaver : .importFirst
        guard revokesWithoutImport else { return }
        tokenPlan.issued = [SimulatedToken(name: "leaver", secret: "leaver")]
        tokenClients[0].token = tokenPlan.issued.first
        tokenPlan.step = .revoke
    }

    /// Whether the admin revokes the token `leaver` while it is only in the nodes' file.
    private var revokesWithoutImport: Bool { plan.hasTokensFile && plan.seed % 20 == 11 }

    /// Idempotency keys belong to a token, so a write must not be repeated across the cluster's first one.
    var awaitsFirstToken: Bool { tokenPlan.step == .importFirst }

    func step(_ client: TokenClient) {
        guard world.now < world.runEnd else { return }
        let isMoving = client.connection == nil || client.random.happens(400_000)
        let node = isMoving ? availability.anyNode(&client.random) : client.connection?.acceptor.index ?? 0
        client.isNodeInformed = nodes[node].process?.service.state.tokens != nil
        network.send(
            client.index == 0 ? adminRequest(client) : holderRequest(client), on: &client.connection,
            to: node,
            for: .tokenClient(client.index), patience: client.random.draw(500...3_000) * millisecond)
    }

    private func adminRequest(_ client: TokenClient) -> [UInt8] {
        let admin = network.admin
        var name = "t\(tokenPlan.createdCount)"
        var rights = #""grants":[{"prefix":"","read":true},{"prefix":"~token/","write":true}],"all":true"#
        switch tokenPlan.step {
        case .revoke: return network.request("DELETE /cluster/tokens/\(client.token?.name ?? "")", as: admin)
        case .create: tokenPlan.createdCount += 1
        case .importFirst, .importLeaver:
            name = tokenPlan.step == .importFirst ? "app" : "leaver"
            let hash = Hexadecimal.digits(of: MemoryHost().sha256(Array(name.utf8)))
            rights += #","admin":\#(name == "app"),"sha256":"\#(String(decoding: hash, as: UTF8.self))""#
        }
        client.token = SimulatedToken(name: name, secret: name)
        return network.request(
            "POST /cluster/tokens", body: Array(#"{"name":"\#(name)",\#(rights)}"#.utf8), as: admin)
    }

    private func holderRequest(_ client: TokenClient) -> [UInt8] {
        client.token = client.random.happens(100_000) ? nil : anyToken(&client.random)
        let (name, secret) = (client.token?.name ?? "none", client.token?.secret ?? "")
        let reads = ["", "?consistency=local", "?wait=2s", "?min-revision=\(highestReceived.rawValue + 8)"]
        if client.token != nil, client.random.happens(400_000) {
            return network.request("GET /kv/a\(reads[client.random.index(reads.count)])", as: secret)
        }
        return network.request("PUT /kv/~token/\(name)?redirect=no", body: Array("x".utf8), as: secret)
    }

    func anyToken(_ random: inout Random) -> SimulatedToken? {
        tokenPlan.issued.isEmpty ? nil : tokenPlan.issued.suffix(random.happens(800_000) ? 1 : 2).first
    }

    func take(_ end: RequestEnd, for client: TokenClient) throws(Violation) {
        var pause = client.random.draw(0...400)
        defer { world.queue.add(.tokenStep(client.index), at: world.after(pause * millisecond)) }
        guard case .response(let response) = end, response.status < 429, let token = client.token else {
            return
        }
        let lacksFile = client.connection.map(network.lacksTokensFile) == true
        guard client.index == 0 else {
            oracle.model.advance(through: oracle.table)
            let needsFile = revokesWithoutImport && token.name == "leaver"
            let isKnown = client.isNodeInformed && !(needsFile && lacksFile)
            if response.status == 401, isKnown, oracle.model.revocations[token.name] == nil {
                throw Violation("access: the valid token \(token.name) gets \(response.text)")
            }
            return try check(Revision(response.number("rast-revision") ?? 0), seenWith: token)
        }
        let body = JSONMembers(response.body)
        switch (tokenPlan.step, response.status) {
        case (.importFirst, 201), (.revoke, 200), (.revoke, 404):
            if tokenPlan.step == .revoke { world.counts.count(.tokenRevoked) }
            tokenPlan.step = .create
        case (.create, 201), (.importLeaver, 201):
            tokenPlan.issued.append(
                SimulatedToken(name: token.name, secret: body.text("token") ?? token.secret))
            (tokenPlan.step, pause) = (.revoke, client.random.draw(0...4_000))
        case (_, 307): return
        // The leader lacks the file, and the follower reports that its token stays valid.
        case (.revoke, 409) where revokesWithoutImport && body.text("code") == "token_exists": return
        case (_, 401) where lacksFile, (_, 409) where lacksFile: return
        default: throw Violation("access: the admin gets \(response.text)")
        }
    }

    /// A token must get nothing that was written after its revocation.
    func check(_ revision: Revision, seenWith token: SimulatedToken) throws(Violation) {
        guard let last = oracle.model.revocations[token.name], revision > last else { return }
        throw Violation(
            "access: the token \(token.name) sees revision \(revision), and was revoked at \(last)")
    }
}
