// Responses from a copy of the store: lists, and reads at a past revision (http-api.md §2).
internal import RastAPI
internal import RastHTTP
internal import RastKeyValue
internal import RastService
internal import RastWire

extension RestAPI {
    /// Answers a list, or a read of the past.
    static func read(from store: Store, _ staleness: Staleness?, _ call: borrowing CallContext) {
        if call.request.isHistory || call.request.listing?.isDiff == true || call.request.action == .revert {
            return respondHistory(store, staleness, call)
        }
        guard let past = call.request.pastPoint else { return list(store, staleness, call) }
        defer { call.noteLargeResponse() }
        if case .revision(let revision) = past, revision >= store.oldestReadable {
            call.pin?.pastRevision = revision
        }
        let keys = call.request.listing?.pastKeys ?? PastKeys(KeyRange(key: call.key.copied))
        do throws(OperationFailure) {
            let rewound = try store.rewound(to: past, for: keys, scansMax: TimeBudget.loopScansMax)
            respond(past: rewound, staleness, call)
        } catch .tooManyScans {
            if call.postponeQuery(reading: store.keyAndListCount(in: keys.range)) { return }
            let source = RewoundStore(store, to: past, for: keys, staleness)
            call.respond(BackgroundResponse(source, .past(source) { respond(past: $0, $1, $2) }))
        } catch {
            call.respond { $0.appendUnreadable(error, of: store, to: &$1) }
        }
    }

    static func respond(past store: Store, _ staleness: Staleness?, _ call: borrowing CallContext) {
        call.pin?.bytesMax = store.memoryBytes
        call.pin?.pastRevision = store.revision
        guard call.request.listing == nil else { return list(store, staleness, call) }
        let key = call.key.copied
        respond(store.record(key.span), store.revision, staleness, call)
    }

    /// Answers a list: as a page, or as a stream of lines.
    private static func list(_ store: Store, _ staleness: Staleness?, _ call: borrowing CallContext) {
        defer { call.noteLargeResponse() }
        guard let listing = call.request.listing else { return }
        let (tag, now) = (listing.tag(at: store.revision), call.service.clusterTime)
        if listing.isUnchanged(in: store) {
            return call.respond { $0.appendUnchanged(tag, staleness: staleness, to: &$1) }
        }
        if listing.isCount {
            return call.respond { $0.appendCount(listing, of: store, staleness: staleness, to: &$1) }
        }
        guard listing.isStream else { return respondPage(listing, store, staleness, call) }
        // A read of the past has found its keys, and its client may take long to read them.
        call.endTurn()
        let isGzip = compresses(listing, store, call.request.coding, now: now)
        let chunkBytes = call.reservedBytes(forChunks: CompressedList.chunkBytes, of: store)
        let bytes = isGzip ? BackgroundResponse.deflaterBytes + chunkBytes : LineStream.chunkBytes
        if !call.message.isHead, !call.reserve(bytes) {
            return call.refuse(.bodyMemoryFull)
        }
        let hasChunks = call.stream.begin {
            $0.appendStreamHead(tag, staleness: staleness, isGzip: isGzip, to: &$1)
        }
        guard hasChunks else { return }
        // The history would keep replaced records alive.
        let keys = store.withoutPast
        guard isGzip else {
            var walk = ListWalk(listing)
            return call.stream.send(
                LineStream { _, lines in
                    walk.appendLines(from: keys, now: now, bytesMax: LineStream.chunkBytes, to: &lines)
                    return walk.isOver
                })
        }
        let source = CompressedList(listing, of: keys, now: now)
        call.respond(
            BackgroundResponse(
                source, .list, bytesHeld: BackgroundResponse.deflaterBytes, chunkBytes: chunkBytes))
    }

    private static func respondPage(
        _ listing: ListRequest, _ store: Store, _ staleness: Staleness?,
        _ call: borrowing CallContext
    ) {
        let bytesMax = call.reserveResponse()
        let page = CompressibleResponse.page(listing.tag(at: store.revision), staleness)
        if min(listing.limit, store.count) >= TimeBudget.largePageEntries {
            call.respondLater(page) { $0.pageBody(listing, of: store, bytesMax: bytesMax) }
        } else if call.request.coding == .identity {
            call.respond {
                $0.appendPage(listing, of: store, staleness: staleness, bytesMax: bytesMax, to: &$1)
            }
        } else if let body = call.encoder.writer.pageBody(listing, of: store, bytesMax: bytesMax) {
            if body.count >= TimeBudget.longBodyBytes, call.postpone(isLong: true) { return }
            call.respond(page, body)
        } else {
            call.refuse(.bodyMemoryFull)
        }
    }

    /// Whether a stream is compressed. Its length is not known, but the first lines show whether it is short.
    private static func compresses(
        _ listing: ListRequest, _ store: Store, _ coding: ContentCoding, now: ClusterTime
    ) -> Bool {
        if coding == .identity { return false }
        var (walk, lines) = (ListWalk(listing), [UInt8]())
        walk.appendLines(from: store, now: now, bytesMax: CompressibleResponse.compressedBytesMin, to: &lines)
        return coding.compresses(bodyBytes: walk.isOver ? lines.count : .max)
    }
}
