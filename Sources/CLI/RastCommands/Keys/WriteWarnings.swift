// Warnings of `rast put` and `edit` about a write that is probably a mistake.
internal import RastBlockingClient
internal import RastClientCore
internal import RastJSON

/// Warns of a new key such as `shop/`.
func warnOfFolder(_ key: [UInt8]) {
    guard key.last == UInt8(ascii: "/") else { return }
    printError(
        "warning: \(quoted(key)) ends with a slash, but is stored as a key, not a folder. This "
            + "prevents exporting the folder as YAML or JSON. To edit a folder, use `rast export` and "
            + "`rast import`."
    )
}

/// Returns whether the value has a JSON type, and is no JSON.
@discardableResult
func warnOfInvalidJSON(_ value: [UInt8], as type: MediaType?) -> Bool {
    guard let type, type.isForm(of: MediaType("application/json")),
        let error = isUTF8(value.span) ? JSONFile(value, name: "the value").syntaxError : "it is not UTF-8."
    else { return false }
    printError(
        "warning: the key has the type \(printable(Array(type.description.utf8))), but its JSON is "
            + "not valid: \(error)"
    )
    return true
}
