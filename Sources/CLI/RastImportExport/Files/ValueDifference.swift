// The two values of a key that `rast diff` or `rast import --diff` reports.
package import RastJSON

/// A key whose value differs between two states. A value is nil where the key is absent.
package struct ValueDifference {
    package let key: [UInt8]
    private(set) var old: [UInt8]?
    private(set) var new: [UInt8]?
    private var isMasked = false

    /// Nil if the values are equal.
    package init?(of key: [UInt8], from old: [UInt8]?, to new: [UInt8]?) {
        if old == new { return nil }
        (self.key, self.old, self.new) = (key, old, new)
    }

    /// A key of which only the expiry differs.
    package init(of key: [UInt8], keeping value: [UInt8]?) { (self.key, old, new) = (key, value, value) }

    /// Whether the key or one of its values has the label of a secret, and a value could be one.
    package var looksSecret: Bool {
        [old, new].contains { $0.map(Self.isSwitch) == false }
            && [key, old, new].contains { $0.map(SecretText.isIn) == true }
    }

    /// The same change, with texts that reveal no value but `true` and `false`.
    package var masked: ValueDifference {
        var copy = self
        copy.old = old.map { Self.isSwitch($0) ? $0 : Array("<old secret>".utf8) }
        copy.new = new.map { Self.isSwitch($0) ? $0 : Array("<new secret>".utf8) }
        copy.isMasked = true
        return copy
    }

    /// A setting such as `require_password: false` is no secret.
    private static func isSwitch(_ value: [UInt8]) -> Bool {
        guard value.count <= "false\r\n".utf8.count else { return false }
        let word = String(decoding: value.filter { $0 != 0x0A && $0 != 0x0D }, as: UTF8.self).lowercased()
        return word == "true" || word == "false"
    }

    /// The differences between two states, in the order of the keys.
    package static func all(from old: [[UInt8]: [UInt8]], to new: [[UInt8]: [UInt8]]) -> [ValueDifference] {
        Set(old.keys).union(new.keys).sorted { $0.lexicographicallyPrecedes($1) }
            .compactMap { ValueDifference(of: $0, from: old[$0], to: new[$0]) }
    }

    /// Writes `key`, `old` and `new`. Values have the fields of a list's entry, or only `masked`.
    package func write(to json: inout JSONWriter) {
        json.field("key", utf8: key)
        if let old { json.object("old") { write(old, to: &$0) } }
        if let new { json.object("new") { write(new, to: &$0) } }
    }

    private func write(_ value: [UInt8], to json: inout JSONWriter) {
        if isMasked, !Self.isSwitch(value) { return json.field("masked", true) }
        let isText = isUTF8(value.span)
        var base64: [UInt8] = []
        if !isText { base64.append(base64: value.span) }
        json.field("value", utf8: isText ? value : base64)
        json.field("encoding", isText ? "utf-8" : "base64")
    }
}
