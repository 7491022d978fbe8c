// The key of a held lock: its holder's name, and the time that `rast lock --hold` keeps it.
internal import Glibc
internal import RastBlockingClient
internal import RastClientCore
internal import RastSystem

/// The key `lock/NAME`, after this client has acquired the lock.
///
/// With --hold, the key has a TTL instead of the lease until the lease outlasts that time. So the key
/// survives the holder's machine, and a long command still keeps it.
struct LockKey {
    let key: [UInt8]
    /// The revision that created the key. Later writes of this client do not change it.
    let created: UInt64
    /// The key must exist until this time of ``bootNanoseconds()``.
    let heldUntil: UInt64
    /// The earliest time at which its TTL ends; nil if it has the lease.
    let expiry: UInt64?

    private static let typePrefix = "text/plain; host="

    /// The name of this machine, without characters that a header field could not carry.
    static var host: String {
        var name = [CChar](repeating: 0, count: 256)
        gethostname(&name, name.count - 1)
        let host = name.prefix { $0 != 0 }.map { Character(Unicode.Scalar(UInt8(bitPattern: $0))) }
            .filter { $0.isASCII && ($0.isLetter || $0.isNumber || "-._".contains($0)) }
        return String(host)
    }

    /// Adds the holder's name to a request. The value is only the process id, because scripts rely on that.
    static func naming(_ request: ClientRequest) -> ClientRequest {
        var request = request
        request.addField("Content-Type", (typePrefix + host).utf8)
        request.body = value
        return request
    }

    private static var value: [UInt8] { Array("\(getpid())".utf8) }

    /// A write that gives the key another `lease` or `ttl`, if it still has this revision.
    ///
    /// No other write may take a lock off its lease. Nodes recognize it by its condition, value and type.
    static func write(
        _ key: [UInt8], with name: StaticString, _ expiry: String, if revision: UInt64
    ) -> ClientRequest {
        var request = naming(.repeatable(.put, keyPath(key)))
        request.add(name, expiry)
        WriteCondition.revision(revision).apply(to: &request)
        return request
    }

    /// The client of a key's entry in words; nil if the entry names no host.
    ///
    /// Clients whose value belongs to the application name their process in the content type too.
    static func holder(in entry: JSONValue) -> String? {
        guard let type = entry["contentType"]?.bytes, type.starts(with: "text/plain;".utf8) else {
            return nil
        }
        let parameters = type.split(separator: UInt8(ascii: ";")).map { $0.drop { $0 == UInt8(ascii: " ") } }
        func value(after name: String) -> [UInt8]? {
            parameters.first { $0.starts(with: name.utf8) }.map { Array($0.dropFirst(name.utf8.count)) }
        }
        guard let host = value(after: "host=") else { return nil }
        let process = value(after: "process=") ?? entry["value"]?.bytes ?? []
        return "process \(printable(process, charactersMax: 20)) on \(printable(host))"
    }

    /// The parameter `ttl` for at least this time. A TTL has at least 1 s.
    static func ttl(_ nanoseconds: UInt64) -> String { "\(max(nanoseconds / 1_000_000 + 1, 1_000))ms" }

    /// Checks that nobody deleted or replaced the key.
    ///
    /// - Returns: the response with the key; nil if no node answers.
    /// - Throws: `LockError` if the lock is lost.
    func check(lease: String?, by client: inout ClusterClient) throws(LockError) -> ClientResponse? {
        guard let response = try? client.send(ClientRequest(.get, path: keyPath(key))) else { return nil }
        let found = response.number("Rast-Lease").map { "\($0)" }
        let isOurs =
            response.number("Rast-Created-Revision") == created
            && (found == lease || found == nil && expiry != nil && response.body == Self.value)
        guard response.isSuccess && !isOurs || response.problem?.code == "key_not_found" else {
            return response.isSuccess ? response : nil
        }
        throw LockError(reason: "the key \(quoted(key)) was deleted or replaced: the lock is lost.")
    }

    /// Gives the key another `lease` or `ttl`, if it is still as in `found`. Returns whether that is certain.
    func rewrite(
        _ found: ClientResponse, with name: StaticString, _ value: String, by client: inout ClusterClient
    ) -> Bool {
        guard let revision = found.keyRevision else { return false }
        return (try? client.send(Self.write(key, with: name, value, if: revision)))?.isSuccess == true
    }

    /// Lets the key live only until ``heldUntil``. Returns whether the lease may be revoked.
    func shorten(lease: String, by client: inout ClusterClient) -> Bool {
        // After a lost response, the retry of a write fails its condition, so the key is read again.
        tryToShorten(lease: lease, by: &client)
            || client.hasRepeatedWrite && tryToShorten(lease: lease, by: &client)
    }

    private func tryToShorten(lease: String, by client: inout ClusterClient) -> Bool {
        if expiry == nil, bootNanoseconds() >= heldUntil { return true }
        let found: ClientResponse?
        do { found = try check(lease: lease, by: &client) } catch { return true }
        guard let found else { return false }
        let now = bootNanoseconds()
        guard now < heldUntil else {
            _ = rewrite(found, with: "lease", lease, by: &client)
            return true
        }
        return rewrite(found, with: "ttl", Self.ttl(heldUntil - now), by: &client)
    }
}
