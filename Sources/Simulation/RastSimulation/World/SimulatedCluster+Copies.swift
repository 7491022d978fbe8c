// Nodes with little memory for copies of their stores: slow snapshots, slow backups, and relocations.
internal import RaftCore
internal import RastKeyValue
internal import RastReplica
internal import RastService
internal import RastSnapshot

extension SimulatedCluster {
    /// Runs that measure availability allow no further cause of delays.
    var hasShortMemory: Bool { plan.seed % 6 == 4 && !plan.isOperated && availability.lastingFault == nil }

    /// The stores are small, so the memory and the chunks must be tiny.
    var memorySettings: MemorySettings {
        var memory = MemorySettings()
        guard hasShortMemory else { return memory }
        memory.dataBytes = plan.seed / 6 % 3 == 0 ? 48 << 10 : 0
        memory.copyBytesMin = 512 << (plan.seed / 18 % 4)
        memory.chunkBytes = 512 << (plan.seed / 72 % 3)
        memory.processBytes = Self.processBytes
        return memory
    }

    private static let processBytes = 64 << 20

    /// The further time that a step of a snapshot takes. Sometimes its disk hangs.
    func drawEncodingDelay(on node: Machine) -> UInt64 {
        guard hasShortMemory, world.hasFaults else { return 0 }
        return node.random.happens(3_000) ? 6_000 * millisecond : node.random.draw(0...20 * millisecond)
    }

    /// Begins a backup, a relocation or both on one node, every second or so while faults last.
    func scheduleCopies() {
        guard hasShortMemory, world.now < world.runEnd else { return }
        world.after(world.random.draw(200 * millisecond...2_000 * millisecond)) { [self] in
            let node = nodes[world.random.index(nodes.count)]
            if world.random.happens(600_000) {
                deliver(ProcessInput { [self] in beginBackup(node, $0) }, to: node)
            }
            if world.random.happens(500_000) { fragmentMemory(of: node) }
            scheduleCopies()
        }
    }

    /// The resident memory is high until a relocation has ended, or would have had time for that.
    private func fragmentMemory(of node: Machine) {
        guard let process = node.process, process.heap == nil else { return }
        let bytes = Self.processBytes / 64 * [40, 53, 57][world.random.index(3)]
        deliver(ProcessInput { $0.service.noteResident(bytes: bytes) }, to: node)
        guard bytes > Self.processBytes / 8 * 7, world.hasFaults, world.random.happens(500_000) else {
            return relocate(on: node, attempts: 20)
        }
        let delay = Interval(nanoseconds: world.random.draw(0...3_000 * millisecond))
        process.heap = GrowingHeap(bytes: bytes, relocatesAt: process.replica.time + delay)
        measureHeap(of: node)
    }

    /// The kernel must not have to kill the node before its relocation begins.
    private func measureHeap(of node: Machine) {
        let input = ProcessInput { [self] process in
            guard var heap = process.heap.take() else { return }
            heap.measure(applied: process.replica.applied, stepBytes: Self.processBytes / 128)
            if heap.bytes >= Self.processBytes {
                world.fail("memory: node \(node.id) has used all its memory")
            }
            process.service.noteResident(bytes: heap.bytes)
            guard process.replica.time < heap.relocatesAt, world.now < world.runEnd else {
                return relocate(on: node, attempts: 20)
            }
            process.heap = heap
            measureHeap(of: node)
        }
        deliver(input, to: node, after: 20 * millisecond)
    }

    private func relocate(on node: Machine, attempts: Int, hasBegun: Bool = false) {
        let input = ProcessInput { [self] process in
            guard process.heap == nil else { return }
            let store = process.replica.store
            if let original = process.service.takeRelocatedStore(),
                process.copyCheck.isRelocatingPresentStore,
                let problem = CopyCheck.problem(ofRelocated: original.records, beside: store, memorySettings)
            {
                world.fail("memory: node \(node.id) \(problem) in a relocation")
            }
            guard attempts > 0, !hasBegun || process.replica.hasUnmovedRecords else {
                return process.service.noteResident(bytes: 0)
            }
            let mayBegin = process.service.mayRelocate
            if mayBegin {
                process.replica.relocateStore(bytesMax: memorySettings.copyBytesMin)
                process.copyCheck.isRelocatingPresentStore = true
            }
            relocate(on: node, attempts: attempts - 1, hasBegun: hasBegun || mayBegin)
        }
        deliver(input, to: node, after: node.random.draw(millisecond...20 * millisecond))
    }

    private func beginBackup(_ node: Machine, _ process: NodeProcess) {
        guard process.replica.stateIntegrity == .trusted, process.backups.count < 2,
            let stream = process.service.beginBackup()
        else { return }
        let store = process.replica.store
        let backup = SlowBackup(
            stream, of: store, fileBytesMax: node.random.happens(100_000) ? 1 << 10 : .max)
        process.backups.append(backup)
        process.copyCheck.add("backup", of: store.records, stream.encoder) { !backup.wasRefused }
        read(backup, on: node)
    }

    private func read(_ backup: SlowBackup, on node: Machine) {
        let pauseMax = node.random.happens(100_000) ? 8_000 * millisecond : 200 * millisecond
        let input = ProcessInput { [self] process in
            if try backup.readNext() { return read(backup, on: node) }
            world.counts.count(.backupRead)
            process.backups.removeAll { $0 === backup }
        }
        deliver(input, to: node, after: node.random.draw(0...pauseMax))
    }

    func spool(_ stream: BackupStream, on node: Machine) {
        guard let backup = node.process?.backups.first(where: { $0.stream === stream }) else { return }
        let input = ProcessInput { [self] _ in
            if stream.spoolNext(makeFile: { backup }) { spool(stream, on: node) }
        }
        deliver(input, to: node, after: node.random.draw(0...10 * millisecond))
    }

    func checkCopies(of node: Machine, _ process: NodeProcess) {
        guard hasShortMemory, let problem = process.copyProblem else { return }
        world.fail("memory: node \(node.id) \(problem)")
    }

    /// The node is about to load the snapshot that it has received.
    func checkLoad(on node: Machine, _ process: NodeProcess) {
        guard hasShortMemory, let received = node.disk.incomingSnapshot(keepsRecords: true)?.store,
            !CopyCheck.fits(received, beside: process.replica.store, memorySettings)
        else { return }
        world.fail("memory: node \(node.id) loads a snapshot beside its store, and has no memory for both")
    }
}
