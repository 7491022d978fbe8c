// Receives a response body in chunks, for bodies that are too large for memory.

/// A receiver for the body of one successful response.
public protocol BodySink: AnyObject {
    /// Receives the next chunk. Returns false to cancel the transfer.
    func received(_ bytes: ArraySlice<UInt8>) -> Bool
}
