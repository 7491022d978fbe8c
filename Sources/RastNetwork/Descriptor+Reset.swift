// Whether the end of a connection tells the other side that something is missing (socket(7), SO_LINGER).
internal import Glibc

extension Descriptor {
    /// Has the kernel reset the connection when the descriptor is closed, or close it as usual.
    ///
    /// The other side gets an error instead of an end. This also works if the process is killed.
    public func resetWhenClosed(_ isReset: Bool) {
        var option = linger(l_onoff: isReset ? 1 : 0, l_linger: 0)
        // If this fails, the connection ends as usual.
        _ = setsockopt(raw, SOL_SOCKET, SO_LINGER, &option, socklen_t(MemoryLayout<linger>.size))
    }
}
