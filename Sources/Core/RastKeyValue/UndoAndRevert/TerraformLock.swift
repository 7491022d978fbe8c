// Recognizes Terraform's state locks, which an undo or a revert must not restore (rule 40).
internal import RastJSON

extension Record {
    /// Whether it has the form in which Terraform's backend stores a lock: a key that ends in `.lock`, no
    /// content type, and as value an ID, a newline, and an object with that `ID`. `yarn.lock` is no lock.
    var isTerraformLock: Bool {
        let hasSuffix = withKey { $0.count > 5 && Command.equals($0.extracting(last: 5), ".lock") }
        guard hasSuffix, contentTypeCount == 0 else { return false }
        return withValue { value in
            guard let end = value.indices.prefix(129).first(where: { value[$0] < 0x20 }), end > 0,
                value[end] == 0x0A
            else { return false }
            return Self.hasLockID(value.extracting(0..<end), in: value.extracting(end + 1..<value.count))
        }
    }

    private static func hasLockID(_ id: Span<UInt8>, in object: Span<UInt8>) -> Bool {
        var scanner = JSONScanner(at: 0)
        guard (try? scanner.next(in: object)) == .objectStart else { return false }
        while case .name(let name)? = try? scanner.next(in: object) {
            if name.equals("ID", in: object) {
                guard case .string(let text)? = try? scanner.next(in: object) else { return false }
                return compareBytes(text.unescaped(in: object).span, id) == 0
            }
            guard (try? scanner.skipValue(in: object)) != nil else { return false }
        }
        return false
    }
}
