// Parses query parameters. Each must be known, valid, and given once (http-api.md §1, §2).
internal import RastHTTP
internal import RastJSON
internal import RastKeyValue

/// The query parameters of all routes.
private enum QueryParameter: UInt8, CaseIterable {
    case timeout, redirect, format, consistency
    case ttl, lease, wait, after, minRevision, maxStaleness, force
    case prefix, start, end, limit, keys, delimiter, reverse, cursor, all, partial
    case key, since, initial
    case at, previous, add, count, history, lockID, creator
    case expiring, earliest, busy, from, to, diff

    var text: StaticString {
        switch self {
        case .timeout: "timeout"
        case .redirect: "redirect"
        case .format: "format"
        case .consistency: "consistency"
        case .ttl: "ttl"
        case .lease: "lease"
        case .wait: "wait"
        case .after: "after"
        case .minRevision: "min-revision"
        case .maxStaleness: "max-staleness"
        case .force: "force"
        case .prefix: "prefix"
        case .start: "start"
        case .end: "end"
        case .limit: "limit"
        case .keys: "keys"
        case .delimiter: "delimiter"
        case .reverse: "reverse"
        case .cursor: "cursor"
        case .all: "all"
        case .partial: "partial"
        case .key: "key"
        case .since: "since"
        case .initial: "initial"
        case .at: "at"
        case .previous: "previous"
        case .add: "add"
        case .count: "count"
        case .history: "history"
        case .expiring: "expiring"
        case .earliest: "earliest"
        case .busy: "busy"
        case .from: "from"
        case .to: "to"
        case .diff: "diff"
        case .lockID: "ID"
        case .creator: "by"
        }
    }

    func belongs(to action: RequestAction) -> Bool {
        switch self {
        case .timeout where action == .watch: true
        case .timeout, .redirect: action.traits.contains(.timed)
        case .force: action == .changeMembers
        case .consistency, .minRevision, .maxStaleness:
            action == .read || action == .list || action == .usage || action == .backup || action == .quotas
        case .format: action == .read
        case .previous: action == .put || action == .delete || action == .deleteRange || action == .watch
        case .wait where action == .lock, .ttl where action == .lock, .lease where action == .lock: true
        case .wait, .after, .at, .from, .to: action == .read || action == .list
        case .history: [.read, .list, .delete, .deleteRange].contains(action)
        case .ttl, .lease, .add: action == .put
        case .prefix where action == .watch || action == .usage || action == .changeQuota: true
        case .limit where action == .usage: true
        case .key, .since, .initial: action == .watch
        case .prefix, .start, .end: action == .list || action == .deleteRange
        case .limit, .cursor: action == .list || action == .leases
        case .keys, .delimiter, .reverse, .count, .expiring, .earliest, .busy, .diff: action == .list
        case .all: action == .deleteRange
        case .partial: action == .deleteRange || action == .changeQuota
        case .lockID: action == .terraform
        case .creator: action == .leases || action == .read || action == .list
        }
    }

    /// Whether it is a property of the request itself. Its value is then read without a copy.
    var isRequestProperty: Bool {
        switch self {
        case .timeout, .redirect, .format, .consistency, .ttl, .lease, .minRevision, .maxStaleness,
            .force:
            true
        case .wait, .after, .prefix, .start, .end, .limit, .keys, .delimiter, .reverse, .cursor, .all, .key,
            .since, .initial, .at, .previous, .add, .count, .history, .expiring, .earliest, .lockID, .creator,
            .partial, .busy, .from, .to, .diff:
            false
        }
    }

    /// Whether its value is a byte string. A name without a value is then empty, not `true`.
    var isByteString: Bool {
        [.prefix, .start, .end, .delimiter, .cursor, .key, .lockID, .creator].contains(self)
    }
}

extension Request {
    /// Parses all parameters. Those of lists are stored in `list`. Returns the cursor.
    mutating func readQuery(
        _ head: borrowing RequestHead, in bytes: Span<UInt8>, list: inout ListParameters
    ) throws(Refusal) -> [UInt8]? {
        var parameters = Parameters(head.query)
        var seen: UInt64 = 0
        var cursor: [UInt8]?
        var (wait, after): (UInt64?, Revision?)
        while let parameter = parameters.next(in: bytes) {
            guard let name = find(parameter, in: bytes) else {
                throw refusal(ofUnknown: parameter, in: bytes)
            }
            let bit: UInt64 = 1 << UInt64(name.rawValue)
            guard seen & bit == 0 else {
                throw Refusal(400, .unknownParameter, "The parameter \"\(name.text)\" is given twice.")
            }
            seen |= bit
            if name.isRequestProperty, let range = parameter.value, isPlain(range, in: bytes) {
                try read(name, bytes.extracting(range))
                continue
            }
            let value = try decodedValue(parameter, of: name, in: bytes)
            if name == .all { list.isAllSpelledOut = parameter.value != nil }
            switch name {
            case .cursor: cursor = value
            case .prefix, .start, .end, .limit, .keys, .delimiter, .reverse, .all, .key, .since, .initial,
                .at, .previous, .add, .count, .history, .expiring, .earliest, .lockID, .creator, .partial,
                .busy, .from, .to, .diff:
                try read(name, value, into: &list)
            case .wait:
                guard let time = milliseconds(value.span), time <= WaitRequest.millisecondsMax else {
                    throw Refusal.badRequest("wait must be a duration of up to 10m, as in wait=30s.")
                }
                wait = time
            case .after:
                guard let revision = unsignedInteger(0..<value.count, in: value.span) else {
                    throw Refusal.badRequest("after must be a revision, a number up to 9007199254740991.")
                }
                after = Revision(revision)
            case .timeout, .redirect, .format, .consistency, .ttl, .lease, .minRevision,
                .maxStaleness, .force:
                try read(name, value.span)
            }
        }
        let method = head.method
        list.isExpiryChange = action == .put && method == .post && list.amount == nil
        try checkCombination(list, waits: wait != nil, method)
        if let wait {
            details = .wait(WaitRequest(milliseconds: wait, after: after))
        } else if after != nil {
            throw Refusal.badRequest("after requires wait, as in wait=30s&after=7.")
        }
        return cursor
    }

    private func checkCombination(_ list: ListParameters, waits: Bool, _ method: Method) throws(Refusal) {
        if stalenessMax != nil, consistency != .local {
            throw Refusal.badRequest("max-staleness requires consistency=local.")
        }
        let isPlain =
            !waits && list.point == nil && !list.hasPrevious && !list.isCount && precondition.isEmpty
        if list.isHistory || list.isDiff, !isPlain || !list.delimiter.isEmpty || list.isReverse {
            throw Refusal.badRequest(
                "\(list.isDiff ? "diff" : "history") cannot be combined with at, wait, previous, count, "
                    + "delimiter, reverse or a condition.")
        }
        if list.isDiff,
            list.changes.from == nil || list.changes.writer != nil || list.isHistory || !list.hasValues
        {
            throw Refusal.badRequest("diff requires from, and cannot be combined with history, by or keys.")
        }
        if !list.isHistory, !list.hasExpiring || !list.hasEarliest || !list.hasBusy {
            throw Refusal.badRequest(
                "expiring, earliest and busy require history, as in history&expiring=no.")
        }
        if !list.isHistory, !list.isDiff, list.changes != ChangeFilter() {
            throw Refusal.badRequest("from, to and by require history, as in history&from=41.")
        }
        if list.isHistory, list.changes.isReversed {
            throw Refusal.badRequest("from must not be later than to.")
        }
        if waits, list.point != nil { throw Refusal.badRequest("Specify at or wait, not both.") }
        if list.amount != nil, method != .post {
            throw Refusal(400, .unknownParameter, "add requires POST.")
        }
        if leaseOrTTL == Request.keptTTL, action == .put, method != .put {
            throw Refusal.badRequest("ttl=keep requires PUT.")
        }
        if leaseOrTTL == Request.noTTL, action == .put, !list.isExpiryChange {
            throw Refusal.badRequest("ttl=none requires POST without add. Otherwise, omit ttl.")
        }
    }

    private func refusal(ofUnknown parameter: Parameter, in bytes: Span<UInt8>) -> Refusal {
        let name = excerpt(parameter.name, in: bytes)
        let meansList =
            (action == .read && route == .key || action == .list)
            && ["recurse", "recursive", "list", "prefix", "keys"].contains(name)
        let hint = meansList ? " \(Refusal.listHint)" : ""
        return Refusal(400, .unknownParameter, "\(route.name) has no parameter \"\(name)\".\(hint)")
    }

    private func find(_ parameter: Parameter, in bytes: Span<UInt8>) -> QueryParameter? {
        for name in QueryParameter.allCases
        where parameter.isNamed(name.text, in: bytes) && name.belongs(to: action) {
            return name
        }
        return nil
    }

    /// A part of a query for error messages, limited to 64 bytes.
    private func excerpt(_ range: Range<Int>, in bytes: Span<UInt8>) -> String {
        String(decoding: range.prefix(64).map { bytes[$0] }, as: UTF8.self)
    }

    /// Whether the value needs no decoding.
    private func isPlain(_ range: Range<Int>, in bytes: Span<UInt8>) -> Bool {
        for offset in range where bytes[offset] == UInt8(ascii: "%") || bytes[offset] == UInt8(ascii: "+") {
            return false
        }
        return true
    }

    /// The decoded value. A name without a value means `true`.
    private func decodedValue(
        _ parameter: Parameter, of name: QueryParameter, in bytes: Span<UInt8>
    ) throws(Refusal) -> [UInt8] {
        guard let range = parameter.value else { return name.isByteString ? [] : Array("true".utf8) }
        var value: [UInt8] = []
        do {
            try appendDecoded(range, in: bytes, plusIsSpace: true, to: &value)
        } catch {
            throw Refusal.badRequest("In the parameter \"\(name.text)\": \(error.message).")
        }
        return value
    }

    private mutating func read(_ name: QueryParameter, _ value: Span<UInt8>) throws(Refusal) {
        switch name {
        case .timeout:
            guard let time = milliseconds(value), time >= 1, time <= Request.timeoutMillisecondsMax else {
                throw Refusal.badRequest("timeout must be a duration from 1ms to 60s, as in timeout=2s.")
            }
            timeoutMilliseconds = time
        case .redirect:
            let isAllowed = try flag(value, of: name)
            mayRedirect = mayRedirect && isAllowed
        case .format:
            guard value.equals("json") else { throw Refusal.badRequest("format must be json, or omitted.") }
            wantsJSON = true
        case .consistency:
            if value.equals("local") {
                consistency = .local
            } else if !value.equals("linearizable") {
                throw Refusal.badRequest("consistency must be linearizable or local.")
            }
        case .force: isForced = try flag(value, of: name)
        case .maxStaleness:
            guard let time = milliseconds(value) else {
                throw Refusal.badRequest(
                    "max-staleness must be a duration of up to 24h, as in max-staleness=500ms.")
            }
            stalenessBits = UInt32(time)
        case .minRevision:
            guard let revision = unsignedInteger(0..<value.count, in: value) else {
                throw Refusal.badRequest("min-revision must be a revision, a number up to 9007199254740991.")
            }
            revisionMin = Revision(revision)
        case .ttl where action == .lock:
            guard let time = milliseconds(value), Lease.ttlMilliseconds.contains(time) else {
                throw Refusal.badRequest("ttl must be a duration from 1s to a day, as in ttl=30s.")
            }
            try setExpiry(time | Request.ttlBit)
        case .ttl where value.equals("keep"): try setExpiry(Request.keptTTL)
        case .ttl where value.equals("none"): try setExpiry(Request.noTTL)
        case .ttl:
            guard let time = milliseconds(value, atMost: Lifetime.ttlMilliseconds.upperBound),
                Lifetime.ttlMilliseconds.contains(time)
            else { throw Refusal.badRequest("ttl must be a duration from 1s to ten years, as in ttl=30s.") }
            try setExpiry(time | Request.ttlBit)
        case .lease:
            guard let id = Lease.id(decimal: value) else {
                throw Refusal.badRequest("lease must be a lease id, as returned by POST /leases.")
            }
            try setExpiry(id)
        case .prefix, .start, .end, .limit, .keys, .delimiter, .reverse, .cursor, .all, .wait, .after, .key,
            .since, .initial, .at, .previous, .add, .count, .history, .expiring, .earliest, .lockID, .creator,
            .partial, .busy, .from, .to, .diff:
            break
        }
    }

    private func read(
        _ name: QueryParameter, _ value: [UInt8], into list: inout ListParameters
    ) throws(Refusal) {
        if name == .prefix || name == .start || name == .end {
            list.hasEmptyBound = list.hasEmptyBound || value.isEmpty
        }
        switch name {
        case .prefix:
            list.prefix = value
            list.hasPrefix = true
        case .key:
            guard isUTF8(value.span), !value.isEmpty, value.count <= Command.keyBytesMax else {
                throw Refusal(
                    400, .badKey, "key must be 1 to \(Command.keyBytesMax) bytes of UTF-8.")
            }
            list.watchedKey = value
        case .since:
            guard let id = EventID(text: value.span) else {
                throw Refusal.badRequest(
                    "since must be a revision or an event id, such as 11 or 11.0.")
            }
            list.since = id
        case .at: list.point = try point(value, of: name)
        case .from: list.changes.from = try point(value, of: name)
        case .to: list.changes.to = try point(value, of: name)
        case .diff: list.isDiff = try flag(value.span, of: name)
        case .busy: list.hasBusy = try flag(value.span, of: name)
        case .history: list.isHistory = try flag(value.span, of: name)
        case .expiring: list.hasExpiring = try flag(value.span, of: name)
        case .earliest: list.hasEarliest = try flag(value.span, of: name)
        case .add:
            list.amount = counterValue(value.span)
            if list.amount == nil { throw Refusal.badRequest("add must be a 64-bit integer, as in add=-5.") }
        case .previous: list.hasPrevious = try flag(value.span, of: name)
        case .count: list.isCount = try flag(value.span, of: name)
        case .lockID: list.lockID = value
        case .creator:
            // A script's unset variable must not select all leases or changes.
            guard !value.isEmpty else { throw Refusal.badRequest("by must be the name of a token.") }
            if action == .leases { list.creator = value } else { list.changes.writer = value }
        case .start: list.start = value
        case .end: list.end = value
        case .all:
            // As with empty bounds: a script's unset variable must not delete everything.
            guard !value.isEmpty else {
                throw Refusal.badRequest("all is empty; to delete all keys, use all=true.")
            }
            list.isForAll = try flag(value.span, of: name)
        case .partial:
            guard !value.isEmpty else { throw Refusal.badRequest("partial is empty; use partial=yes.") }
            list.allowsPartialPrefix = try flag(value.span, of: name)
        case .limit:
            guard let limit = unsignedInteger(0..<value.count, in: value.span), limit >= 1,
                limit <= UInt64(ListRequest.limitMax)
            else { throw Refusal.badRequest("limit must be a number from 1 to \(ListRequest.limitMax).") }
            list.limit = Int(limit)
        case .keys: list.hasValues = !(try flag(value.span, of: name))
        case .reverse: list.isReverse = try flag(value.span, of: name)
        case .initial: list.isInitial = try flag(value.span, of: name)
        case .delimiter:
            guard !value.isEmpty, isUTF8(value.span) else {
                throw Refusal.badRequest("delimiter must be at least one character, such as /.")
            }
            list.delimiter = value
        case .timeout, .redirect, .format, .consistency, .ttl, .lease, .wait, .after, .minRevision,
            .maxStaleness, .force,
            .cursor:
            break
        }
    }

    private mutating func setExpiry(_ leaseOrTTL: UInt64) throws(Refusal) {
        guard self.leaseOrTTL == 0 else { throw Refusal.badRequest("Specify ttl or lease, not both.") }
        self.leaseOrTTL = leaseOrTTL
    }

    private func point(_ value: [UInt8], of name: QueryParameter) throws(Refusal) -> PastPoint {
        guard let point = PastPoint(value) else {
            throw Refusal.badRequest("\(name.text) must be \(PastPoint.forms).")
        }
        return point
    }

    private func flag(_ value: Span<UInt8>, of name: QueryParameter) throws(Refusal) -> Bool {
        try Self.flag(value, named: name.text)
    }

    /// The value of a flag as clients write it. An empty one means `true`: some libraries write `keys=` for a
    /// name without a value.
    static func flag(_ value: Span<UInt8>, named name: StaticString) throws(Refusal) -> Bool {
        if value.isEmpty { return true }
        if let isOn = Notation.isOn(value) { return isOn }
        throw Refusal.badRequest("\(name) must be true, yes, on or 1, or else false, no, off or 0.")
    }
}

/// Parses a duration to milliseconds. Returns nil if it is malformed or longer than `most`, which is one day
/// by default.
func milliseconds(_ text: Span<UInt8>, atMost most: UInt64 = 86_400_000) -> UInt64? {
    guard let time = Notation.nanoseconds(text, isStrict: true), time / 1_000_000 <= most else { return nil }
    return time / 1_000_000
}
