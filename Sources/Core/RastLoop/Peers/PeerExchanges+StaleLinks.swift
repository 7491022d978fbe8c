// Ends the connections and back-offs that would outlive a failure of a peer or of the network (rule 16).
//
// A machine that loses power closes no connection, and an idle link would notice that only by losing a
// request. The link for announcements has a request every second, so it tests the path for all links.
internal import RastCollections
internal import RastReplica

extension PeerExchanges {
    /// The connection has ended or was silent, though this node still needed it.
    mutating func disconnect(broken link: Int) {
        // Peers and proxies close idle connections. A back-off would fail the next client's request.
        if links[link].purpose.isForwarding, links[link].isIdle { return discard(link) }
        disconnect(link)
        guard links[link].purpose == .replica(.announcements) else { return }
        // The next process at the peer's address may be another one (rule 35).
        reportLoss(link, at: now)
        for other in siblings(of: link) where links[other].isOpen {
            // A busy link may be the cause: a large request delays all others on a slow network.
            if links[other].isIdle { discard(other) } else { links[other].suspect(until: now) }
        }
    }

    /// Without a connection, the link for announcements could notice no failure. That holds until its
    /// attempt succeeds, so older connections must show again then that they work.
    mutating func suspectSiblings(of link: Int, dialedBefore moment: UInt64 = .max) {
        guard links[link].purpose == .replica(.announcements) else { return }
        for other in siblings(of: link) where links[other].isOpen && links[other].dialedAt < moment {
            links[other].suspect(until: now + electionTimeout)
        }
    }

    /// This link could not connect for a heartbeat or an append. A firewall may drop only new connections, so
    /// an older one for announcements would hide that this leader cannot serve the peer.
    mutating func renewAnnouncements(after failed: Int) {
        guard let link = link(to: links[failed].peer, .replica(.announcements)),
            links[link].isOpen, links[link].isIdle, links[link].dialedAt <= links[failed].dialedAt
        else { return }
        discard(link)
    }

    /// The link for votes connects without a request, so it may have followed an outdated name to another
    /// node, whose failure no announcement would notice. A copy of the announcement shows who is there.
    /// It waits for an idle link, so that it delays no vote.
    mutating func identifyVotesLink(with announcement: PeerRequest) {
        guard let link = link(to: announcement.to, .replica(.votes)),
            links[link].isOpen, links[link].isIdle, !links[link].isIdentified
        else { return }
        links[link].enqueue(announcement, at: now)
        touch(link)
    }

    /// The peer has answered an announcement, so its other links must work too.
    mutating func renewSiblings(of link: Int) {
        // A link whose attempt has failed may have no request for a further one.
        if reachability[link / Self.linksPerPeer].isAccepting == false {
            note(on: link) { $0.isAccepting = true }
        }
        for other in siblings(of: link) where other != link {
            // Clients must not wait for an attempt whose packets were lost in the failure.
            let isOvertaken =
                links[other].purpose.isForwarding && links[other].isConnecting
                && links[other].dialedAt < links[link].dialedAt
            if links[other].isStale(at: now) || isOvertaken {
                discard(other)
            } else {
                links[other].endBackOff()
            }
        }
    }

    /// Ends a connection. The next request makes another one at once.
    mutating func discard(_ link: Int) {
        disconnect(link)
        links[link].endBackOff()
    }

    /// All links of the same peer, including this one.
    func siblings(of link: Int) -> Range<Int> {
        let first = link - link % Self.linksPerPeer
        return first..<first + Self.linksPerPeer
    }
}
