// Encodes the rows of snapshots and backups: leases, keys, and responses for idempotency keys.
internal import RastJSON
internal import RastKeyValue

/// A row of a snapshot, which is one line in one of these exact forms:
/// ```
/// {"quota":"a/","bytes":1024}
/// {"token":{"name":"ci","sha256":"…",…}}
/// {"writer":1,"name":"ci"}
/// {"lease":"9","ttl":30000}
/// {"key":"a","value":"x","type":"text/plain","revision":7,"createdRevision":5,"version":2,"lease":"9"}
/// {"answer":"K","index":12,"at":1234,"request":"32 hex","revision":9,"reply":{…}}
/// {"answer":"SLOT","index":13,…,"sequence":"7","keyHash":"16 hex","appliedAt":1234,"reply":{…}}
/// ```
/// Quotas come first, then tokens, writers, leases, keys and responses, each in order. From format 6 on,
/// a lease may end with `"by":"ci"`, the name of its creator.
///
/// A key has `base64` instead of `value` if that is shorter, or if the value is not UTF-8. Without `type`,
/// the content type is `application/octet-stream`. Instead of `lease`, a key may have `end`: the cluster time
/// at which it expires. From format 3 on, a key that is not UTF-8 is `{"base64":"…"}`. While versions are
/// kept, the row ends with `time`, and from format 5 on with `ms` and the writer's number `by`. From
/// format 10 on, `of` is the size of a revision with several changes.
enum SnapshotRow {
    /// Appends a row for a record. The row begins with `name`, and the key follows.
    static func append(_ name: StaticString, _ record: Record, to out: inout [UInt8]) {
        out.append(literal: name)
        appendMembers(of: record, to: &out)
        append(record.stamp, to: &out)
        out.append(literal: "}\n")
    }

    /// Appends the row of a key. Its stamp and the size of its revision belong to the versions.
    static func append(key record: Record, hasVersions: Bool, to out: inout [UInt8]) {
        out.append(literal: "{\"key\":")
        appendMembers(of: record, to: &out)
        if hasVersions { append(stampAndSizeOf: record, to: &out) }
        out.append(literal: "}\n")
    }

    @inline(__always)
    static func append(stampAndSizeOf record: Record, to out: inout [UInt8]) {
        append(record.stamp, to: &out)
        if record.revisionSize > 0 { out.append(",\"of\":", UInt64(record.revisionSize)) }
    }

    /// Appends the key, and the members up to the expiry.
    static func appendMembers(of record: Record, to out: inout [UInt8]) {
        record.withKey { Command.append(bytes: $0, to: &out) }
        record.withValue { Command.append(value: $0, to: &out) }
        if record.contentTypeCount > 0 {
            record.withContentType { type in
                out.append(literal: ",\"type\":")
                out.append(jsonString: type)
            }
        }
        out.append(",\"revision\":", record.revision.rawValue)
        out.append(",\"createdRevision\":", record.createdRevision.rawValue)
        out.append(",\"version\":", record.version)
        if record.lease != 0 {
            out.append(",\"lease\":\"", record.lease)
            out.append(UInt8(ascii: "\""))
        } else if let end = record.expiry.end {
            out.append(",\"end\":", end.milliseconds)
        }
    }

    /// Appends the members of a stamp that are not 0. In format 4, that is only `time`.
    @inline(__always)
    static func append(_ stamp: WriteStamp, to out: inout [UInt8]) {
        if stamp.seconds != 0 { out.append(",\"time\":", UInt64(stamp.seconds)) }
        if stamp.milliseconds % 1_000 != 0 { out.append(",\"ms\":", stamp.milliseconds % 1_000) }
        if stamp.writer != 0 { out.append(",\"by\":", stamp.writer) }
    }

    /// Appends the name of a writer, and a newline.
    static func append(writer name: [UInt8], number: Int, to out: inout [UInt8]) {
        out.append("{\"writer\":", UInt64(number))
        out.append(literal: ",\"name\":")
        out.append(jsonString: name.span)
        out.append(literal: "}\n")
    }

    static func append(_ quota: Quota, to out: inout [UInt8]) {
        out.append(literal: "{\"quota\":")
        out.append(jsonString: quota.prefix.span)
        out.append(",\"bytes\":", UInt64(quota.bytes))
        out.append(literal: "}\n")
    }

    /// Appends a lease and a newline.
    static func append(_ lease: Lease, to out: inout [UInt8]) {
        out.append("{\"lease\":\"", lease.id)
        out.append("\",\"ttl\":", lease.ttlMilliseconds)
        if !lease.creator.isEmpty {
            out.append(literal: ",\"by\":")
            out.append(jsonString: lease.creator.span)
        }
        out.append(literal: "}\n")
    }

    /// Appends the response that is kept for an idempotency key, and a newline.
    static func append(_ answer: StoredReply, key: [UInt8], to out: inout [UInt8]) {
        out.append(literal: "{\"answer\":")
        out.append(jsonString: key.span)
        out.append(",\"index\":", answer.index)
        out.append(",\"at\":", answer.at.milliseconds)
        out.append(literal: ",\"request\":\"")
        answer.request.append(to: &out)
        out.append("\",\"revision\":", answer.revision.rawValue)
        if let slot = answer.slot {
            out.append(",\"sequence\":\"", slot.sequence)
            out.append(literal: "\",\"keyHash\":\"")
            out.append(hexadecimal16: slot.keyHash)
            out.append("\",\"appliedAt\":", slot.appliedAt.milliseconds)
        }
        out.append(literal: ",\"reply\":")
        out.append(bytes: answer.reply.span)
        if let large = answer.large {
            // A buffer that grows by doubling would take up to three times the size of the row.
            out.reserveCapacity(out.count + large.answerBytes + 4_096)
            out.append(",\"largeBytes\":", UInt64(large.answerBytes))
            out.append(literal: ",\"large\":")
            large.append(to: &out)
        }
        out.append(literal: "}\n")
    }
}
