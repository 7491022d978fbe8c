// The text of `rast status`: a summary with the health first, a row for each member, and notes.
internal import Glibc
internal import RastBlockingClient
internal import RastClientCore
internal import RastJSON

/// The status of a cluster as lines of text.
struct StatusTable {
    private typealias Cell = StatusGrid.Cell
    private let view: ClusterView
    /// Without the endpoints that no member names.
    private let members: [ClusterView.MemberRow]
    private let isColoured: Bool
    /// The options that select the cluster, for suggested commands.
    private let options: [String]

    init(_ view: ClusterView, options: [String], isColoured: Bool) {
        self.options = options
        self.view = view
        members = view.rows.filter { $0.id != nil }
        self.isColoured = isColoured
    }

    /// Whether standard output is a terminal with colours, and NO_COLOR is not set (no-color.org).
    static var mayColour: Bool {
        let terminal = environmentValue("TERM") ?? "dumb"
        return isatty(1) == 1 && terminal != "dumb" && environmentValue("NO_COLOR") == nil
    }

    /// The usual width of a terminal.
    private static let widthUsual = 80

    /// The lines of the text, with a paragraph for each cluster.
    ///
    /// - Parameter width: the width of the terminal. Without one (nil), programs may read the text: each row
    ///   is complete, and only the space between columns depends on the usual width.
    /// - Returns: the lines. Only suggested commands are wider than `width`.
    func lines(width: Int?) -> [String] {
        let others = view.others.flatMap {
            [""] + StatusTable($0, options: [], isColoured: isColoured).paragraph(width: width)
        }
        let advice = mixedClusters.flatMap { Self.wrap($0, width: width ?? .max) }
        return paragraph(width: width) + (others.isEmpty ? [] : others + [""]) + advice
    }

    private func paragraph(width: Int?) -> [String] {
        var grid = StatusGrid(members.map { row in { cell($0, of: row) } })
        if let width { grid.fit(width) }
        let separator = grid.width(separator: 2) <= width ?? Self.widthUsual ? 2 : 1
        let table =
            members.isEmpty
            ? [] : grid.lines(separator: separator, width: width ?? .max, isColoured: isColoured)
        func cut(_ text: String) -> String { width.map { String(text.prefix($0)) } ?? text }
        // A command in pieces could run without its last options.
        let advice = ([cluster] + store + priorities + warnings).flatMap {
            $0.hasPrefix("  ") ? [$0] : Self.wrap($0, width: width ?? .max)
        }
        return [cut(summary)] + table + view.rows.compactMap(note).map(cut) + advice
    }

    /// Breaks a text at spaces where possible, because advice is useless without its end.
    private static func wrap(_ text: String, width: Int) -> [String] {
        var lines: [String] = []
        var rest = text[...]
        while rest.count > width {
            let space = rest.prefix(width + 1).drop { $0 == " " }.lastIndex(of: " ")
            let end = space ?? rest.index(rest.startIndex, offsetBy: width)
            lines.append(String(rest[..<end]))
            rest = rest[end...].drop { $0 == " " }
        }
        return lines + [String(rest)]
    }

    // Text around the table -------------------------------------------------------------------------------

    /// The status with the latest figures.
    private var latest: NodeStatus? {
        view.leader ?? view.rows.compactMap(\.status).max { $0.term < $1.term }
    }

    private var summary: String {
        guard let latest else { return "No member answers." }
        let members = members.filter { $0.status?.role != "removed" }
        let reports = members.compactMap { $0.member?.isHealthy }
        let health =
            reports.isEmpty
            ? "\(members.count { $0.status != nil }) of \(members.count) answer"
            : "\(reports.count { $0 }) of \(members.count) healthy"
        let full = members.count { $0.member?.isFull == true }
        let leader =
            (full > 0 ? "\(full) with a full disk, " : "")
            + (view.leaderID.map { "led by node \($0)" } ?? "NO LEADER")
        let count = view.warnings.count
        let warned = count == 0 ? "" : count == 1 ? ", 1 warning" : ", \(count) warnings"
        return "\(health), \(leader), term \(latest.term), revision \(latest.revision), "
            + keyCount(latest.keys) + warned
    }

    private var cluster: String {
        guard let id = latest?.clusterID else { return latest == nil ? "Cluster unknown" : "No cluster yet" }
        // Each node has its own option, so the names differ while it is changed.
        let names = Set(view.rows.compactMap(\.status?.clusterName)).sorted().map { "\"\($0)\"" }
        let label = names.isEmpty ? id : "\(names.joined(separator: " or ")), id \(id)"
        return clean("Cluster \(label)" + (view.format.map { ", \($0)" } ?? ""))
    }

    private var store: [String] {
        guard let latest, let (bytes, bytesMax) = latest.storeMemory else { return [] }
        var parts = ["Store \(readable(bytes: bytes)) of \(readable(bytes: bytesMax))"]
        if latest.leases > 0 { parts.append(latest.leases == 1 ? "1 lease" : "\(latest.leases) leases") }
        if let (bytes, bytesMax) = latest.idempotencyMemory, bytes > 0 {
            parts.append("idempotency keys \(readable(bytes: bytes)) of \(readable(bytes: bytesMax))")
        }
        return [parts.joined(separator: ", ")]
    }

    private var priorities: [String] {
        let reports = members.compactMap(\.member)
        guard reports.contains(where: { $0.leaderPriority != 1 }) else { return [] }
        return [
            "Leader priority "
                + reports.map { "\($0.leaderPriority) on node \($0.id)" }.joined(separator: ", ")
        ]
    }

    /// Only the operator knows which cluster has the right data.
    private var mixedClusters: [String] {
        guard !view.others.isEmpty || view.rows.contains(where: { $0.status?.condition == "other_cluster" })
        else { return [] }
        return [
            """
            Warning: The nodes hold data of different clusters. Check the endpoints, --peers and --join \
            first. If all nodes should form one cluster, keep those with the right data. Stop the other \
            nodes, move their data directories away, and start them again with --peers or --join.
            """
        ]
    }

    private var warnings: [String] {
        view.warnings.flatMap { warning in
            ["Warning: \(clean(warning.message))" + (warning.code.isEmpty ? "" : " [\(clean(warning.code))]")]
                + (warning.command.map { ["  \(clean(aimed($0)))"] } ?? [])
        }
    }

    /// Adds the options of this command to one that acts on a cluster.
    private func aimed(_ command: String) -> String {
        let names = ["members", "status", "token", "transfer-leader", "usage"]
        guard names.contains(where: { command.hasPrefix("rast \($0)") }) else { return command }
        return ([command] + options.map(shellQuoted)).joined(separator: " ")
    }

    /// Why a member, or an endpoint that no member names, has not responded to this client or to a peer.
    private func note(_ row: ClusterView.MemberRow) -> String? {
        if let id = row.status?.id {
            let isCutOff = view.warnings.contains {
                $0.member == id && ["member_down", "member_not_started"].contains($0.code)
            }
            return isCutOff ? "Node \(id) is running, but a peer cannot reach it: check the network." : nil
        }
        let node = row.id.map { "Node \($0)" } ?? clean(row.url)
        let reason = clean(row.errorText ?? "unknown")
        if row.endpoint == nil { return "\(node) was not asked: \(reason)" }
        // The leader may reach it all the same.
        let origin = row.member?.isHealthy == true ? " from here" : ""
        return "\(node) is unreachable\(origin): \(reason)"
    }

    // Cells -----------------------------------------------------------------------------------------------

    private func cell(_ column: StatusGrid.Column, of row: ClusterView.MemberRow) -> StatusGrid.Cell {
        switch column {
        case .id: Cell(text: row.id.map(String.init) ?? "?")
        case .health: health(row)
        case .role: role(row)
        case .condition: condition(row)
        case .url: Cell(text: clean(row.url))
        case .term: number(row.status?.term)
        case .commit: number(row.status?.commitIndex)
        case .applied: number(row.status?.appliedIndex)
        case .lag: lag(row)
        // The last round trip of a member that does not respond to the leader is out of date.
        case .roundTrip: milliseconds(row.member?.isHealthy == false ? nil : row.member?.roundTrip)
        case .syncTime:
            milliseconds(row.status?.members.first { $0.id == row.id }?.syncTime ?? row.member?.syncTime)
        }
    }

    /// The leader's report.
    private func health(_ row: ClusterView.MemberRow) -> Cell {
        guard let isHealthy = row.member?.isHealthy else { return Cell(text: "-") }
        return Cell(text: isHealthy ? "yes" : "no", colour: isHealthy ? .green : .red)
    }

    private func role(_ row: ClusterView.MemberRow) -> Cell {
        let isLeader = row.id != nil && row.id == view.leaderID
        // The leader knows first that a member is a learner.
        if row.member?.isVoter == false || row.status?.role == "learner" {
            return Cell(text: "learner", colour: .yellow)
        }
        if let status = row.status {
            return Cell(text: clean(status.role), colour: isLeader ? .green : .none)
        }
        if isLeader { return Cell(text: "leader", colour: .green) }
        return Cell(text: row.member?.isHealthy == true ? "follower" : "-")
    }

    /// The node's own condition, and a full disk if only the leader reports it. Several can apply.
    private func condition(_ row: ClusterView.MemberRow) -> Cell {
        var words = [row.status?.condition].compactMap { $0 }.filter { $0 != "whole" }
        if row.status?.isStoreFull == true { words.append("store_full") }
        if row.member?.isFull == true, !words.contains("disk_full") { words.append("disk_full") }
        guard words.isEmpty else { return Cell(text: clean(words.joined(separator: ",")), colour: .red) }
        return Cell(text: row.status?.condition == nil ? "-" : "ok")
    }

    /// The number of entries that the member lacks. A new leader does not know it before the member answers.
    private func lag(_ row: ClusterView.MemberRow) -> Cell {
        let lag = row.id == view.leaderID ? nil : row.member?.lag
        return number(lag, colour: (lag ?? 0) > 0 ? .yellow : .none)
    }

    /// With one decimal below 10.
    private func milliseconds(_ digits: String?) -> Cell {
        guard let digits else { return Cell(text: "-") }
        guard let time = Double(digits), time >= 0, time < 1e9 else { return Cell(text: clean(digits)) }
        let tenths = Int((time * 10).rounded())
        return Cell(text: tenths < 100 ? "\(tenths / 10).\(tenths % 10)" : "\(Int(time.rounded()))")
    }

    private func number(_ number: UInt64?, colour: StatusGrid.Colour = .none) -> Cell {
        Cell(text: number.map(String.init) ?? "-", colour: colour)
    }

    /// Escapes control characters in text from a node.
    private func clean(_ text: String) -> String { printable(Array(text.utf8)) }
}
