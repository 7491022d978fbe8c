// Reads a client's certificates and key from PEM files (RFC 7468).
internal import NIOSSL
internal import RastJSON

/// The contents of the files at one moment. Its methods throw `RastError.invalidArgument`.
struct TLSFiles: Equatable {
    private(set) var ca: PEMText?
    private(set) var certificate: PEMText?
    /// Nil if the certificate's file has the key.
    private(set) var key: PEMText?

    init(ca: String?, certificate: String?, key: String?) throws {
        if key != nil, certificate == nil {
            throw RastError.invalidArgument("A key needs its certificate; specify that file too.")
        }
        self.ca = try ca.map { try PEMText(path: $0, role: "CA") }
        self.certificate = try certificate.map { try PEMText(path: $0, role: "certificate") }
        self.key = key == certificate ? nil : try key.map { try PEMText(path: $0, role: "key") }
    }

    var isEmpty: Bool { ca == nil && certificate == nil }

    func current() throws -> TLSFiles {
        var files = self
        files.ca = try ca?.current()
        files.certificate = try certificate?.current()
        files.key = try key?.current()
        return files
    }
}

struct PEMText: Equatable {
    let path: String
    /// The kind of file, such as `key`.
    private let role: String
    private let bytes: [UInt8]

    /// Twenty times the size of a system's list of roots.
    private static let bytesMax = 4 << 20

    init(path: String, role: String) throws {
        self.path = path
        self.role = role
        let file: [UInt8]
        do throws(Platform.CallFailure) {
            file = try Platform.contents(of: path, bytesMax: Self.bytesMax)
        } catch {
            // A path that does not exist may be the key itself.
            let name = Platform.exists(path) ? " \(path)" : ""
            throw RastError.invalidArgument(
                "The \(role) file\(name) cannot be read (\(error)); specify the path of a readable file.")
        }
        bytes = Notation.text(ofFile: file) ?? file
        if file.count > Self.bytesMax {
            throw failure("the file is larger than \(Self.bytesMax >> 20) MiB; check the path")
        }
    }

    /// The file as it is now. A pipe can be read only once.
    func current() throws -> PEMText {
        Platform.isRegularFile(path) ? try PEMText(path: path, role: role) : self
    }

    func failure(_ problem: String) -> RastError { .invalidArgument("\(path): \(problem).") }

    /// All certificates in the file's order, at least one.
    func certificates() throws -> [NIOSSLCertificate] {
        let found = bytes.isEmpty ? [] : (try? NIOSSLCertificate.fromPEMBytes(bytes)) ?? []
        if let problem = PEMMarkers(bytes).problem(afterReading: found.count) { throw failure(problem) }
        guard !found.isEmpty else {
            throw failure("it has no certificate in PEM format; check that the files are not swapped")
        }
        return found
    }

    func privateKey() throws -> NIOSSLPrivateKey {
        guard !bytes.isEmpty, let key = try? NIOSSLPrivateKey(bytes: bytes, format: .pem) else {
            throw failure(
                "it has no private key in PEM format; if the key is encrypted, decrypt it with `openssl pkey`"
            )
        }
        return key
    }
}
