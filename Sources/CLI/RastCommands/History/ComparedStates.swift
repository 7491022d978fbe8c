// Fetches the two states that `rast diff` compares, and explains which keys are left out.
internal import RastBlockingClient
internal import RastClientCore
internal import RastProgramSupport

struct ComparedStates {
    typealias Values = [[UInt8]: (value: [UInt8], type: [UInt8]?, hasTTL: Bool)]

    /// For a prefix, they have only the keys that differ.
    private(set) var old = Values()
    private(set) var new = Values()
    private var skipped: [[UInt8]] = []
    private var unknown: [[UInt8]] = []
    private var gaps: [String] = []

    /// Whether all keys were compared, except the skipped ones.
    var isComplete: Bool { unknown.isEmpty && gaps.isEmpty }
    /// The keys that have a TTL in only one of the states, in byte order.
    var keysWithChangedTTL: [[UInt8]] {
        old.filter { new[$0.key]?.hasTTL == !$0.value.hasTTL }.keys.sorted {
            $0.lexicographicallyPrecedes($1)
        }
    }
    var isEmpty: Bool { old.isEmpty && new.isEmpty && skipped.isEmpty && isComplete }

    /// Without `newer`, the new state is the present one.
    init(
        of keys: KeySelection, from older: PastMoment, to newer: PastMoment?, with client: inout ClusterClient
    ) throws {
        switch keys {
        case .key(let key):
            old = try Self.value(of: key, at: older, with: &client)
            new = try Self.value(of: key, at: newer, with: &client)
        case .prefix(let prefix):
            var (cursor, newer): ([UInt8]?, PastMoment?) = (nil, newer)
            repeat {
                var request = ClientRequest.read(Array("/kv".utf8))
                request.add("prefix", prefix)
                request.add("diff")
                request.add("limit", "10000")
                request.add("from", older.parameter)
                if let newer { request.add("to", newer.parameter) }
                if let cursor { request.add("cursor", cursor) }
                let page = try add(try client.send(request))
                cursor = page["next"]?.bytes
                newer = page["revision"]?.number.map(PastMoment.revision) ?? newer
            } while cursor != nil
        }
    }

    private static func value(
        of key: [UInt8], at moment: PastMoment?, with client: inout ClusterClient
    ) throws -> Values {
        let request = ClientRequest.read(keyPath(key))
        let response = try moment?.send(request, revision: nil, with: &client) ?? client.send(request)
        if response.problem?.code == "key_not_found" { return [:] }
        guard response.isSuccess else {
            throw moment?.refusal(response, of: .key(key), with: &client) ?? refused(response)
        }
        let type = response.field("Rast-Content-Type") ?? response.field("Content-Type")
        return [key: (response.body, type, response.field("Rast-TTL") != nil)]
    }

    /// Adds a page, and returns its document.
    private mutating func add(_ response: ClientResponse) throws -> JSONValue {
        guard response.isSuccess else { throw refused(response) }
        guard let page = JSONValue(response.body), let differences = page["differences"]?.elements else {
            throw failed("\(response.endpoint): its response is not a list of differences.")
        }
        func add(_ entry: JSONValue?, to values: inout Values) {
            guard let entry, let key = entry["keyBase64"]?.base64 ?? entry["key"]?.bytes else { return }
            let value = entry["encoding"]?.string == "base64" ? entry["value"]?.base64 : entry["value"]?.bytes
            values[key] = (value ?? [], entry["contentType"]?.bytes, entry["ttl"] != nil)
        }
        for difference in differences {
            add(difference["old"], to: &old)
            add(difference["new"], to: &new)
        }
        skipped += page.list("skipped").compactMap(\.bytes)
        unknown += page.list("unknown").compactMap(\.bytes)
        for gap in page.list("gaps") {
            let (first, last) = (quoted(gap["first"]?.bytes ?? []), quoted(gap["last"]?.bytes ?? []))
            let text = first == last ? first : "\(first) to \(last)"
            if !gaps.contains(text) { gaps.append(text) }
        }
        return page
    }

    func explainOmissions() {
        if !skipped.isEmpty {
            printError("skipped because of a lock, TTL or lease: \(KeySummary.text(of: skipped))")
        }
        if !unknown.isEmpty {
            printError("not compared, because their versions are gone: \(KeySummary.text(of: unknown))")
        }
        if !gaps.isEmpty {
            printError(
                "deleted keys may be missing, because their versions are gone: \(KeySummary.list(gaps))")
        }
    }
}
