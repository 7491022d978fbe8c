// An independent HTTP client: libcurl, with one connection for each call, so that it never repeats a request.
import CCurl
import Foundation

/// The outcome of one call.
package enum CallResult: Sendable {
    case response(HTTPResponse)
    /// There was no connection, so the request was not sent.
    case notSent(String)
    /// The connection broke or timed out after it was made, so the outcome is unknown.
    case lost(String)

    package var status: Int {
        if case .response(let response) = self { response.status } else { 0 }
    }
}

/// A complete response.
package struct HTTPResponse: Sendable, CustomStringConvertible {
    package let status: Int
    /// Names are in lower case. Of repeated fields, only the last one is kept.
    package let fields: [String: String]
    package let body: [UInt8]

    package init(status: Int, fields: [String: String], body: [UInt8]) {
        self.status = status
        self.fields = fields
        self.body = body
    }

    package var text: String { String(decoding: body, as: UTF8.self) }
    package var revision: UInt64? { fields["rast-revision"].flatMap { UInt64($0) } }
    /// A text member of the body, such as `code` or `reason`, if the body is a JSON object.
    package func member(_ name: String) -> String? { object?[name] as? String }
    package var object: [String: Any]? {
        (try? JSONSerialization.jsonObject(with: Data(body))) as? [String: Any]
    }
    package var description: String { "\(status) \(text)" }
}

/// One request.
package struct HTTPCall: Sendable {
    package var method: String
    package var url: String
    package var fields: [String]
    package var body: [UInt8]?
    package var milliseconds: Int
    /// The source address; any address if nil.
    package var source: String?

    package init(
        method: String = "GET", url: String, fields: [String] = [], body: [UInt8]? = nil,
        milliseconds: Int = 3_000
    ) {
        self.method = method
        self.url = url
        self.fields = fields
        self.body = body
        self.milliseconds = milliseconds
    }

    package static func get(_ url: String) -> HTTPCall { HTTPCall(url: url) }
    package static func put(_ url: String, _ value: String, _ fields: [String] = []) -> HTTPCall {
        HTTPCall(method: "PUT", url: url, fields: fields, body: Array(value.utf8))
    }
    package static func post(_ url: String, _ body: String, _ fields: [String] = []) -> HTTPCall {
        HTTPCall(method: "POST", url: url, fields: fields, body: Array(body.utf8))
    }
}

/// A libcurl handle, for use by one thread.
///
/// libcurl repeats a request if a reused connection turns out to be closed. So each call uses a new
/// connection (rule 28). Redirects are not followed here.
package final class CurlClient {
    private let handle: OpaquePointer
    private static let isReady: Bool = curl_global_init(Int(CURL_GLOBAL_ALL)) == CURLE_OK

    private final class Received {
        var head: [UInt8] = []
        var body: [UInt8] = []
    }

    package init() {
        precondition(Self.isReady)
        guard let handle = curl_easy_init() else { preconditionFailure("no memory for libcurl") }
        self.handle = OpaquePointer(handle)
    }

    deinit { curl_easy_cleanup(UnsafeMutableRawPointer(handle)) }

    /// Makes one call, and waits for the complete response.
    package func perform(_ call: HTTPCall) -> CallResult {
        let handle = UnsafeMutableRawPointer(handle)
        curl_easy_reset(handle)
        var list: UnsafeMutablePointer<curl_slist>?
        // Without a content type, libcurl would add its own.
        for field in call.fields + ["Expect:"] { list = curl_slist_append(list, field) }
        if let files = TestCredentials.of(call.url) {
            list = curl_slist_append(list, "Authorization: Bearer \(files.token)")
            ccurl_set_text(handle, CURLOPT_CAINFO, files.path("ca.pem"))
            ccurl_set_text(handle, CURLOPT_SSLCERT, files.path("client.pem"))
            ccurl_set_text(handle, CURLOPT_SSLKEY, files.path("client-key.pem"))
        }
        defer { curl_slist_free_all(list) }
        let received = Received()
        let context = Unmanaged.passUnretained(received).toOpaque()
        ccurl_set_text(handle, CURLOPT_URL, call.url)
        ccurl_set_text(handle, CURLOPT_CUSTOMREQUEST, call.method)
        ccurl_set_text(handle, CURLOPT_NOPROXY, "*")
        ccurl_set_list(handle, CURLOPT_HTTPHEADER, list)
        if let source = call.source { ccurl_set_text(handle, CURLOPT_INTERFACE, "host!\(source)") }
        for (option, value) in [
            (CURLOPT_NOSIGNAL, 1), (CURLOPT_PATH_AS_IS, 1), (CURLOPT_FRESH_CONNECT, 1),
            (CURLOPT_FORBID_REUSE, 1), (CURLOPT_FOLLOWLOCATION, 0), (CURLOPT_TIMEOUT_MS, call.milliseconds),
            (CURLOPT_NOBODY, call.method == "HEAD" ? 1 : 0),
        ] { ccurl_set_number(handle, option, value) }
        ccurl_set_receiver(handle, CURLOPT_HEADERFUNCTION) { bytes, size, count, context in
            CurlClient.received(context) { $0.head.append(contentsOf: CurlClient.copy(bytes, size * count)) }
            return size * count
        }
        ccurl_set_receiver(handle, CURLOPT_WRITEFUNCTION) { bytes, size, count, context in
            CurlClient.received(context) { $0.body.append(contentsOf: CurlClient.copy(bytes, size * count)) }
            return size * count
        }
        ccurl_set_context(handle, CURLOPT_HEADERDATA, context)
        ccurl_set_context(handle, CURLOPT_WRITEDATA, context)
        if let body = call.body {
            ccurl_set_number(handle, CURLOPT_POSTFIELDSIZE, body.count)
            _ = body.withUnsafeBytes {
                ccurl_set_bytes(handle, CURLOPT_COPYPOSTFIELDS, $0.baseAddress ?? UnsafeRawPointer(context))
            }
        }
        let code = withExtendedLifetime(received) { curl_easy_perform(handle) }
        if code == CURLE_OK { return .response(response(handle, received)) }
        let reason = String(cString: curl_easy_strerror(code))
        return code == CURLE_COULDNT_CONNECT ? .notSent(reason) : .lost(reason)
    }

    private func response(_ handle: UnsafeMutableRawPointer, _ received: Received) -> HTTPResponse {
        var status = 0
        ccurl_get_number(handle, CURLINFO_RESPONSE_CODE, &status)
        var fields: [String: String] = [:]
        for line in String(decoding: received.head, as: UTF8.self).split(whereSeparator: \.isNewline) {
            guard let colon = line.firstIndex(of: ":") else { continue }
            let value = line[line.index(after: colon)...].drop { $0 == " " }
            fields[line[..<colon].lowercased()] = String(value)
        }
        return HTTPResponse(status: status, fields: fields, body: received.body)
    }

    private static func received(_ context: UnsafeMutableRawPointer?, _ body: (Received) -> Void) {
        guard let context else { return }
        body(Unmanaged<Received>.fromOpaque(context).takeUnretainedValue())
    }

    private static func copy(_ bytes: UnsafeMutablePointer<CChar>?, _ count: Int) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(start: bytes, count: count)
    }
}

extension CurlClient {
    /// Makes a call and follows redirects to the leader. All of them count as one call.
    ///
    /// A node that responds with `307` has not applied the request. So an unknown outcome can only come from
    /// the last node.
    package func follow(_ call: HTTPCall) -> CallResult {
        var call = call
        var answer = perform(call)
        for _ in 0..<3 {
            guard case .response(let response) = answer, response.status == 307,
                let location = response.fields["location"]
            else { return answer }
            call.url = location
            answer = perform(call)
        }
        return answer
    }
}
