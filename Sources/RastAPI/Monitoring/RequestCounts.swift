// Counts answered requests and their durations, by route, method and status.
public import RastHTTP

/// Counts of answered requests. They are in arrays, not dictionaries, because every request is counted.
public struct RequestCounts: Sendable {
    /// The requests with the same route, method and status.
    struct Series: Sendable {
        let route: Route?
        let method: Method
        let status: Int
        var durations = Histogram()
    }

    /// In the order of their first requests.
    private(set) var series: [Series] = []
    /// By route, method and status: the index in `series` plus one, or 0 if there is none.
    private var seriesIndexes = [UInt16](
        repeating: 0, count: RequestCounts.routesMax * RequestCounts.methodsMax * RequestCounts.statusesMax)

    private static let routesMax = Route.numberLimit
    private static let methodsMax = 8
    private static let statusesMax = 32

    public init() {}

    /// Counts a response. `route` is nil if no route was found.
    public mutating func observe(_ route: Route?, _ method: Method, status: Int, nanoseconds: UInt64) {
        let slot =
            ((route?.number ?? 0) * RequestCounts.methodsMax + Int(method.rawValue))
            * RequestCounts.statusesMax + number(of: status)
        if seriesIndexes[slot] == 0 {
            series.append(Series(route: route, method: method, status: status))
            seriesIndexes[slot] = UInt16(series.count)
        }
        series[Int(seriesIndexes[slot]) - 1].durations.observe(nanoseconds: nanoseconds)
    }

    /// The rows in an order that does not depend on the order of the requests.
    var sorted: [Series] { seriesIndexes.filter { $0 > 0 }.map { series[Int($0) - 1] } }

    private func number(of status: Int) -> Int {
        switch status {
        case 200: 1
        case 201: 2
        case 204: 3
        case 304: 4
        case 307: 5
        case 400: 6
        case 401: 7
        case 403: 8
        case 404: 9
        case 405: 10
        case 408: 11
        case 409: 12
        case 410: 13
        case 411: 14
        case 412: 15
        case 413: 16
        case 414: 17
        case 415: 18
        case 417: 19
        case 422: 20
        case 429: 21
        case 431: 22
        case 501: 23
        case 503: 24
        case 504: 25
        case 505: 26
        case 507: 27
        case 202: 28
        case 500: 29
        default: 0
        }
    }
}

extension Method {
    /// The method's name in metrics.
    var name: StaticString {
        switch self {
        case .get: "GET"
        case .head: "HEAD"
        case .put: "PUT"
        case .post: "POST"
        case .delete: "DELETE"
        case .options: "OPTIONS"
        case .patch: "PATCH"
        case .other: "other"
        }
    }
}
