// Computes the files of `rast init --update` from the originals in the cluster's folder (production.md).
internal import Glibc
internal import RastAccess
internal import RastClientCore
internal import RastKeyValue
internal import RastProgramSupport
internal import RastSystem
internal import RastTLS

/// The folder is the only description of a cluster, so each fact in it has one original:
///
/// - The CA, `tokens.json` and the nodes' certificates are in `admin`. Each `nodeN` has copies.
/// - A node's id and address are in its `rast.json`. They determine `peers` and `join`, the endpoints in
///   `backup.env`, and the targets in `prometheus.yaml`.
///
/// All other options and lines belong to the operator, and stay. A new node gets those that most of the
/// present nodes have.
///
/// This type only reads. ``FolderHistory`` applies its ``changes``. A file whose content stays is no change,
/// so a second update finds nothing to do.
struct ClusterUpdate {
    let old: ClusterLayout
    let plan: MemberPlan
    private(set) var new: ClusterLayout
    private(set) var changes = FolderChanges()
    private(set) var warnings: [String] = []
    /// The name and hash of the admin token that ends, and its successor.
    private(set) var rotation: (old: AccessToken, new: AccessToken)?
    /// The token that replaces the one in `backup.env`.
    private(set) var newBackup: (name: String, secret: String)?
    private let returning: [FormerNode]

    private static let secondsPerDay: Int64 = 86_400
    private static let renewalWarningDays: Int64 = 30

    /// `pastIDs`: those of nodes that no longer have a folder.
    ///
    /// `unremoved`: nodes that left the directory, but not the cluster. If their host is listed again, as
    /// after a typo, they return with their id and files, because the host still holds their data.
    init(
        _ old: ClusterLayout, hosts: [String] = [], replicas: [String] = [], pastIDs: [Int] = [],
        unremoved: [FormerNode] = []
    ) throws {
        let issuedIDs = try Path.names(inFolder: old.adminFolder).filter { $0.hasSuffix(".pem") }
            .compactMap { ClusterNode.id(inName: $0.dropLast(".pem".count)) }
        let folderIDs = try Path.names(inFolder: old.folder).compactMap { ClusterNode.id(inName: $0) }
        let usedIDs = old.nodes.map(\.id) + pastIDs
        var lastID = (usedIDs + issuedIDs + folderIDs).max() ?? 0
        // The operator may have begun to add a node by hand, with its certificate.
        var preparedIDs = issuedIDs.filter { $0 > usedIDs.max() ?? 0 }
        var returning: [FormerNode] = []
        plan = try MemberPlan(present: old.nodes, hosts: hosts, replicas: replicas) { address, isVoter in
            if let former = unremoved.last(where: { $0.node.address == address }),
                isVoter || !former.node.isVoter
            {
                returning.append(former)
                return former.node
            }
            let prepared = preparedIDs.firstIndex { id in
                (try? Certificate.all(inFile: "\(old.adminFolder)/node\(id).pem"))?.first?.hosts
                    .contains(address.host) == true
            }
            if prepared == nil { lastID += 1 }
            let id = prepared.map { preparedIDs.remove(at: $0) } ?? lastID
            return ClusterNode(id: id, address: address, isVoter: isVoter)
        }
        self.returning = returning
        if !old.runsInPlace { try plan.checkHostsAreFree() }
        self.old = old
        new = old
        new.nodes = plan.nodes
    }

    /// Derives every file. `renews`: also certificates that fit their hosts are issued again.
    mutating func deriveAll(renews: Bool) throws {
        for node in plan.leaving {
            // A node that runs in its folder needs its data there, until it has left the cluster.
            let own = old.runsInPlace ? "\(node.name)/rast.json" : node.name
            let paths = [own, "admin/\(node.name).pem", "admin/\(node.name)-key.pem"]
            changes.removed += paths.filter { Path.exists(old.folder + $0) }
        }
        for former in returning {
            for file in try NodeFile.all(in: former.folder) {
                try write(
                    "\(former.node.name)/\(file.name)", file.bytes, mode: file.isExecutable ? 0o700 : 0o600)
            }
        }
        // Nodes would refuse an invalid file.
        _ = try Certificate.all(inFile: "\(old.adminFolder)/ca.pem")
        try copyTokens()
        for (position, node) in new.nodes.enumerated() {
            try deriveCertificate(of: node, at: position, renews: renews)
            for file in ["ca.pem", "\(node.name).pem"] { try copy(file, to: node, mode: 0o644) }
            try copy("\(node.name)-key.pem", to: node, mode: 0o600)
            try deriveOptions(of: node)
            try deriveBackupSettings(of: node)
            if node.options.entries.isEmpty { try inheritFiles(for: node) }
        }
        try deriveScrapeJob()
        if plan.changesAddresses { warnings += new.warnings }
    }

    // Tokens ------------------------------------------------------------------------------------------------

    /// `created`: the name of a token that the caller has just added to the original.
    mutating func copyTokens(created: String? = nil) throws {
        let original = "\(old.adminFolder)/tokens.json"
        let tokens = try TokenFileEditor(path: original).read()
        if tokens.isEmpty {
            throw StartFailure(
                "\(original) has no tokens: restore it from a node's copy. Nothing was changed.")
        }
        for node in new.nodes { try copy("tokens.json", to: node, mode: 0o600) }
        // The files do not tell whether a token was added to the original, or removed from a copy.
        let copies = new.nodes.compactMap { node -> (name: String, hashes: Set<[UInt8]>)? in
            let path = "\(old.folder)\(node.name)/tokens.json"
            guard let present = try? TokenFileEditor(path: path).read() else { return nil }
            return (node.name, Set(present.map(\.hash)))
        }
        for token in tokens where token.name != created && token.hash != rotation?.old.hash {
            let gaining = copies.filter { !$0.hashes.contains(token.hash) }.map { $0.name }
            if gaining.isEmpty { continue }
            let folders = gaining.joined(separator: ", ")
            let name = (token.name.hasPrefix("-") ? "-- " : "") + shellQuoted(token.name)
            let command =
                "rast token revoke --file \(shellQuoted(original)) \(name)"
            warn(
                "the tokens file of \(folders) gains the token \(quoted(Array(token.name.utf8))). If you had "
                    + "removed it there, run this before you apply: \(command)")
        }
    }

    /// Replaces the token of `root.token`.
    mutating func rotateRoot(formerNames: [String]) throws {
        var tokens = try TokenFileEditor(path: "\(old.adminFolder)/tokens.json").read()
        let current = try TokenSecret(rootInAdminFolder: old.adminFolder).token
        let name = Self.tokenName("root", avoiding: tokens.map(\.name) + formerNames)
        let secret = AccessToken.secret(from: Crypto.randomBytes)
        let token = AccessToken(name: name, hash: Crypto.sha256(secret), isAdmin: true)
        rotation = (current, token)
        tokens = tokens.map { $0.hash == current.hash ? token : $0 }
        try write("admin/tokens.json", TokenSet.text(of: tokens), mode: 0o600)
        try write("admin/root.token", secret + [UInt8(ascii: "\n")], mode: 0o600)
    }

    /// Replaces the token in `backup.env`. It must precede ``deriveAll(renews:)``, which writes those files.
    mutating func rotateBackup(formerNames: [String]) throws {
        let secrets = try TokenSecret.backupSecrets(in: old.nodes.map { old.nodeFolder($0.id) })
        if secrets.isEmpty {
            throw StartFailure("No backup.env has a RAST_TOKEN to replace. Nothing was changed.")
        }
        let tokens = try TokenSet(try contents("admin/tokens.json") ?? []).tokens
        let replaced = secrets.compactMap {
            TokenSecret($0, among: tokens.filter { !$0.isAdmin })?.token.hash
        }
        if replaced.count < secrets.count {
            warn(
                "the previous token in backup.env is not a backup token of admin/tokens.json. If it still "
                    + "works, revoke it with `rast token revoke NAME` after you have applied the change.")
        }
        let name = Self.tokenName("backup", avoiding: tokens.map(\.name) + formerNames)
        let secret = AccessToken.secret(from: Crypto.randomBytes)
        let token = AccessToken(name: name, hash: Crypto.sha256(secret), mayBackUp: true)
        newBackup = (name, String(decoding: secret, as: UTF8.self))
        let kept = tokens.filter { !replaced.contains($0.hash) }
        try write("admin/tokens.json", TokenSet.text(of: kept + [token]), mode: 0o600)
    }

    /// A new token needs a new name, because a revocation applies to all tokens of a name.
    private static func tokenName(_ kind: String, avoiding used: [String]) -> String {
        let date = Timestamp(seconds: Int(wallClockSeconds())).description.prefix("2000-01-01".count)
        var name = "\(kind)-\(date)"
        while used.contains(name) { name = "\(kind)-\(date)-\(randomDigits(bytes: 2))" }
        return name
    }

    // Certificates ------------------------------------------------------------------------------------------

    private mutating func deriveCertificate(of node: ClusterNode, at position: Int, renews: Bool) throws {
        let folders = [old.adminFolder, old.nodeFolder(node.id)] + returning.map(\.folder)
        func existing(_ file: String) -> String? {
            folders.map { "\($0)/\(file)" }.first(where: Path.exists)
        }
        let present = try existing("\(node.name).pem").flatMap { try Certificate.all(inFile: $0).first }
        let keyFile = existing("\(node.name)-key.pem")
        let hosts = certifiedHosts(of: node, replacing: present)
        if let present, keyFile != nil, hosts == present.hosts, !renews {
            if present.expires < Int64(wallClockSeconds()) + Self.renewalWarningDays * Self.secondsPerDay {
                let date = Certificate.dateText(present.expires)
                warn(
                    "the certificate of node \(node.id) expires on \(date). Renew it with "
                        + "`rast init \(old.pastedFolder) --update --renew`.")
            }
            return
        }
        let issuer = try CertificateAuthority(
            certificate: "\(old.adminFolder)/ca.pem", key: "\(old.adminFolder)/ca-key.pem")
        let wanted = Certificate.validity(days: ClusterLayout.certificateDays(at: position))
        try checkValidity(of: issuer.certificate, until: wanted.upperBound)
        let issued = try issuer.issue(
            .node(hosts: hosts), name: node.name,
            validity: wanted.clamped(to: 0..<issuer.certificate.expires),
            keyFile: keyFile)
        if keyFile == nil { try write("admin/\(node.name)-key.pem", Array(issued.keyPEM.utf8), mode: 0o600) }
        try write("admin/\(node.name).pem", Array(issued.certificatePEM.utf8), mode: 0o644)
    }

    /// Further names that the operator has added stay.
    private func certifiedHosts(of node: ClusterNode, replacing present: Certificate?) -> [String] {
        let oldHost = plan.renamed.first { $0.new.id == node.id }?.old.address.host
        let needed = node.peerAddress.host
        let kept = (present?.hosts ?? []).filter { $0 != oldHost || $0 == node.address.host }
        // Clients may get another certificate, from `tls-cert`.
        let isCovered = oldHost == nil && present?.matches(host: needed) == true
        var missing = isCovered ? [] : [node.address.host]
        if !isCovered, needed != node.address.host { missing.append(needed) }
        return missing.filter { !kept.contains($0) } + kept
    }

    private mutating func checkValidity(of authority: Certificate, until end: Int64) throws {
        guard authority.expires < end else { return }
        let text =
            "CA and its certificates expire on \(Certificate.dateText(authority.expires)). Renew the CA "
            + "with `rast cert create-ca \(shellQuoted(old.adminFolder)) --force`, update with "
            + "--renew, and give clients the new ca.pem."
        guard authority.expires > Int64(wallClockSeconds()) else { throw StartFailure("The \(text)") }
        warn("the \(text)")
    }

    // Options and further files -----------------------------------------------------------------------------

    private mutating func deriveOptions(of node: ClusterNode) throws {
        var options = node.options
        if options.entries.isEmpty {
            if old.nodes.contains(where: { $0.id == node.id }) {
                warn("\(node.name)/rast.json was missing. If that node has left, list the remaining hosts.")
            }
            options = new.initialOptions(of: node)
            let all = old.nodes.map(\.options.entries).filter { !$0.isEmpty }
            for entry in all.joined() where !ClusterNode.ownOptions.contains(entry.name) {
                if 2 * all.count(where: { $0.contains(entry) }) > all.count { options.set(entry) }
            }
            for entry in all.joined() where !options.entries.contains(where: { $0.name == entry.name }) {
                guard !ClusterNode.ownOptions.contains(entry.name) else { continue }
                warn("\"\(entry.name)\" differs between nodes, so it is not set in \(node.name)/rast.json.")
            }
        }
        new.setMembers(in: &options, of: node)
        if options != old.nodes.first(where: { $0.id == node.id })?.options {
            try write("\(node.name)/rast.json", options.text, mode: 0o644)
        }
    }

    /// The secret of the backup token is only in these files.
    private mutating func deriveBackupSettings(of node: ClusterNode) throws {
        let sources = ([node] + old.nodes).map { "\($0.name)/backup.env" }
        guard let source = sources.first(where: { Path.exists(old.folder + $0) }) else {
            return warn("no node has a backup.env, so the backup timers have no token.")
        }
        var text = try EditedText(file: old.folder + source)
        if ["RAST_TOKEN", "RAST_TOKEN_FILE", "RAST_CERT"].allSatisfy({ text.variable($0) ?? "" == "" }) {
            warn("\(source) has no RAST_TOKEN, so backups with these settings fail.")
        }
        if let newBackup, text.variable("RAST_TOKEN") != nil {
            text.setVariable("RAST_TOKEN", to: newBackup.secret)
        }
        text.setVariable("RAST_ENDPOINTS", to: new.endpoints)
        guard text.isChanged || source != sources[0] else { return }
        try write(sources[0], text.bytes, mode: 0o600)
    }

    private mutating func deriveScrapeJob() throws {
        let path = "admin/prometheus.yaml"
        guard Path.exists(old.folder + path) else {
            return try write(path, Array(new.scrapeJob.utf8), mode: 0o644)
        }
        guard var text = try? EditedText(file: old.folder + path), text.setOnlyTargets(to: new.scrapeTargets)
        else {
            if plan.changesAddresses {
                warn("\(path) was edited: change its targets to \(new.scrapeTargets).")
            }
            return
        }
        if text.isChanged { try write(path, text.bytes, mode: 0o644) }
    }

    /// Options may name further files, such as a CA of clients.
    private mutating func inheritFiles(for node: ClusterNode) throws {
        let sources = old.nodes.filter { !$0.options.entries.isEmpty }
        let values = sources.flatMap { source in source.options.entries.compactMap { source.options[$0.name] }
        }
        let named = Set(values.map(Path.name(of:)))
        let logs = sources.compactMap { $0.options["audit-log"].map(Path.name(of:)) }
        for file in named.subtracting(logs).sorted() where try contents("\(node.name)/\(file)") == nil {
            let paths = sources.map { "\(old.folder)\($0.name)/\(file)" }
            let copies = try paths.compactMap { path in
                try Path.regularFileStatus(path).map {
                    (bytes: try fileContents(path), mode: $0.st_mode & 0o777)
                }
            }
            let usual = copies.first { copy in 2 * copies.count { $0.bytes == copy.bytes } > sources.count }
            if let usual {
                try write("\(node.name)/\(file)", usual.bytes, mode: usual.mode)
            } else if !copies.isEmpty {
                warn("\(file) differs between nodes, so it is not copied to \(node.name).")
            }
        }
    }

    // Files -------------------------------------------------------------------------------------------------

    /// Copies a file of the admin folder. An original that is missing is restored from its copy.
    private mutating func copy(_ file: String, to node: ClusterNode, mode: mode_t) throws {
        let original = "admin/\(file)"
        let copy = "\(node.name)/\(file)"
        guard let bytes = try contents(original) else {
            return try write(original, try contents(copy) ?? fileContents(old.folder + copy), mode: mode)
        }
        // Overwriting an edited copy could bring back a token that was removed there.
        if let edited = Path.regularFileStatus(old.folder + copy)?.st_mtim,
            let written = Path.regularFileStatus(old.folder + original)?.st_mtim,
            (edited.tv_sec, edited.tv_nsec) > (written.tv_sec, written.tv_nsec),
            try fileContents(old.folder + copy) != fileContents(old.folder + original)
        {
            throw StartFailure(
                "\(old.folder)\(copy) is newer than its original \(old.folder)\(original), and differs. "
                    + "Copy it there to keep the change, or delete it. Nothing was changed.")
        }
        try write(copy, bytes, mode: mode)
    }

    /// A file as this update leaves it; nil if there is none.
    private func contents(_ path: String) throws -> [UInt8]? {
        if let planned = changes.written.first(where: { $0.path == path }) { return planned.bytes }
        return Path.exists(old.folder + path) ? try fileContents(old.folder + path) : nil
    }

    private mutating func write(_ path: String, _ bytes: [UInt8], mode: mode_t) throws {
        guard try contents(path) != bytes else { return }
        changes.written.removeAll { $0.path == path }
        changes.written.append(FolderChanges.NewFile(path: path, bytes: bytes, mode: mode))
    }

    private mutating func warn(_ text: String) {
        if !warnings.contains(text) { warnings.append(text) }
    }
}
