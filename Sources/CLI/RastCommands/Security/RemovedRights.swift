// The rights that an update has taken from a token, and the command that gives them back.
internal import RastClientCore
internal import RastKeyValue

struct RemovedRights {
    private let name: String
    /// Each with only the rights that were lost.
    private let grants: [Grant]
    private let lostAdmin: Bool
    private let lostBackup: Bool

    init(from old: AccessToken, to new: AccessToken) {
        name = old.name
        lostAdmin = old.isAdmin && !new.isAdmin
        lostBackup = old.mayBackUp && !new.mayBackUp
        grants = old.grants.compactMap { grant in
            let kept = new.grants.filter(grant.hasKeys)
            var lost = grant
            lost.mayRead = grant.mayRead && !kept.contains(where: \.mayRead)
            lost.mayWrite = grant.mayWrite && !kept.contains(where: \.mayWrite)
            return lost.mayRead || lost.mayWrite ? lost : nil
        }
    }

    /// `target`: the options that select the token's cluster or file.
    func report(target: [String]) {
        let rights = (lostAdmin ? ["admin"] : []) + (lostBackup ? ["backup"] : []) + grants.map(\.text)
        if rights.isEmpty { return }
        printError("removed: \(rights.map { printable(Array($0.utf8)) }.joined(separator: " "))")
        var options = (lostAdmin ? ["--admin"] : []) + (lostBackup ? ["--backup"] : [])
        var rest = grants
        for lock in grants.compactMap(\.lockName) {
            let pair = GrantOptions.grants(forLock: lock)
            guard pair.allSatisfy(rest.contains) else { continue }
            rest.removeAll(where: pair.contains)
            options += Self.option("--add-lock", lock)
        }
        options += rest.flatMap { Self.option("--add-grant", $0.text) }
        let consent = GrantConsent(for: rest)
        options += (consent.isForPartial ? ["--yes"] : []) + (consent.isForAll ? ["--all"] : [])
        let words = name.hasPrefix("-") ? options + target + ["--", name] : [name] + options + target
        let command = (["rast", "token", "update"] + words).map(shellQuoted)
        printError("to restore this: \(command.joined(separator: " "))")
    }

    /// The parser would read a separate value that begins with a dash as an option.
    private static func option(_ name: String, _ value: String) -> [String] {
        value.hasPrefix("-") ? ["\(name)=\(value)"] : [name, value]
    }
}

extension Grant {
    /// Such as `app/:rw`, or `=lock/a:rw` for a single key.
    var text: String {
        let rights = (mayRead ? "r" : "") + (mayWrite ? "w" : "")
        return "\(isExact ? "=" : "")\(String(decoding: prefix, as: UTF8.self)):\(rights)"
    }

    fileprivate var lockName: String? {
        let folder = Array("lock/".utf8)
        guard prefix.starts(with: folder), prefix.count > folder.count else { return nil }
        return String(decoding: prefix.dropFirst(folder.count), as: UTF8.self)
    }
}
