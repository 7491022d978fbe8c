// A strict Base64 decoder (RFC 4648 §4).

extension [UInt8] {
    /// Decodes strict Base64: the standard alphabet with padding, no unused bits set, no other characters.
    ///
    /// - Returns: whether the text is valid; if not, the array is unchanged.
    public mutating func append(base64Decoding text: Span<UInt8>) -> Bool {
        guard text.count % 4 == 0 else { return false }
        guard text.count > 0 else { return true }
        var end = text.count
        if text[end - 1] == UInt8(ascii: "=") { end -= 1 }
        if text[end - 1] == UInt8(ascii: "=") { end -= 1 }
        let groupsEnd = end / 4 * 4
        let before = count
        var isValid = append(base64Groups: text.extracting(0..<groupsEnd))
        if isValid, end > groupsEnd { isValid = append(base64Last: text.extracting(groupsEnd..<end)) }
        if !isValid { removeLast(count - before) }
        return isValid
    }

    /// Decodes complete groups of four characters. Checks the alphabet once at the end, so that the loop has
    /// no branch.
    private mutating func append(base64Groups text: Span<UInt8>) -> Bool {
        var all: UInt32 = 0
        let groups = text.count / 4
        append(addingCapacity: groups * 3) { output in
            unsafe output.withUnsafeMutableBufferPointer { target, initialized in
                unsafe text.withUnsafeBufferPointer { text in
                    unsafe base64Values.withUnsafeBufferPointer { values in
                        for group in 0..<groups {
                            let a = unsafe UInt32(values[Int(text[4 &* group])])
                            let b = unsafe UInt32(values[Int(text[4 &* group &+ 1])])
                            let c = unsafe UInt32(values[Int(text[4 &* group &+ 2])])
                            let d = unsafe UInt32(values[Int(text[4 &* group &+ 3])])
                            all |= a | b | c | d
                            let bits = a &<< 18 | b &<< 12 | c &<< 6 | d
                            unsafe target[3 &* group] = UInt8(truncatingIfNeeded: bits &>> 16)
                            unsafe target[3 &* group &+ 1] = UInt8(truncatingIfNeeded: bits &>> 8)
                            unsafe target[3 &* group &+ 2] = UInt8(truncatingIfNeeded: bits)
                        }
                        initialized = 3 * groups
                    }
                }
            }
        }
        return all < 64
    }

    /// Decodes the last one, two or three characters before the padding.
    private mutating func append(base64Last text: Span<UInt8>) -> Bool {
        var bits: UInt32 = 0
        for offset in text.indices {
            let value = UInt32(base64Values[Int(text[offset])])
            guard value < 64 else { return false }
            bits = bits << 6 | value
        }
        switch text.count {
        case 2 where bits & 0xF == 0:
            append(UInt8(truncatingIfNeeded: bits >> 4))
            return true
        case 3 where bits & 0x3 == 0:
            append(UInt8(truncatingIfNeeded: bits >> 10))
            append(UInt8(truncatingIfNeeded: bits >> 2))
            return true
        default: return false
        }
    }
}

/// The Base64 value of each byte; 255 if the byte is not in the alphabet.
private let base64Values: [UInt8] = {
    var values = [UInt8](repeating: 255, count: 256)
    for value in 0..<base64Alphabet.utf8CodeUnitCount {
        unsafe values[Int(base64Alphabet.utf8Start[value])] = UInt8(value)
    }
    return values
}()
