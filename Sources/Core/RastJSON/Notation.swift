// Parses values as people write them: durations, sizes, switches, lists and text files (configuration.md).

/// The only parser of each kind of value, for flags, variables, files and queries.
///
/// Each function returns nil for a text that has no clear meaning, or whose value overflows.
public enum Notation {
    /// Parses a duration: `500ms`, `1.5s`, `2m`, `12h`, `7d`, `1h30m`, or a number of seconds.
    public static func nanoseconds(_ text: String) -> UInt64? {
        let bytes = ContiguousArray(trimmed(text[...]).utf8)
        return nanoseconds(bytes.span, isStrict: false)
    }

    /// Parses a duration. A strict one follows `openapi.yaml`: one number with at most one unit, no space.
    public static func nanoseconds(_ text: Span<UInt8>, isStrict: Bool) -> UInt64? {
        var (index, sum, lastFactor) = (0, UInt64(0), UInt64.max)
        repeat {
            guard let number = DecimalNumber(text, at: &index), number.isCanonical || !isStrict else {
                return nil
            }
            if !isStrict { skipSpaces(text, &index) }
            let start = index
            while index < text.count, text[index] &- UInt8(ascii: "a") < 26 { index += 1 }
            // In `1h30`, the last number may mean minutes or seconds.
            guard index > start || lastFactor == .max && index == text.count,
                let factor = nanoseconds(ofUnit: text.extracting(start..<index)), factor < lastFactor,
                let term = number.times(factor), term <= .max - sum
            else { return nil }
            (sum, lastFactor) = (sum + term, factor)
            if !isStrict { skipSpaces(text, &index) }
        } while index < text.count && !isStrict
        return index == text.count ? sum : nil
    }

    private static func nanoseconds(ofUnit unit: Span<UInt8>) -> UInt64? {
        if unit.count == 2, unit[0] == UInt8(ascii: "m"), unit[1] == UInt8(ascii: "s") { return 1_000_000 }
        guard unit.count <= 1 else { return nil }
        let letter = unit.isEmpty ? UInt8(ascii: "s") : unit[0]
        if letter == UInt8(ascii: "s") { return 1_000_000_000 }
        if letter == UInt8(ascii: "m") { return 60_000_000_000 }
        if letter == UInt8(ascii: "h") { return 3_600_000_000_000 }
        return letter == UInt8(ascii: "d") ? 86_400_000_000_000 : nil
    }

    /// Parses a size: bytes, or a number with a unit such as `64MiB`, `512Mi` or `1.5 GB`, in any case.
    ///
    /// A unit with `i` is a power of 1,024, and one without it a power of 1,000.
    public static func bytes(_ text: String) -> Int? {
        let bytes = ContiguousArray(trimmed(text[...]).lowercased().utf8)
        var index = 0
        guard let number = DecimalNumber(bytes.span, at: &index) else { return nil }
        skipSpaces(bytes.span, &index)
        var unit = bytes[index...]
        if unit.last == UInt8(ascii: "b") { unit.removeLast() }
        var factor: UInt64 = 1
        if let letter = unit.popFirst() {
            guard let power = Array("kmgt".utf8).firstIndex(of: letter),
                unit.isEmpty || unit.elementsEqual("i".utf8)
            else { return nil }
            for _ in 0...power { factor *= unit.isEmpty ? 1_000 : 1_024 }
        } else if number.scale > 1 {
            // `1.048` may have a separator of thousands.
            return nil
        }
        return number.times(factor).flatMap { Int(exactly: $0) }
    }

    /// Parses a switch: `true`, `yes`, `on` or `1`, or else `false`, `no`, `off` or `0`, in any case.
    public static func isOn(_ text: String) -> Bool? {
        let bytes = ContiguousArray(trimmed(text[...]).utf8)
        return isOn(bytes.span)
    }

    /// Parses a switch without spaces around it.
    public static func isOn(_ text: Span<UInt8>) -> Bool? {
        func isWord(_ word: StaticString) -> Bool {
            guard text.count == word.utf8CodeUnitCount else { return false }
            for index in text.indices {
                let byte = text[index] &- UInt8(ascii: "A") < 26 ? text[index] | 0x20 : text[index]
                if unsafe byte != word.utf8Start[index] { return false }
            }
            return true
        }
        if isWord("true") || isWord("yes") || isWord("on") || isWord("1") { return true }
        return isWord("false") || isWord("no") || isWord("off") || isWord("0") ? false : nil
    }

    /// Splits a list at commas, line ends and spaces, and drops empty items. `["a","b"]` is a list too.
    ///
    /// A text without items becomes one empty item, which callers refuse: it may be an unset variable.
    public static func list(_ text: String, itemsHaveSpaces: Bool = false) -> [String] {
        var text = trimmed(text[...])
        // An IPv6 address has brackets too, but no quotes.
        let isArray = text.first == "[" && text.last == "]" && text.contains("\"")
        if isArray { text = text.dropFirst().dropLast() }
        let items = text.split { $0 == "," || $0.isNewline || $0.isWhitespace && !itemsHaveSpaces }
            .map(trimmed).filter { !$0.isEmpty }
            .map { isArray && $0.first == "\"" && $0.last == "\"" ? $0.dropFirst().dropLast() : $0 }
        return items.isEmpty ? [""] : items.map(String.init)
    }

    /// Whether a prefix stops after a whole name, as `tenants/1/`, `user:1:` and `APP_` do: it is not empty,
    /// and has no ``PrefixFlaw``.
    public static func endsInSeparator(_ prefix: [UInt8]) -> Bool {
        !prefix.isEmpty && PrefixFlaw(of: prefix) == nil
    }

    /// Decodes a text file to UTF-8 without a byte order mark. Every text file is read through this function.
    ///
    /// Windows saves UTF-8 with a mark, or UTF-16 with a mark. A file without a mark is returned unchanged.
    ///
    /// - Returns: nil if the file has the mark of UTF-16, but is not valid UTF-16.
    public static func text(ofFile file: [UInt8]) -> [UInt8]? {
        if file.starts(with: [0xEF, 0xBB, 0xBF]) { return Array(file.dropFirst(3)) }
        let isLittleEndian = file.starts(with: [0xFF, 0xFE])
        guard isLittleEndian || file.starts(with: [0xFE, 0xFF]) else { return file }
        let units = stride(from: 2, to: file.count - 1, by: 2).map { index in
            let unit = UInt16(file[index]) << 8 | UInt16(file[index + 1])
            return isLittleEndian ? unit.byteSwapped : unit
        }
        return file.count % 2 == 0 ? String(validating: units, as: UTF16.self).map { Array($0.utf8) } : nil
    }

    private static func trimmed(_ text: Substring) -> Substring {
        var text = text.drop(while: \.isWhitespace)
        while text.last?.isWhitespace == true { text.removeLast() }
        return text
    }

    private static func skipSpaces(_ text: Span<UInt8>, _ index: inout Int) {
        while index < text.count, text[index] == UInt8(ascii: " ") { index += 1 }
    }
}

/// A number without sign and exponent. Digits after the twelfth of its fraction are dropped.
private struct DecimalNumber {
    private var whole: UInt64 = 0
    /// In units of 1/``scale``.
    private var fraction: UInt64 = 0
    private(set) var scale: UInt64 = 1
    /// Whether it is below 10^12, begins and ends with a digit, and has at most six decimals.
    private(set) var isCanonical = false

    /// Reads from `index` on, and moves it behind the number.
    init?(_ text: Span<UInt8>, at index: inout Int) {
        let start = index
        while index < text.count, text[index] &- 0x30 < 10 {
            guard whole < .max / 10 else { return nil }
            whole = whole * 10 + UInt64(text[index] &- 0x30)
            index += 1
        }
        let hasWhole = index > start
        let hasPoint = index < text.count && text[index] == UInt8(ascii: ".")
        if hasPoint { index += 1 }
        while index < text.count, text[index] &- 0x30 < 10 {
            if scale < 1_000_000_000_000 {
                (fraction, scale) = (fraction * 10 + UInt64(text[index] &- 0x30), scale * 10)
            }
            index += 1
        }
        guard hasWhole || scale > 1 else { return nil }
        isCanonical = hasWhole && whole < 1_000_000_000_000 && scale <= 1_000_000 && hasPoint == (scale > 1)
    }

    /// The product, rounded down; nil if it overflows.
    func times(_ factor: UInt64) -> UInt64? {
        let (product, isTooLarge) = whole.multipliedReportingOverflow(by: factor)
        let rest =
            fraction == 0 ? 0 : scale.dividingFullWidth(fraction.multipliedFullWidth(by: factor)).quotient
        return isTooLarge || rest > .max - product ? nil : product + rest
    }
}
