// Fits the advice of warnings to a cluster from `rast init`, whose nodes are changed through its folder.

extension NodeWarning {
    package var fittedToInit: NodeWarning {
        let update = "rast init DIR --update"
        let words = command?.split(separator: " ").dropFirst() ?? []
        let startsNode = words.starts(with: ["serve"])
        let replacesNode = words.starts(with: ["members", "replace"])
        if code == .certificateExpires {
            return advising("Renew all certificates. No restart is needed.", command: "\(update) --renew")
        }
        if code == .evenVoters && startsNode || code == .memberDown && replacesNode {
            return advising(
                "\(step) List all hosts that the cluster should have.", command: "\(update) HOSTS")
        }
        guard startsNode else { return self }
        // The node's options name its peers already.
        return advising(step.replacing(" with --join", with: ""), command: nil)
    }

    private func advising(_ step: String, command: String?) -> NodeWarning {
        let warning = NodeWarning(code, member, fact, step, command: command)
        return mustLast ? warning.onceLasting : warning
    }
}
