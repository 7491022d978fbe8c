// The callers that each route is for (http-api.md §9).
public import RastAPI
public import RastHTTP

/// The callers of a route. It decides which proof a request needs.
public enum Audience: Equatable, Sendable {
    /// Health checks need neither a certificate nor a token.
    case probes
    /// Clients without a token.
    case visitors
    case tokenHolders
    case peers

    /// - Parameters:
    ///   - route: nil for a path that does not exist.
    ///   - method: browsers send a preflight (OPTIONS) without credentials.
    ///   - areMetricsOpen: `--open-metrics`.
    public init(of route: Route?, _ method: Method, areMetricsOpen: Bool) {
        switch route {
        case .peer: self = .peers
        case .livez, .healthz, .readyz, .health: self = .probes
        case nil, .dashboard, .openapi, .version, .etcdLogin: self = .visitors
        case .metrics where areMetricsOpen: self = .visitors
        // A new route needs a token unless it is named above.
        case .some: self = method == .options ? .visitors : .tokenHolders
        }
    }
}
