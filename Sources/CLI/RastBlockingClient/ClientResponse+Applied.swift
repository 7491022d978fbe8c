// Recognises the response to a repeated write whose first response was too large to store.
package import RastClientCore

extension ClientResponse {
    /// Whether a transaction was applied. The body then has its `revision` and `succeeded`, but it has the
    /// `results` only if the response is a success.
    package var isApplied: Bool { isSuccess || problem?.code == RetryDecision.alreadyAppliedCode }
}
