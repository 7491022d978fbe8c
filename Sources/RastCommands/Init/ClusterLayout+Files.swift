// Writes the folders of `rast init`: one for each node, and one for the admin.
internal import RastAccess
internal import RastClientCore
internal import RastKeyValue
internal import RastProgramSupport
internal import RastSystem
internal import RastTLS

extension ClusterLayout {
    /// The admin's folder has the layout that `rast cert` and `rast token` can maintain.
    func write() throws {
        try createFolders(folder, mode: 0o755)
        guard try CertificateFolder(folder).isEmpty() else {
            throw StartFailure("\(folder) is not empty: specify a new folder. Nothing was changed.")
        }
        try createFolders(adminFolder, mode: 0o700)
        let admin = try CertificateFolder(adminFolder)
        try admin.createAuthority(days: CertificateFolder.authorityDays, mayRenew: false)
        // Tokens in the cluster's data would be lost with the disks, and leave the cluster open.
        let tokens = TokenFileEditor(path: admin.file("tokens.json"))
        for token in [
            AccessToken(name: "root", hash: [], isAdmin: true), AccessToken(name: "prometheus", hash: []),
        ] {
            let secret = try tokens.create(token) ?? ""
            try AtomicFile.replace(admin.file("\(token.name).token"), with: secret + "\n", mode: 0o600)
        }
        let backupToken = try tokens.create(AccessToken(name: "backup", hash: [], mayBackUp: true)) ?? ""
        try AtomicFile.replace(admin.file("prometheus.yaml"), with: scrapeJob, mode: 0o644)
        for (id, address) in nodes {
            try admin.issue(
                .node(hosts: [address.host]), name: "node\(id)", days: CertificateFolder.certificateDays,
                .refuse)
            try writeNode(id, at: address, backupToken: backupToken)
        }
    }

    private func writeNode(_ id: Int, at address: HostPort, backupToken: String) throws {
        func write(_ file: String, _ text: String, isPrivate: Bool) throws {
            try AtomicFile.replace("\(nodeFolder(id))/\(file)", with: text, mode: isPrivate ? 0o600 : 0o644)
        }
        func copy(_ file: String, isPrivate: Bool) throws {
            let text = String(decoding: try fileContents("\(adminFolder)/\(file)"), as: UTF8.self)
            try write(file, text, isPrivate: isPrivate)
        }
        try createFolders(nodeFolder(id), mode: 0o755)
        for file in ["ca.pem", "node\(id).pem"] { try copy(file, isPrivate: false) }
        for file in ["tokens.json", "node\(id)-key.pem"] { try copy(file, isPrivate: true) }
        try write("backup.env", backupSettings(token: backupToken), isPrivate: true)
        try write("rast.json", options(of: id, at: address), isPrivate: false)
    }

    private func options(of id: Int, at address: HostPort) -> String {
        // Debian resolves a machine's own name to a loopback address.
        let isBindable = address.literal != nil || Self.isLoopback(address)
        let peers = nodes.map { "\($0.id)=https://\($0.address)" }.joined(separator: ",")
        // The wait for the quorum fits into the unit's TimeoutStopSec.
        return """
            {
              "cluster-name": \(Self.json(name)),
              "id": \(id),
              "listen": \(Self.json(isBindable ? "\(address)" : "*:\(address.port)")),
              "peers": \(Self.json(peers)),
              "data": \(Self.json(runsInPlace ? "data" : "/var/lib/rast")),
              "certs": \(Self.json(installFolder)),
              "tokens": \(Self.json("\(installFolder)/tokens.json")),
              "wait-for-quorum": "1m"
            }

            """
    }

    private func backupSettings(token: String) -> String {
        """
        RAST_ENDPOINTS=\(endpoints)
        RAST_CACERT=\(shellWord("\(installFolder)/ca.pem"))
        RAST_TOKEN=\(token)

        """
    }

    /// The alert rules select the jobs whose names begin with `rast`.
    private var scrapeJob: String {
        """
        # Add this job to prometheus.yml, and put ca.pem and prometheus.token beside that file.
        scrape_configs:
          - job_name: \(Self.json("rast-\(shortName)"))
            scrape_interval: 15s
            scheme: https
            tls_config: {ca_file: ca.pem}
            authorization: {credentials_file: prometheus.token}
            static_configs:
              - targets: [\(nodes.map { Self.json("\($0.address)") }.joined(separator: ", "))]

        """
    }

    private static func json(_ text: String) -> String { String(decoding: jsonString(text), as: UTF8.self) }
}
