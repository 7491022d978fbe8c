// A snapshot's marks of older versions apply to the right lists, also in orders that no node writes.
import RastKeyValue
import Testing

@Suite("Restored versions")
struct RestoredVersionsTests {
    /// A letter stands for a version of that key, and `!` for the mark of an older list.
    @Test(
        "a list is older if a mark follows its last version",
        arguments: [("a!b", "a"), ("ab!", "b"), ("a!!b!", "ab"), ("a!ab", ""), ("a!a!b", "a")])
    func marks(rows: String, olderKeys: String) {
        var restoration = Restoration(revision: Revision(100), clusterTime: .zero, appliedIndex: 9, hash: 1)
        let start = WriteMoment(.empty)
        let summary = Versions.Summary(bytesMax: 1 << 20, epoch: 0, timeFloor: 0, start: start, floor: start)
        let hasBegun = restoration.add(summary, repeatedTimes: [], in: .kept)
        #expect(hasBegun)
        for (offset, row) in rows.utf8.enumerated() {
            let key = [row]
            let version = Record(
                key: key.span, value: key.span, contentType: Span(), revision: Revision(UInt64(offset) + 2),
                createdRevision: Revision(2), version: 1)
            let isAdded =
                row == UInt8(ascii: "!") ? restoration.markOlder() : restoration.add(version: version)
            #expect(isAdded)
        }
        var found: [UInt8] = []
        restoration.finish().versions.lists?.forEachList(in: .all) { list in
            if list.isOlder { found += list.entries[0].key }
            return true
        }
        #expect(found == Array(olderKeys.utf8))
    }
}
