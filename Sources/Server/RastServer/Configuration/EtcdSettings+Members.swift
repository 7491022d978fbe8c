// The addresses in etcd's member list, with which many clients replace their endpoints.
//
// A client that has connected to `--etcd-listen` may be unable to reach `--listen`, so it gets the members'
// addresses for that option. Each member announces its own as `HOST:PORT`, or as `*:PORT` if the host is that
// of its client URL.
internal import RastAPI
internal import RastProgramSupport
internal import RastSystem

extension NodeConfiguration {
    /// The address of `--etcd-listen` as this node announces it. It blocks while names are resolved.
    var etcdAddress: HostPort? {
        guard let place = etcd.listen else { return nil }
        let atClientHost = HostPort(host: "*", port: place.port)
        if place.isEveryAddress {
            // An operator may advertise loopback on purpose, for a port that a container publishes.
            return hasNamedURL && advertise.isLoopback
                ? HostPort(host: advertise.place.host, port: place.port) : atClientHost
        }
        guard !advertise.isLoopback else { return place }
        // The advertised host is the one in the certificate, and may be the outside of a NAT.
        let advertised = HostPort(host: advertise.place.host, port: place.port).listenAddresses()
        let isAdvertised =
            place.host == listen.host || place.listenAddresses().contains(where: advertised.contains)
        return isAdvertised ? atClientHost : place
    }

    /// The warning for a node that accepts etcd's clients from other machines, but knows no address for them.
    var etcdLoopbackWarning: String? {
        guard let place = etcd.listen, place.isEveryAddress, advertise.isLoopback else { return nil }
        return
            "--etcd-listen \(place) accepts clients on other machines, but this node advertises the loopback "
            + "address \(advertise.place.host). Clients that read the member list may be sent to an address "
            + "that they cannot reach: set --advertise to a URL with this machine's name or address."
    }
}

extension HostPort {
    var isEveryAddress: Bool { self != locallyReachable }
}

extension EtcdSettings {
    /// The members with the URLs for a client that has connected to `local`.
    func reachable(_ members: [Status.Member], askedAt local: HostPort?) -> [Status.Member] {
        let started = members.filter { $0.hasStarted && !$0.url.isEmpty }
        guard let local, local.port == listen?.port else { return started }
        let urls = started.map { url(of: $0, askedAt: local) }
        let own = zip(started, urls).first { $0.0.isSelf }?.1
        return zip(started, urls).compactMap { member, url in
            // This node's address leads to no other member, though one on the same host may seem to have it.
            guard let url, member.isSelf || url != own else { return isOnNormalPort ? member : nil }
            var member = member
            member.url = url.description
            return member
        }
    }

    /// The URL of a member's `--etcd-listen`, or its client URL if it has none. A member that has not
    /// reported it, because it is down, is assumed to use this node's port.
    private func url(of member: Status.Member, askedAt local: HostPort) -> BaseURL? {
        guard let client = try? BaseURL(member.url, for: "url") else { return nil }
        guard let place = HostPort(member.etcdAddress ?? "*:\(local.port)") else { return client }
        guard place.isWildcard else { return BaseURL(place, isSecure: client.isSecure) }
        // A member at a loopback address is on this machine, which the client has reached at `local`.
        let isRemote = client.isLoopback && !BaseURL(local).isLoopback
        let host = isRemote ? local.host : client.place.host
        return BaseURL(HostPort(host: host, port: place.port), isSecure: client.isSecure)
    }
}
