// How the memory for clients is shared between its uses (http-api.md §10).

/// The shares of `--max-connection-memory`, in bytes.
///
/// Uses that last are limited to a part of it. So every stream gets memory for its next part in the end.
///
/// Bodies, parsed requests, values, pages and forwarded responses count in full. A response that is sent in
/// parts counts only its unread part. A queued event counts once, however many watchers wait (rule 49).
struct MemoryBudget {
    let bytesMax: Int

    /// The parsed form of a request that may last is always granted up to this size.
    static let smallLastingBytesMax = 2 << 10

    /// The most that requests hold together while they wait for changes.
    var lastingBytesMax: Int { bytesMax / 4 }

    /// The memory that is kept free for new requests, at the expense of clients that do not read.
    var spareBytesMax: Int { bytesMax / 8 }

    /// Beyond this size, new events that wait for live watchers are left to the history, which shares them.
    var queuedEventBytesMax: Int { max(bytesMax / 4, min(bytesMax / 2, 16 << 20)) }

    /// The most that waiting events count. A larger revision must leave memory to send it.
    var backlogBytesMax: Int { bytesMax / 4 }

    /// Events beyond the history are retained only while all connections together hold at most this much.
    var retainingBytesMax: Int { bytesMax / 4 * 3 }

    /// The most streams of HTTP/2 on all connections together.
    var streamsMax: Int { bytesMax / HTTP2Stream.overheadBytes }

    /// The free memory needed before `bytes` may be taken: at most half of the limit. So a larger response
    /// can still proceed, and may take the sum beyond the limit.
    func required(for bytes: Int) -> Int { min(bytes, bytesMax / 2) }

    /// The most that old copies of the store hold, besides the largest one.
    func pinnedBytesMax(besideBuffers buffers: Int) -> Int { max(bytesMax / 8, bytesMax / 4 * 3 - buffers) }

    /// Responses to applied writes cannot be refused. Beyond this sum, a client that does not take its
    /// response at once is cut off. The margin is more than the largest response to a transaction.
    var cutOffBytes: Int { bytesMax + max(bytesMax / 4, 20 << 20) }
}
