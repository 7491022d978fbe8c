// A job that runs at most once in each period, on the replica that claims it first.
import Configuration
import Foundation
import Logging
import RastClient
import ServiceLifecycle

struct Report: Service {
    let client: RastClient
    let config: ConfigReader
    let instance: String
    let logger: Logger

    func run() async throws {
        do {
            try await cancelWhenGracefulShutdown {
                while true { try await Task.sleep(for: try await runIfUnclaimed()) }
            }
        } catch is CancellationError {
            return
        }
    }

    /// Returns the time until the next attempt.
    private func runIfUnclaimed() async throws -> Duration {
        let length = max(config.int(forKey: "report.seconds", default: 86_400), 1)
        let start = Int(Date().timeIntervalSince1970) / length * length
        do {
            // The claim outlasts its period, in case the clock of a replica is behind.
            try await client.put("jobs/report/\(start)", instance, ttl: .seconds(length + 3_600), if: .absent)
            logger.info("sending the report", metadata: ["period": "\(start)"])
        } catch RastError.conditionFailed {
            logger.debug("another replica has claimed the report")
        } catch let error as RastError {
            // An error that left `run` would end the whole service.
            if !error.isTransient { logger.error("cannot claim the report: \(error)") }
            return .seconds(1)
        }
        return .seconds(Double(start + length) - Date().timeIntervalSince1970)
    }
}
