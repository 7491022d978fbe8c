// A store behind etcd's API, without a server. In texts, `<x>` is the Base64 string of x.
import Foundation
import RastAPI
import RastEtcdAPI
import RastKeyValue

struct EtcdStore {
    var store = Store()
    var header: EtcdResponses { EtcdResponses(cluster: 0, member: 0, term: 0, revision: store.revision) }

    init() { apply(Array(#"{"at":0,"members":{"format":3}}"#.utf8)) }

    @discardableResult
    private mutating func apply(_ command: [UInt8]) -> Reply {
        store.apply(command.span, index: store.appliedIndex + 1)
    }

    static func request(_ call: EtcdCall, _ text: String) throws(EtcdError) -> EtcdRequest {
        let parts = text.split(omittingEmptySubsequences: false) { $0 == "<" || $0 == ">" }
        let encoded = parts.enumerated().map {
            $0 % 2 == 0 ? String($1) : "\"\(Data($1.utf8).base64EncodedString())\""
        }
        let body = Array(encoded.joined().utf8)
        return try EtcdRequest(call, body: body.span, limits: EtcdLimits(valueBytesMax: 1 << 20))
    }

    /// A message without quotes, and with shorter names.
    static func brief(_ message: [UInt8]) -> String {
        String(decoding: message.filter { $0 != 0x22 && $0 != 0x0A }, as: UTF8.self).replacing(
            "_revision", with: ""
        )
        .replacing("header:{revision:", with: "H{")
    }

    /// The response, or the code and the text of the error.
    @discardableResult
    mutating func ask(_ call: EtcdCall, _ text: String) -> String {
        do throws(EtcdError) {
            var command: [UInt8] = []
            switch try Self.request(call, text) {
            case .get(.decoded(let key), _): return Self.brief(header.range(store.record(key.span)).joined)
            case .query(let query, _):
                return Self.brief(
                    try header.response(to: call, store.evaluate(query, answerBytesMax: .max, scansMax: .max))
                )
            case .put(let key, let value, let lifetime):
                // JSON refers to no bytes of its body.
                let (key, value) = (key.array(in: Span()), value.array(in: Span()))
                Command.appendPut(
                    key: key.span, value: value.span, contentType: Span(), precondition: .none,
                    lifetime: lifetime,
                    at: .zero, to: &command)
            case .write(let transaction): Command.append(transaction, at: .zero, to: &command)
            case .compact(let revision): Command.appendCompact(before: revision, at: .zero, to: &command)
            case .grant(let id, let ttl):
                Command.appendGrant(id, ttlMilliseconds: ttl, at: .zero, to: &command)
            default: return "needs a server"
            }
            let reply = apply(command)
            return Self.brief(try header.response(to: call, reply))
        } catch {
            return "\(error.reported(by: call).code.rawValue) \(error.text)"
        }
    }
}
