// Responses to /readyz, /health and gRPC's health check.
internal import RastAPI
internal import RastEtcdAPI

extension CallContext {
    /// Answers with the checks of the service, and with that of this frontend.
    func respondToProbe(_ serviceChecks: [Readiness.Check]) {
        let stopping = Readiness.Check("stopping", isOK: false, detail: "this node is shutting down")
        let (checks, probe) = (serviceChecks + (isLeaving ? [stopping] : []), request.probe)
        if message.isGRPC {
            respond(Response(message: EtcdResponses.health(isServing: Readiness(checks).isReady)))
        } else if request.route == .health {
            respond { $0.appendEtcdHealth(problem: probe.healthProblem(checks), to: &$1) }
        } else {
            respond { $0.append(probe.readiness(checks), isVerbose: probe.isVerbose, to: &$1) }
        }
    }
}
