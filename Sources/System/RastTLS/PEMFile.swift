// Reads and writes certificates and keys as PEM text (RFC 7468).
internal import CRastOpenSSL
internal import Glibc
internal import RastJSON

struct PEMFile {
    /// Twenty times the size of a system's list of roots.
    private static let bytesMax = 4 << 20

    private let path: String
    private let text: [UInt8]

    init(path: String) throws(TLSError) {
        try OpenSSL.requireProvider()
        let bytes = try Self.contents(of: path)
        self.path = path
        text = Notation.text(ofFile: bytes) ?? bytes
    }

    /// All certificates in the file's order, at least one.
    func certificates() throws(TLSError) -> [Certificate] {
        let (certificates, isAtEnd) = try parse { input in
            var certificates: [Certificate] = []
            while let raw = PEM_read_bio_X509(input, nil, Self.noPassword, nil) {
                certificates.append(Certificate(owning: raw))
            }
            return (certificates, ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE)
        }
        if let problem = PEMMarkers(text).problem(afterReading: certificates.count) {
            throw TLSError("\(path): \(problem)")
        }
        guard isAtEnd, !certificates.isEmpty else {
            throw failure(toFind: "a certificate", orElse: "the key, incomplete")
        }
        return certificates
    }

    func key() throws(TLSError) -> PrivateKey {
        let key = try parse { input in
            PEM_read_bio_PrivateKey(input, nil, Self.noPassword, nil).map(PrivateKey.init(owning:))
        }
        guard let key else { throw failure(toFind: "a private key", orElse: "the certificate, encrypted") }
        return key
    }

    /// Without this callback, OpenSSL would ask for the password of an encrypted key at the terminal.
    private static let noPassword:
        @convention(c) (UnsafeMutablePointer<CChar>?, Int32, Int32, UnsafeMutableRawPointer?) -> Int32 = {
            _, _, _, _ in -1
        }

    /// `mistakes` are the likely causes if the file has no `thing`.
    private func failure(toFind thing: String, orElse mistakes: String) -> TLSError {
        let guess = "it is not \(thing) in PEM format; it may be \(mistakes), or in DER or PKCS#12 format"
        return TLSError("\(path): \(PEMMarkers(text).layoutProblem ?? guess)")
    }

    private func parse<Value>(_ body: (OpaquePointer) -> Value) throws(TLSError) -> Value {
        ERR_clear_error()
        defer { ERR_clear_error() }
        guard let input = BIO_new(BIO_s_mem()) else { throw OpenSSL.failure(to: "read \(path)") }
        defer { BIO_free(input) }
        BIO_write(input, text, Int32(text.count))
        return body(input)
    }

    private static func contents(of path: String) throws(TLSError) -> [UInt8] {
        func unreadable(_ code: Int32) -> TLSError {
            let fix = code == EACCES ? "let user \(geteuid()) read it" : "check the path"
            return TLSError("\(path): cannot read it (\(String(cString: strerror(code)))); \(fix)")
        }
        // Opening a named pipe without a writer would block forever. Reading may block, as for `<(command)`.
        let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else { throw unreadable(errno) }
        defer { close(descriptor) }
        _ = fcntl(descriptor, F_SETFL, 0)
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 16 << 10)
        while bytes.count <= bytesMax {
            let count = read(descriptor, &chunk, chunk.count)
            if count == 0 { return bytes }
            if count < 0, errno != EINTR { throw unreadable(errno) }
            bytes += chunk.prefix(max(0, count))
        }
        throw TLSError("\(path): the file is larger than \(bytesMax >> 20) MiB; check the path")
    }
}

// Writing.
extension PEMFile {
    static func text(of certificates: [Certificate]) throws(TLSError) -> String {
        try text { output in certificates.allSatisfy { PEM_write_bio_X509(output, $0.raw) == 1 } }
    }

    static func text(of key: PrivateKey) throws(TLSError) -> String {
        try text { PEM_write_bio_PrivateKey($0, key.raw, nil, nil, 0, nil, nil) == 1 }
    }

    private static func text(by write: (OpaquePointer) -> Bool) throws(TLSError) -> String {
        let output = BIO_new(BIO_s_mem())
        defer { BIO_free(output) }
        guard let output, write(output) else { throw OpenSSL.failure(to: "write PEM") }
        var bytes = [UInt8](repeating: 0, count: BIO_ctrl_pending(output))
        BIO_read(output, &bytes, Int32(bytes.count))
        return String(decoding: bytes, as: UTF8.self)
    }
}
