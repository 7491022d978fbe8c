// The kernel's queue of a TCP connection's outgoing bytes.
internal import Glibc

extension Descriptor {
    /// The written bytes that the other side has not acknowledged; 0 if that is not known.
    public var unacknowledgedBytes: Int {
        var count: Int32 = 0
        // SIOCOUTQ of tcp(7) is a synonym.
        return ioctl(raw, UInt(TIOCOUTQ), &count) == 0 ? Int(count) : 0
    }
}
