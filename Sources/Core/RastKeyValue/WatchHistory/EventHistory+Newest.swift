// Reads the events of a range backwards, for searches that need only the latest ones (rule 40).

extension EventHistory {
    /// Calls `body` with the events of a range, newest first. It skips the ``runs`` that have none of them.
    ///
    /// `body` returns the first revision that it still needs.
    ///
    /// - Returns: the number of events that it has visited.
    func forEachNewest(
        in range: KeyRange, from first: Revision, through last: Revision, _ body: (Event) -> Revision
    ) -> Int {
        var (first, visits) = (max(first, floor.next), 0)
        guard first <= last else { return 0 }
        var at = firstChunk(after: .end(of: last))
        var runs = self.runs.prefix { $0.chunks.lowerBound <= at + releasedChunks }
        while at >= 0 {
            if runs.last?.chunks.contains(at + releasedChunks) == true, let run = runs.popLast(),
                !run.hasKeys(in: range, of: self)
            {
                at = run.chunks.lowerBound - releasedChunks - 1
                continue
            }
            let chunk = chunk(at)
            for index in chunk.indices.reversed() where chunk[index].revision <= last {
                guard chunk[index].revision >= first else { return visits }
                chunk.prefetch(max(0, index - 8))
                visits += 1
                guard chunk[index].record.withKey({ range.contains($0) }) else { continue }
                first = max(first, body(chunk[index]))
            }
            at -= 1
        }
        return visits
    }
}
