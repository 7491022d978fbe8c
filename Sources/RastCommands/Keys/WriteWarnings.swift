// Warnings of `rast put` and `rast edit` about a write that is probably a mistake.
internal import RastBlockingClient
internal import RastClientCore

/// Warns of a new key such as `shop/`.
func warnOfFolder(_ key: [UInt8]) {
    guard key.last == UInt8(ascii: "/") else { return }
    printError(
        "warning: \(quoted(key)) ends with a slash. It becomes a key of its own, not a folder, and an export "
            + "of that folder as YAML or JSON refuses it. To change a folder, use `rast export` and "
            + "`rast import`."
    )
}

/// Warns if the entry that a permanent value has replaced had a TTL or a lease.
func warnOfLostExpiry(of key: [UInt8], _ replaced: JSONValue) {
    guard replaced["ttl"] != nil || replaced["lease"] != nil else { return }
    printError(
        "warning: \(quoted(key)) had a \(replaced["ttl"] != nil ? "TTL" : "lease"), and is now permanent. "
            + "--keep-ttl keeps the expiry, and --ttl none silences this.")
}

/// Returns whether the value has a JSON type, and is no JSON.
@discardableResult
func warnOfInvalidJSON(_ value: [UInt8], as type: MediaType?) -> Bool {
    guard let type, type.isForm(of: MediaType("application/json")),
        let error = JSONFile(value, name: "the value").syntaxError
    else { return false }
    printError(
        "warning: the key has the type \(printable(Array(type.description.utf8))), but its JSON is "
            + "not valid: \(error)"
    )
    return true
}
