// Compares a host name with a DNS name of a certificate, as OpenSSL does for the commands (RFC 9525 §6.3).

/// A wildcard stands for the whole first label, and needs two further ones, as in `*.example.com`.
package func certificateName(_ pattern: String, covers host: String) -> Bool {
    guard pattern.allSatisfy(\.isASCII) else { return false }
    let expected = pattern.lowercased().split(separator: ".", omittingEmptySubsequences: false)
    let labels = host.lowercased().split(separator: ".", omittingEmptySubsequences: false)
    if expected.first == "*", expected.count > 2, labels.first?.isEmpty == false {
        return expected.dropFirst() == labels.dropFirst()
    }
    return expected == labels
}
