// The settings that each deterministic part of a node gets from its configuration.
internal import RaftCore
internal import RastAPI
internal import RastFrontend
internal import RastProgramSupport
internal import RastReplica
internal import RastService
internal import RastSystem
internal import RastWire

extension NodeConfiguration {
    var replicaSettings: Replica.Options {
        var settings = Replica.Options(
            node: node, peers: peers.map(\.id),
            url: Array(advertise.description.utf8))
        settings.peerURL = peerURL.description
        settings.etcdAddress = etcdAddress?.description
        settings.namedURLs = peers.map { ($0.id, $0.url.description) }
        settings.isJoining = join != nil
        (settings.joinsByItself, settings.leavesAtStop) = (joinsByItself, joinsByItself && join != nil)
        settings.joinURLs = joinURLs
        settings.joinedMembers = joinedMembers
        settings.heldFormat = heldFormat
        settings.heartbeat = heartbeat
        settings.electionTimeout = electionTimeout
        settings.leaderPriority = leaderPriority
        settings.snapshotBytes = snapshotBytes ?? settings.snapshotBytes
        settings.snapshotEntries = snapshotEntries.map(UInt64.init) ?? settings.snapshotEntries
        settings.growsSnapshotBytes = snapshotBytes == nil
        settings.growsSnapshotEntries = snapshotEntries == nil
        settings.store = store
        settings.versionBytesMax = versionBytesMax ?? settings.versionBytesMax
        settings.storeBytesMax = storeBytesMax ?? .max
        settings.earlierStoreBytesMax = earlierStoreBytesMax
        settings.replyBytes = replyBytes
        settings.pastMemoryBytes = pastMemoryBytes
        settings.cacheBytesMax = logCacheBytes
        // One client can fill the cache. The rest is the reserve for the others.
        settings.proposalBytesMax = logCacheBytes / 8 * 9
        return settings
    }

    var frontendSettings: FrontendSettings {
        var settings = FrontendSettings(node: node)
        (settings.electionTimeout, settings.slowRequest) = (electionTimeout, slowRequest)
        settings.valueBytesMax = valueBytesMax
        (settings.connectionsMax, settings.connectionBytesMax) = (connectionsMax, connectionBytesMax)
        settings.connectionOverhead = connectionOverhead
        (settings.headTime, settings.idleTime) = (headTime, idleTime)
        (settings.originPolicy, settings.http2) = (originPolicy, http2)
        // A closed leader would refuse a client that is sent to it. Clients with tokens are never redirected.
        settings.mayRedirect = mayRedirect && (advertise.isLoopback || !security.startsClosed)
        (settings.servesEtcdEverywhere, settings.etcdPort) = (etcd.isOnNormalPort, etcd.listen?.port)
        (settings.etcdVersion, settings.etcdOperationsMax) = (etcd.version, etcd.operationsMax)
        settings.access.requiresTLS = security.requiresTLS
        settings.access.verifiesClients = security.clientTLS.authority != nil
        settings.access.areMetricsOpen = security.areMetricsOpen
        settings.access.hasPeerPort = security.peerListen != nil
        settings.access.allowsInsecurePeers = security.allowsInsecurePeers
        settings.access.isInsecure = security.servesAnyone
        settings.access.lacksPeerProof = security.lacksPeerProof
        let ownHosts = [advertise.place.host, peerURL.place.host, listen.host]
        settings.access.hostNames = HostNames(ownHosts + allowedHosts)
        settings.access.hasPlainLoopback = hasPlainLoopback
        settings.access.isAudited = security.auditFile != nil
        return settings
    }

    var serviceSettings: ServiceSettings {
        var settings = ServiceSettings()
        settings.frontendCount = 1 + ioThreadCount
        settings.memory = memory
        settings.logTailBytes = UInt64(logTailBytes ?? Defaults.logTailBytes)
        (settings.scalesLogTail, settings.scalesSegments) = (logTailBytes == nil, segmentBytes == nil)
        if snapshotBytes == nil, snapshotEntries == nil {
            settings.earlySnapshotBytes = EarlySnapshots.defaultLogBytes
        }
        settings.diskReserveBytes = UInt64(diskReserveBytes)
        settings.version = version
        settings.dataPath = data
        settings.clusterName = clusterName
        settings.checksPeerHosts = !security.allowsInsecurePeers
        return settings
    }

    func protection(with credentials: NodeCredentials) -> ProtectionReport {
        let options: [(Protection, Bool)] = [
            (.tokensFile, security.tokensFile != nil), (.tls, security.clientTLS.certificate != nil),
            (.plainHTTP, security.allowsPlainHTTP),
            (.clientCertificates, security.clientTLS.authority != nil),
            (.auditLog, security.auditFile != nil), (.peerTLS, security.peerTLS.certificate != nil),
            (.peerSecret, security.peerSecretFile != nil), (.insecurePeers, security.allowsInsecurePeers),
            (.peerNames, !security.peerNames.isEmpty),
        ]
        var report = credentials.tokensReport
        report.options = Protection(options.filter(\.1).map(\.0))
        return report
    }
}
