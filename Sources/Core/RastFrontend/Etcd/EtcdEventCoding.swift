// The spellings of an event in etcd's API.
internal import RastAPI
internal import RastEtcdAPI
internal import RastKeyValue

struct EtcdEventCoding: EventCoding {
    enum Content: UInt8 {
        case event, eventWithPrevious
        /// Only the record, for the observer of an election.
        case leader
    }

    private let coding: EtcdCoding
    private let content: Content

    init(_ coding: EtcdCoding, _ content: Content) { (self.coding, self.content) = (coding, content) }

    /// After those of rast's own API.
    var number: Int { 16 + 2 * Int(content.rawValue) + (coding == .json ? 1 : 0) }
    var hasPrevious: Bool { content == .eventWithPrevious }

    func append(_ event: Event, isLast: Bool, now: ClusterTime, writers: WriterNames, to out: inout [UInt8]) {
        guard content != .leader else { return coding.append(leader: event.record, to: &out) }
        coding.append(event, hasPrevious: hasPrevious, isLast: isLast, to: &out)
    }

    func encodedBytesMax(of event: Event) -> Int {
        let bytes = event.limitedBytes(withPrevious: hasPrevious)
        return coding == .json ? bytes / 3 * 4 + 256 : bytes
    }
}
