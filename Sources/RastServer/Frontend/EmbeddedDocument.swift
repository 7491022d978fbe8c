// The documents that are compiled into the program (Interface §7).
internal import CRastAssets

/// A document as bytes of the program itself, which are never freed.
struct EmbeddedDocument: @unchecked Sendable {
    // Constant memory: nothing writes to it.
    private let memory: UnsafeBufferPointer<UInt8>

    private init(_ load: (UnsafeMutablePointer<Int>) -> UnsafePointer<UInt8>) {
        var count = 0
        let start = load(&count)
        memory = UnsafeBufferPointer(start: start, count: count)
    }

    func withSpan<R>(_ body: (Span<UInt8>) -> R) -> R { body(Span(_unsafeElements: memory)) }

    /// A copy.
    var bytes: [UInt8] { Array(memory) }

    static let openapi = EmbeddedDocument { rast_asset_openapi($0) }
    static let dashboard = EmbeddedDocument { rast_asset_dashboard($0) }
    /// The dashboard's Content-Security-Policy.
    static let dashboardPolicy = EmbeddedDocument { rast_asset_dashboard_policy($0) }
}
