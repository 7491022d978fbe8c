// Checks that the sender of a peer's message may speak for the member that the message names (Interface §9).
internal import Logging
internal import RaftCore
internal import RastAPI
internal import RastJSON
internal import RastNetwork
internal import RastReplica
internal import RastTLS
internal import RastWire

extension Core {
    /// Why a message is refused; nil if it is accepted.
    ///
    /// `certificate` is the sender's only proof, already verified against the CA. It is nil if the sender has
    /// proved the secret, or if this node requires no proof.
    func refusal(ofSender certificate: Certificate?, _ call: PeerCall, _ body: ByteSlice) -> Refusal? {
        var announced: String?
        if call == .join || call == .announce {
            let bytes = Array(body.bytes[body.range])
            let join = try? JoinRequest(bytes.span)
            if let join, let refusal = refusal(ofNewMemberAt: join.urls) { return refusal }
            announced = join?.urls.peer ?? (try? NodeReport(bytes.span))?.urls.peer
        }
        let settings = configuration.security
        if settings.allowsInsecurePeers { return nil }
        guard let certificate else {
            // A single node with tokens has no reason to trust a local process, which may be a proxy.
            let isUnguarded = settings.authenticatesClients && !settings.authenticatesPeers
            return isUnguarded && configuration.peers.count == 1 && configuration.join == nil
                ? AccessControl.proofRequired : nil
        }
        // A node that joins or moves is not known at its address yet, so it proves that address.
        if let url = announced.flatMap({ try? BaseURL($0, for: "peerUrl") }) {
            if certificate.matches(host: url.place.host) { return nil }
            return .forbidden("The certificate is not for \(url.place.host), which the node advertises.")
        }
        let sender = Self.sender(of: body)
        let hosts = peers.members.indices.filter { sender == nil || peers.members[$0].id == sender }
            .map { peers.locations[$0].place.host }
        // A message without a sender is malformed. Only members learn that.
        if hosts.contains(where: certificate.matches(host:)) { return nil }
        let claimed = sender.map { "node \($0)" } ?? "a member"
        let refusal = Refusal.forbidden(
            """
            The certificate is for \(certificate.hosts.joined(separator: ", ")), which is not the host of \
            \(claimed) in --peers.
            """)
        log.log(.warning, "refused a peer: \(refusal.detail)", limitedAs: .refusedPeers)
        return refusal
    }

    /// The id at the start of a message. Messages have one exact form, so their decoders find the same id.
    private static func sender(of body: ByteSlice) -> NodeID? {
        let bytes = body.bytes[body.range]
        let starts = [(0, "{\"node\":"), ("{\"cluster\":\"".count + 32, "\",\"from\":")]
        for (offset, name) in starts where bytes.dropFirst(offset).starts(with: name.utf8) {
            let digits = bytes.dropFirst(offset + name.utf8.count).prefix(20).prefix {
                $0 != UInt8(ascii: ",")
            }
            return UInt64(String(decoding: digits, as: UTF8.self)).map { NodeID($0) }
        }
        return nil
    }
}
