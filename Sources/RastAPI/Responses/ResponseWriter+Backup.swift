// Writes the response to a backup, which is a stream of gzip data (http-api.md §8).
internal import RastHTTP
internal import RastJSON
public import RastKeyValue

extension ResponseWriter {
    /// `200` and the head of a backup. The file follows in chunks, and then the last chunk.
    public func appendBackupHead(storeRevision: Revision, staleness: Staleness? = nil, to out: inout [UInt8])
    {
        beginStream(
            """
            HTTP/1.1 200 OK\r\nCache-Control: no-store\r\nContent-Type: application/gzip\r\n\
            X-Accel-Buffering: no\r\n
            """, to: &out)
        field("Rast-Revision: ", storeRevision.rawValue, to: &out)
        appendFields(of: staleness, to: &out)
        out.append("Content-Disposition: attachment; filename=\"rast-", storeRevision.rawValue)
        out.append(literal: ".ndjson.gz\"\r\n")
        endStreamHead(to: &out)
    }
}
