// Responses from a copy of the store: lists, backups, and reads at a past revision (http-api.md §2, §8).
internal import RastAPI
internal import RastHTTP
internal import RastKeyValue
internal import RastService
internal import RastWire

extension RestAPI {
    /// Answers a list, or a read of the past.
    static func read(from store: Store, _ staleness: Staleness?, _ id: CallID, _ calls: inout CallTable) {
        if calls[id].request.isHistory || calls[id].request.action == .revert {
            return respondHistory(id, store, staleness, &calls)
        }
        guard let past = calls[id].request.pastPoint else { return list(id, store, staleness, &calls) }
        defer { calls.budget.noteLargeResponse() }
        if case .revision(let revision) = past, revision >= store.oldestReadable {
            calls[id].pin?.pastRevision = revision
        }
        let keys = calls[id].request.listing?.pastKeys ?? PastKeys(KeyRange(key: calls[id].key.copied))
        do throws(OperationFailure) {
            let rewound = try store.rewound(to: past, for: keys, scansMax: TimeBudget.loopScansMax)
            respond(past: rewound, staleness, id, &calls)
        } catch .tooManyScans {
            if calls.scheduler.awaitsOthers(id, &calls) { return }
            let source = RewoundStore(store, to: past, for: keys, staleness)
            BackgroundResponse(source, .past(source)).begin(id, &calls)
        } catch {
            calls.respond(id) { $0.appendUnreadable(error, of: store, to: &$1) }
        }
    }

    static func respond(past store: Store, _ staleness: Staleness?, _ id: CallID, _ calls: inout CallTable) {
        calls[id].pin?.bytesMax = store.memoryBytes
        calls[id].pin?.pastRevision = store.revision
        guard calls[id].request.listing == nil else { return list(id, store, staleness, &calls) }
        let key = calls[id].key.copied
        respond(id, store.record(key.span), store.revision, staleness, &calls)
    }

    /// Answers a list: as a page, or as a stream of lines.
    private static func list(_ id: CallID, _ store: Store, _ staleness: Staleness?, _ calls: inout CallTable)
    {
        defer { calls.budget.noteLargeResponse() }
        guard let listing = calls[id].request.listing else { return }
        let (tag, now) = (listing.tag(at: store.revision), calls.service.clusterTime)
        if listing.isUnchanged(in: store) {
            return calls.respond(id) { $0.appendUnchanged(tag, staleness: staleness, to: &$1) }
        }
        if listing.isCount {
            return calls.respond(id) { $0.appendCount(listing, of: store, staleness: staleness, to: &$1) }
        }
        guard listing.isStream else { return respondPage(id, listing, store, staleness, &calls) }
        let isGzip = compresses(listing, store, calls[id].request.coding, now: now)
        let chunkBytes = reservedBytes(forChunks: CompressedList.chunkBytes, of: store, calls)
        let bytes = isGzip ? BackgroundResponse.deflaterBytes + chunkBytes : ListStream.chunkBytes
        if !calls[id].message.isHead, !calls.hasMemory(for: bytes, id) {
            return calls.refuse(id, .bodyMemoryFull)
        }
        let hasChunks = calls.beginStream(id) {
            $0.appendStreamHead(tag, staleness: staleness, isGzip: isGzip, to: &$1)
        }
        guard hasChunks else { return }
        // The history would keep replaced records alive.
        let keys = store.forNewCluster()
        guard isGzip else {
            calls[id].phase = .streaming(ListStream(listing, of: keys, now: now))
            return
        }
        let source = CompressedList(listing, of: keys, now: now)
        BackgroundResponse(source, .list, bytesHeld: BackgroundResponse.deflaterBytes, chunkBytes: chunkBytes)
            .begin(id, &calls)
    }

    /// The memory for a chunk that another thread makes. It ends with a whole value, which may be Base64.
    private static func reservedBytes(
        forChunks bytes: Int, of store: Store, _ calls: borrowing CallTable
    ) -> Int {
        calls.shares.required(for: bytes + min(calls.settings.valueBytesMax, store.bytes) / 3 * 4)
    }

    private static func respondPage(
        _ id: CallID, _ listing: ListRequest, _ store: Store, _ staleness: Staleness?,
        _ calls: inout CallTable
    ) {
        let bytesMax = calls.responseBytesMax(id)
        let page = CompressibleResponse.page(listing.tag(at: store.revision), staleness)
        if min(listing.limit, store.count) >= TimeBudget.largePageEntries {
            calls.respondLater(id, page) { $0.pageBody(listing, of: store, bytesMax: bytesMax) }
        } else if calls[id].request.coding == .identity {
            calls.respond(id) {
                $0.appendPage(listing, of: store, staleness: staleness, bytesMax: bytesMax, to: &$1)
            }
        } else if let body = calls.writer(id).pageBody(listing, of: store, bytesMax: bytesMax) {
            if body.count >= TimeBudget.longBodyBytes, calls.scheduler.awaitsOthers(id, &calls) { return }
            calls.respond(id, page, body)
        } else {
            calls.refuse(id, .bodyMemoryFull)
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

    static func backUp(
        _ id: CallID, _ metadata: SnapshotMetadata, _ store: Store, _ staleness: Staleness?,
        _ calls: inout CallTable
    ) {
        if !calls[id].message.isHead, !calls.identity.group.beginBackup() {
            return calls.refuse(id, .tooManyBackups)
        }
        let hasChunks = calls.beginStream(id) {
            $0.appendBackupHead(storeRevision: store.revision, staleness: staleness, to: &$1)
        }
        guard hasChunks else { return }
        let now = Timestamp(seconds: Int(calls.clocks.wallClockMilliseconds / 1_000))
        let response = BackgroundResponse(
            BackupSource(metadata, store, at: now), .backup, bytesHeld: BackgroundResponse.deflaterBytes,
            chunkBytes: reservedBytes(forChunks: BackupSource.chunkBytes, of: store, calls))
        response.begin(id, &calls)
    }
}
