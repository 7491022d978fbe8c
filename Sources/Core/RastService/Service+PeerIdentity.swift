// Checks that the sender of a peer's message may speak for the member that it names (http-api.md §9).
internal import RaftCore
internal import RastAPI
internal import RastJSON
internal import RastReplica
internal import RastWire

extension Service {
    /// Why a message is refused; nil if it is accepted.
    ///
    /// `certificate` is the sender's only proof, already verified against the CA. It is nil if the sender has
    /// proved the secret, or if this node requires no proof.
    mutating func refusal(
        ofSender certificate: (any VerifiedCertificate)?, _ call: PeerCall, _ body: ByteSlice
    ) -> Refusal? {
        var announced: String?
        var applicant: (id: NodeID?, urls: MemberURLs)?
        if call == .join || call == .announce {
            let bytes = Array(body.bytes[body.range])
            let join = try? JoinRequest(bytes.span)
            if let join, let refusal = addresses.refusal(ofNewMemberAt: join.urls) { return refusal }
            let report = join == nil ? try? NodeReport(bytes.span) : nil
            announced = join?.urls.peer ?? report?.urls.peer
            if let join { applicant = (join.node, join.urls) }
            if let report, report.presence?.intent == .join { applicant = (report.node, report.urls) }
        }
        guard settings.checksPeerHosts, let certificate else { return nil }
        // A node that joins or moves is not known at its address yet, so it proves that address.
        if let host = announced.flatMap(addresses.parse)?.host {
            guard certificate.matches(host: host) else {
                return .forbidden("The certificate is not for \(host), which the node advertises.")
            }
            return applicant.flatMap { self.refusal(ofNewMember: $0.id, at: $0.urls, certificate) }
        }
        let sender = Self.sender(of: body)
        let hosts = peers.filter { sender == nil || $0.id == sender }.map(\.host)
        // A message without a sender is malformed. Only members learn that.
        if hosts.contains(where: certificate.matches(host:)) { return nil }
        // A node that is about to join by itself greets the members first, and may still campaign.
        if replica.settings.joinsByItself, sender != nil, hosts.isEmpty {
            return call == .hello ? nil : .notReady("this node does not know the sender as a member")
        }
        let claimed = sender.map { "node \($0)" } ?? "a member"
        let refusal = Refusal.forbidden(
            """
            The certificate is for \(certificate.hosts.joined(separator: ", ")), which is not the host of \
            \(claimed) in --peers.
            """)
        tasks.append(
            .log(LogMessage(.warning, "refused a peer: \(refusal.detail)", limitedAs: .refusedPeers)))
        return refusal
    }

    /// A CA may also certify other services and removed hosts. So in a cluster with tokens, its certificate
    /// admits only a node that an operator has named (rule 30).
    ///
    /// The node is told to wait, because it may be started before `rast members add` or `rast apply` runs.
    private mutating func refusal(
        ofNewMember id: NodeID?, at urls: MemberURLs, _ certificate: any VerifiedCertificate
    ) -> Refusal? {
        guard replica.admitsOnlyNamedNodes, !replica.refusesAsRemoved(id) else { return nil }
        let own = [urls.peer, urls.client].compactMap { addresses.parse($0)?.url }
        for named in replica.namedNodes {
            guard let address = addresses.parse(named.url), certificate.matches(host: address.host) else {
                continue
            }
            if named.id == id || own.contains(address.url) { return nil }
        }
        let refusal = Refusal.notReady(
            "the cluster has tokens, so a certificate alone does not admit the node at \(urls.peer). Add "
                + "it with `rast members add` or `rast apply`, or name it in --peers or --peer-allow-name on "
                + "the existing members")
        tasks.append(
            .log(LogMessage(.warning, "refused a peer: \(refusal.detail)", limitedAs: .refusedPeers)))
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
