// The options of `rast serve` for etcd's API.
internal import ArgumentParser
internal import RastServer

struct ServeEtcdOptions: ParsableArguments {
    @Option(help: ArgumentHelp("Whether --listen serves etcd's v3 JSON API.", valueName: "yes|no"))
    var etcdApi = "yes"
    @Option(help: ArgumentHelp("A further address that serves it, such as :2379.", valueName: "address"))
    var etcdListen: String?

    func apply(to settings: inout EtcdSettings) throws(UsageError) {
        guard etcdApi == "yes" || etcdApi == "no" else {
            throw UsageError("--etcd-api expects yes or no, not \"\(etcdApi)\".")
        }
        settings.isOnNormalPort = etcdApi == "yes"
        if let etcdListen {
            settings.listen = try ServeCommand.listenAddress(etcdListen, for: "--etcd-listen")
        }
    }
}
