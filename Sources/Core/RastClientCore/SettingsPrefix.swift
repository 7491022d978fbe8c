// Checks the prefix that a library puts before the names of settings.
internal import RastJSON

package enum SettingsPrefix {
    /// Why the prefix needs `partial: true`; nil if it does not. With `shop`, `db` would be `shopdb`.
    package static func problem(of prefix: String) -> String? {
        let bytes = Array(prefix.utf8)
        return PrefixFlaw(of: bytes)?.explanation(of: quoted(bytes), consent: "`partial: true`")
    }
}
