// Finds the certificates that a TLS library would skip in a PEM file (RFC 7468).

/// The `BEGIN` and `END` markers in a PEM file.
///
/// TLS libraries ignore every line that is not exactly a marker. So a bundle with an indented certificate
/// would load without an error, and lack that CA. Comparing the counts reveals it.
public struct PEMMarkers {
    /// The number of certificates that the file was meant to contain.
    private let certificateCount: Int
    /// The number of the first line that has a marker and other text.
    private let misplacedLine: Int?

    /// Scans a file's text. Lines that start with `#` are comments.
    public init(_ text: [UInt8]) {
        var (begins, ends, misplacedLine) = (0, 0, Int?.none)
        // PowerShell appends UTF-16 to a file in any encoding.
        let lines = text.filter { $0 != 0 }.split(separator: 0x0A, omittingEmptySubsequences: false)
        for (index, line) in lines.enumerated() where line.first(where: { $0 > 0x20 }) != UInt8(ascii: "#") {
            let parts = Self.parts(of: line)
            let markers = parts.filter { $0.starts(with: "BEGIN ".utf8) || $0.starts(with: "END ".utf8) }
            if markers.isEmpty || parts.count == 1 { continue }
            for marker in markers where marker.reversed().starts(with: "CERTIFICATE".utf8.reversed()) {
                if marker.first == UInt8(ascii: "B") { begins += 1 } else { ends += 1 }
            }
            let isAlone = parts.count == 3 && parts[0].isEmpty && parts[2].allSatisfy { $0 <= 0x20 }
            if !isAlone, misplacedLine == nil { misplacedLine = index + 1 }
        }
        certificateCount = max(begins, ends)
        self.misplacedLine = misplacedLine
    }

    /// The likely reason why a library cannot read a block; nil if every marker has a line of its own.
    public var layoutProblem: String? {
        misplacedLine.map {
            "line \($0) is indented or joined to another; put each BEGIN and END marker on a line of its "
                + "own, which ends in LF or CR LF"
        }
    }

    /// Why the file must be refused after a library has read `count` certificates; nil if none is missing.
    public func problem(afterReading count: Int) -> String? {
        guard count < certificateCount else { return nil }
        return layoutProblem
            ?? "a certificate is incomplete, damaged or not in plain PEM format; replace it with a new copy"
    }

    /// Splits a line at each run of five dashes.
    private static func parts(of line: ArraySlice<UInt8>) -> [ArraySlice<UInt8>] {
        var parts: [ArraySlice<UInt8>] = []
        var (start, dashes) = (line.startIndex, 0)
        for index in line.indices {
            dashes = line[index] == UInt8(ascii: "-") ? dashes + 1 : 0
            guard dashes == 5 else { continue }
            parts.append(line[start..<index - 4])
            (start, dashes) = (index + 1, 0)
        }
        return parts + [line[start...]]
    }
}
