// Keeps the connections in line with the replica's contacts: peers come, move and go while the node runs.
internal import Logging
internal import RaftCore
internal import RastAPI
internal import RastIO
internal import RastNetwork
internal import RastReplica

extension PeerLinks {
    /// The id at an unused place. Places are reused, because timers and pollers name links by their numbers.
    private static let vacant = NodeID(0)

    /// The places of all other nodes.
    var otherPlaces: [Int] {
        members.indices.filter { members[$0].id != node && members[$0].id != Self.vacant }
    }

    /// The URL that the connections at this place lead to.
    func peerURL(at place: Int) -> BaseURL { links[link(at: place, .forwarding)].url }

    mutating func update(to contacts: ContactList) {
        contactsVersion = contacts.version
        for place in otherPlaces where contacts[members[place].id] == nil {
            retarget(place, to: Self.vacant, at: peerURL(at: place))
        }
        for contact in contacts.all {
            guard locate(contact) != nil, let url = contact.clientURL else { continue }
            learnURL(of: contact.id, Array(url.utf8))
        }
    }

    /// The place whose connections lead to the contact; nil if it has no usable address.
    private mutating func locate(_ contact: Contact) -> Int? {
        let known = members.firstIndex { $0.id == contact.id }
        guard let text = contact.peerURL, text != known.map({ peerURL(at: $0).description }) else {
            return known
        }
        let url: BaseURL
        do throws(UsageError) {
            url = try BaseURL(text, for: "Its address")
            try handshakes.settings.check(peer: "The node", at: url)
        } catch {
            log.warning("node \(contact.id) is not contacted: \(error)")
            return known
        }
        if let known {
            if url != peerURL(at: known) { retarget(known, to: contact.id, at: url) }
            return known
        }
        guard let place = members.firstIndex(where: { $0.id == Self.vacant }) else {
            addPlace(for: contact.id, at: url)
            return members.count - 1
        }
        retarget(place, to: contact.id, at: url)
        members[place] = PeerAddress(id: contact.id, url: url, generation: members[place].generation)
        return place
    }

    mutating func addPlace(for id: NodeID, at url: BaseURL) {
        members.append(PeerAddress(id: id, url: url))
        locations.append(PeerLocation(url.place))
        for purpose in PeerLink.Purpose.all {
            _ = links.insert(PeerLink(peer: id, purpose: purpose, url: url))
        }
    }

    private mutating func retarget(_ place: Int, to id: NodeID, at url: BaseURL) {
        for purpose in PeerLink.Purpose.all {
            let link = link(at: place, purpose)
            disconnect(link)
            links[link].retarget(to: id, at: url)
        }
        members[place].id = id
        members[place].generation &+= 1
        locations[place] = PeerLocation(url.place)
    }
}
