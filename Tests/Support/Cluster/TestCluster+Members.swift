// Changes of the members of a test cluster, by request.
import Foundation
package import Testing

extension TestCluster {
    /// Sends a request below `/cluster/members` through a node, which forwards it, until it is decided.
    package func changeMembers(
        at id: Int, _ method: String, _ path: String, _ body: String = ""
    ) -> HTTPResponse? {
        let target = url(id, "/cluster/members\(path)?redirect=no")
        let result = sendUntilDecided(HTTPCall(method: method, url: target, body: Array(body.utf8)))
        if case .response(let response) = result { return response }
        return nil
    }

    /// Repeats a change until it is done. A busy machine may make healthy voters look silent.
    package func completeChange(at id: Int, _ method: String, _ path: String, _ body: String = "") throws {
        var response: HTTPResponse?
        let isDone = Clock.poll(seconds: 60, every: 50_000) {
            response = changeMembers(at: id, method, path, body)
            return [200, method == "DELETE" ? 404 : 201].contains(response?.status)
        }
        try #require(isDone, "\(method) \(path): \(response?.description ?? "no response")")
    }

    /// Waits until a node reports these members, such as `1 2 (4)` with the learner 4.
    package func expectMembers(
        _ expected: String, at id: Int, _ place: SourceLocation = #_sourceLocation
    ) throws {
        var found = ""
        let isEqual = Clock.poll(seconds: 30, every: 30_000) {
            found = (status(id, "members") as? [[String: Any]] ?? []).map {
                let id = $0["id"] as? Int ?? 0
                return $0["role"] as? String == "voter" ? "\(id)" : "(\(id))"
            }.joined(separator: " ")
            return found == expected
        }
        try #require(isEqual, "node \(id) has \(found), not \(expected)", sourceLocation: place)
    }

    /// Moves the node's data away, so that it starts with an empty directory.
    package func moveDataAway(_ id: Int) throws {
        let (files, aside) = (FileManager.default, folder.path + "/\(id).aside")
        try? files.removeItem(atPath: aside)
        try files.createDirectory(atPath: aside, withIntermediateDirectories: true)
        for name in try files.contentsOfDirectory(atPath: self[id].data) {
            try files.moveItem(atPath: self[id].data + "/" + name, toPath: aside + "/" + name)
        }
    }
}
