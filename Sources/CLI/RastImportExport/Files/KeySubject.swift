// Names a key or a folder in the conditions and deletions of a transaction.
internal import RastClientCore
internal import RastJSON

/// The keys of a condition or a deletion.
enum KeySubject {
    case key([UInt8])
    case folder([UInt8])

    var exists: [UInt8] { object(exists: Array("true".utf8)) }

    /// Also holds for absent keys, whose revision is 0.
    func unwritten(since revision: UInt64) -> [UInt8] {
        object(revision: jsonObject(["le": Array("\(revision)".utf8)]))
    }

    func object(exists: [UInt8]? = nil, revision: [UInt8]? = nil, partial: [UInt8]? = nil) -> [UInt8] {
        func exact(_ bytes: [UInt8]) -> [UInt8] { jsonObject(["base64": base64String(bytes)]) }
        switch self {
        case .folder(let prefix):
            return jsonObject([
                "prefix": exact(prefix), "exists": exists, "revision": revision, "partial": partial,
            ])
        case .key(let key):
            if isUTF8(key.span) {
                return jsonObject(["key": textString(key), "exists": exists, "revision": revision])
            }
            return jsonObject([
                "start": exact(key), "end": exact(key + [0]), "exists": exists, "revision": revision,
            ])
        }
    }
}
