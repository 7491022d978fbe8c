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
        try Path.createFolders(folder, mode: 0o755)
        guard try CertificateFolder(folder).isEmpty() else {
            throw StartFailure(
                "\(folder) is not empty: specify a new directory, or change this one with --update. "
                    + "Nothing was changed.")
        }
        try Path.createFolders(adminFolder, mode: 0o700)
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
        for (position, node) in nodes.enumerated() {
            try admin.issue(
                .node(hosts: [node.address.host]), name: node.name, days: Self.certificateDays(at: position),
                .refuse)
            try writeNode(node, backupToken: backupToken)
        }
        var record = try ClusterRecord(of: self)
        record.members = []
        try record.addRevision(of: self)
        try record.save()
    }

    private func writeNode(_ node: ClusterNode, backupToken: String) throws {
        let id = node.id
        func write(_ file: String, _ text: String, isPrivate: Bool) throws {
            try AtomicFile.replace("\(nodeFolder(id))/\(file)", with: text, mode: isPrivate ? 0o600 : 0o644)
        }
        func copy(_ file: String, isPrivate: Bool) throws {
            let text = String(decoding: try fileContents("\(adminFolder)/\(file)"), as: UTF8.self)
            try write(file, text, isPrivate: isPrivate)
        }
        try Path.createFolders(nodeFolder(id), mode: 0o755)
        for file in ["ca.pem", "node\(id).pem"] { try copy(file, isPrivate: false) }
        for file in ["tokens.json", "node\(id)-key.pem"] { try copy(file, isPrivate: true) }
        try write("backup.env", backupSettings(token: backupToken), isPrivate: true)
        try AtomicFile.replace(
            "\(nodeFolder(id))/rast.json", with: initialOptions(of: node).text, mode: 0o644)
    }

    func initialOptions(of node: ClusterNode) -> NodeOptions {
        var options = NodeOptions()
        options["cluster-name"] = name
        options.set(NodeOptions.Entry(name: "id", json: Array("\(node.id)".utf8)))
        options["listen"] = node.defaultListen
        setMembers(in: &options, of: node)
        options["data"] = runsInPlace ? "data" : "/var/lib/rast"
        options["certs"] = installFolder
        options["tokens"] = "\(installFolder)/tokens.json"
        // The wait fits into the unit's TimeoutStopSec.
        options["wait-for-quorum"] = "1m"
        return options
    }

    /// Every voter gets all voters as `peers`, and none gets `join`. So any of them can begin a restore.
    func setMembers(in options: inout NodeOptions, of node: ClusterNode) {
        let voters = nodes.filter(\.isVoter)
        if node.isVoter {
            options.setList("peers", to: voters.map { "\($0.id)=\($0.peerURL)" })
            options["join"] = nil
            options["role"] = nil
        } else {
            options["peers"] = nil
            options.setList("join", to: voters.map(\.peerURL))
            options["advertise"] = node.url
        }
    }

    private func backupSettings(token: String) -> String {
        """
        RAST_ENDPOINTS=\(endpoints)
        RAST_CACERT=\(scriptQuoted("\(installFolder)/ca.pem"))
        RAST_TOKEN=\(token)

        """
    }

    var scrapeTargets: String { "[\(nodes.map { Self.json("\($0.address)") }.joined(separator: ", "))]" }

    /// The alert rules select the jobs whose names begin with `rast`.
    var scrapeJob: String {
        """
        # Add this job to prometheus.yml, and put ca.pem and prometheus.token next to that file.
        scrape_configs:
          - job_name: \(Self.json("rast-\(shortName)"))
            scrape_interval: 15s
            scheme: https
            tls_config: {ca_file: ca.pem}
            authorization: {credentials_file: prometheus.token}
            static_configs:
              - targets: \(scrapeTargets)

        """
    }

    private static func json(_ text: String) -> String { String(decoding: jsonString(text), as: UTF8.self) }
}
