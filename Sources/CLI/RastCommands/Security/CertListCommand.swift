// `rast cert list`: shows the certificates in a folder, with their expiry dates.
internal import ArgumentParser
internal import Glibc
internal import RastJSON
internal import RastKeyValue
internal import RastTLS

struct CertListCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the certificates in a directory with their expiry dates.",
        discussion: """
            EXAMPLES:
              rast cert list certs
            """)

    @Argument(help: "The directory containing the .pem and .crt files.", completion: .directory)
    var dir: String
    @Option(help: "text: a table; json: one object per certificate.")
    var output = OutputFormat.text

    func run() throws {
        let folder = try CertificateFolder(dir)
        var found: [(file: String, certificate: Certificate)] = []
        var problems: [TLSError] = []
        for file in try folder.certificateFiles() {
            do throws(TLSError) {
                found += try Certificate.all(inFile: folder.file(file)).map { (file, $0) }
            } catch {
                problems.append(error)
            }
        }
        if output == .json {
            try writeOutput(found.flatMap(Self.object))
        } else if !found.isEmpty {
            try writeTable([["FILE", "KIND", "NAME", "EXPIRES", "STATE", "HOSTS"]] + found.map(Self.row))
        } else if problems.isEmpty {
            try writeLine("No certificates. Begin with `rast cert create-ca \(shellQuoted(dir))`.")
        }
        for problem in problems { printError("\(problem).") }
        if !problems.isEmpty { throw ExitCode(1) }
    }

    private static func row(_ file: String, _ certificate: Certificate) -> [String] {
        let now = Int64(time(nil))
        let days = (certificate.expires - now) / 86_400
        var state = days == 1 ? "1 day left" : "\(days) days left"
        if certificate.starts > now { state = "NOT YET VALID" }
        if certificate.expires <= now { state = "EXPIRED" }
        return [
            file, certificate.kind, certificate.name, Certificate.dateText(certificate.expires), state,
            certificate.hosts.joined(separator: ","),
        ]
    }

    private static func object(_ file: String, _ certificate: Certificate) -> [UInt8] {
        JSONWriter.line {
            $0.field("file", file)
            $0.field("kind", certificate.kind)
            $0.field("name", certificate.name)
            $0.field("issuer", certificate.issuer)
            $0.field("expires", Timestamp(seconds: Int(certificate.expires)).description)
            $0.array("hosts", certificate.hosts) { $0.field(nil, $1) }
        }
    }
}
