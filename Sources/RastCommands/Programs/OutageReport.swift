// Keeps a lasting problem of background work from filling the log.

/// Reports a problem once, and then its end.
struct OutageReport {
    private var isFailing = false

    mutating func failed(_ text: String) {
        if !isFailing { printError(text) }
        isFailing = true
    }

    mutating func succeeded(_ text: String) {
        if isFailing { printError(text) }
        isFailing = false
    }
}
