// Tells a client whether a change of many keys could be undone (http-api.md §2).
internal import RastAPI
internal import RastKeyValue
internal import RastService

extension RestAPI {
    /// A larger body can name 100,000 keys, so only the other thread parses it.
    private static let smallCheckBytesMax = 16 << 10

    static func respondUndoCheck(in store: Store, _ call: borrowing CallContext) {
        let (body, token, budget) = (call.body.copied, call.caller?.token, call.service.versionBudget)
        let request = body.count <= smallCheckBytesMax ? try? UndoCheckRequest(reading: body.span) : nil
        let recordCount = request.map { request -> Int in
            let trial = Displacement.trialCount(for: request.ranges, in: store, undoBytes: request.undoBytes)
            return request.ranges.reduce(trial) { $0 + store.count(in: $1) }
        }
        if call.postponeQuery(reading: 0, verdictCount: recordCount ?? .max) { return }
        call.respondInParts(.read, bytes: body.count) { writer in
            .http(writer.parts(undoCheckOf: body, in: store, for: token, firstBudget: budget))
        }
    }
}
