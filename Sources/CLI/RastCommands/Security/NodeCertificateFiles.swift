// Finds this node's certificate in the folder of `rast serve --certs` (security.md).
package import RastProgramSupport
internal import RastTLS

/// A node's certificate with its key, and the CA of its peers.
package struct NodeCertificateFiles {
    package let certificate: String
    package let key: String
    package let authority: String

    /// - Parameters:
    ///   - path: a folder of `rast cert`, or a Secret of Kubernetes.
    ///   - hosts: the hosts of this node's URLs. They decide if the folder has the certificates of several
    ///     nodes.
    ///   - id: the node's id. It decides between certificates for the same host, by the end of their names.
    /// - Returns: the paths.
    /// - Throws: if the folder has no certificate for this node.
    package static func find(in path: String, hosts: [String], id: String) throws(UsageError) -> Self {
        do {
            return try find(in: try CertificateFolder(path), hosts: hosts, id: id)
        } catch {
            throw UsageError("--certs: \(error)\("\(error)".hasSuffix(".") ? "" : ".")")
        }
    }

    private static func find(
        in folder: borrowing CertificateFolder, hosts: [String], id: String
    ) throws -> Self {
        if Path.exists(folder.file("tls.crt")) {
            return Self(
                certificate: folder.file("tls.crt"), key: folder.file("tls.key"),
                authority: folder.file("ca.crt"))
        }
        guard Path.exists(folder.authority) else {
            throw UsageError(
                "\(folder.authority) is missing: copy it from the folder of `rast cert create-ca`.")
        }
        var (all, fitting) = ([String](), [String]())
        for file in try folder.certificateFiles() where file.hasSuffix(".pem") {
            let name = String(file.dropLast(".pem".count))
            guard folder.hasKey(name), let found = try Certificate.all(inFile: folder.file(file)).first,
                !found.isAuthority, found.isForServers
            else { continue }
            all.append(name)
            if hosts.allSatisfy(found.matches) { fitting.append(name) }
        }
        // The node checks the hosts of an only certificate itself.
        let numbered = fitting.first { $0.hasSuffix(id) && $0.dropLast(id.count).last?.isNumber != true }
        guard let name = all.count == 1 ? all[0] : numbered ?? fitting.first else {
            let options = hosts.map { " --host \(shellQuoted($0))" }.joined()
            throw UsageError(
                "\(folder.path) has no certificate with its key for \(hosts.joined(separator: " and ")): "
                    + "create one with `rast cert create-node \(shellQuoted(folder.path))\(options)`.")
        }
        return Self(certificate: folder.certificate(name), key: folder.key(name), authority: folder.authority)
    }
}
