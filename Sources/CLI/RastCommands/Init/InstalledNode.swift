// Finds the node that `rast init` has set up on this machine, for commands that run beside it.
internal import Glibc
internal import RastProgramSupport

package struct InstalledNode {
    package let id: String
    /// The path of its `rast.json`.
    package let optionsFile: String

    private static let packageOptions = "\(ClusterLayout.packageFolder)/rast.json"

    /// The voter that uses this data directory: that of the service, or one that runs within its folder.
    package init?(data: String) {
        let (parent, name) = (Path.parent(of: data), Path.name(of: data))
        guard let folder = Path.resolved(parent) else { return nil }
        let candidates = [(Self.packageOptions, "\(folder)/\(name)"), ("\(parent)/rast.json", name)]
        for (path, expected) in candidates {
            guard let options = try? NodeOptions(file: path), let own = options["data"],
                let id = options["id"],
                own == expected || own == data, !options.list("peers").isEmpty
            else { continue }
            self.id = id
            optionsFile = path
            return
        }
        return nil
    }

    package var startCommand: String {
        if optionsFile == Self.packageOptions { return "sudo systemctl start rast" }
        return "(cd \(shellQuoted(Path.parent(of: optionsFile))) && exec rast serve --config rast.json)"
    }

    /// Sets the variables of the backup timer, whose token may read the status, unless the user has set them.
    ///
    /// It applies only beside a node with TLS, where the default endpoint cannot work.
    static func useBackupSettings() {
        guard environmentValue("RAST_ENDPOINTS") == nil,
            (try? NodeOptions(file: packageOptions))?["certs"] != nil
        else { return }
        let path = "\(ClusterLayout.packageFolder)/backup.env"
        guard let settings = try? EditedText(file: path) else {
            if Path.exists(path) {
                printError("with sudo, this command uses the settings in \(path).")
            }
            return
        }
        let hasToken = environmentValue("RAST_TOKEN_FILE") != nil
        for name in ["RAST_ENDPOINTS", "RAST_CACERT", "RAST_CERT", "RAST_KEY"]
            + (hasToken ? [] : ["RAST_TOKEN"])
        {
            if let value = settings.variable(name) { setenv(name, value, 0) }
        }
    }
}
