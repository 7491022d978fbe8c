// A root shell on a host, through the system's ssh and sudo.
internal import Glibc
internal import RastApplyPlan
internal import RastClientCore
internal import RastProgramSupport
internal import RastSystem

/// One ssh connection serves a whole run, so ssh and sudo each authenticate once.
///
/// The remote end is a small loop in a private temporary directory. It reads a line `SIZE NAME`, stores that
/// many bytes under the name, and executes the file if it is called `script`. Then it prints the output, a
/// marker and the exit status. Secrets thus travel on standard input, never in arguments.
///
/// A script only starts once it has arrived completely, and writes its output to a file. If the connection
/// breaks, the script therefore still runs to its end. A lock makes the scripts of the next run wait for it.
/// What it prints on standard error only counts if it fails, and stays in memory, as the disk may be full.
final class RemoteShell {
    let host: String
    private let ssh: SSHProcess
    private let loginSeconds: UInt64
    private var replies = ShellReplies(marker: RemoteShell.marker)

    /// It is random, so that no file on a host contains it.
    private static let marker = "@rast-\(randomDigits(bytes: 8))@"
    /// The marker as a shell word that does not contain it, because sudo quotes a command that it denies.
    private static let splitMarker = "@\"\"\(marker.dropFirst())"
    /// A host that takes longer to log in, or to report its state, counts as down.
    static let responseSeconds: UInt64 = 30
    /// The limit for an upload or an installation.
    static let changeSeconds: UInt64 = 600
    /// The lines are joined, because some login shells reject a line break within quotes.
    private static let loop = """
        umask 077; PATH=$PATH:/usr/local/bin:/usr/sbin:/sbin; export LC_ALL=C;
        work=$(mktemp -d /var/lib/rast-apply.XXXXXX) && cd $work || exit;
        trap "rm -rf $work" EXIT; trap exit HUP INT PIPE TERM; exec 2>/dev/null;
        echo \(splitMarker)0@;
        while read -r size name; do
        error=$(head -c $size 2>&1 >$name) && [ $(wc -c <$name) = $size ] || { echo $error; exit; };
        status=0;
        if [ $name = script ]; then
        errors=$(flock -o /run/rast-apply.lock sh -e script 2>&1 </dev/null >output); status=$?;
        [ $status = 0 ] || [ -z "$errors" ] || echo "$errors"; cat output;
        fi;
        echo \(splitMarker)$status@;
        done
        """.replacing("\n", with: " ")
    private static let login = """
        echo \(splitMarker)login@; exec 2>&1; \
        [ $(id -u) = 0 ] && exec sh -c "$0"; exec sudo -S -p \(marker)password@ sh -c "$0"
        """
    /// Disables the settings that are meant for interactive logins, as scp does.
    private static let sessionOptions = [
        "-T", "-oRemoteCommand=none", "-oClearAllForwardings=yes", "-oPermitLocalCommand=no",
    ]

    /// Logs in. ``becomeRoot(password:)`` must follow.
    ///
    /// Time limits on ssh's command line would override the operator's configuration. And ConnectTimeout
    /// also runs while a jump host asks for a password, so the limit for the login is kept here instead.
    init(host: String) throws(StartFailure) {
        let settings = try Self.settings(for: host)
        let keepAlive = settings["serveraliveinterval"] ?? 0 == 0 ? ["-o", "ServerAliveInterval=10"] : []
        let command = "sh -c \(scriptQuoted(Self.login)) \(scriptQuoted(Self.loop))"
        self.host = host
        loginSeconds = Self.responseSeconds + UInt64(settings["connecttimeout"] ?? 0)
        ssh = try SSHProcess(Self.sessionOptions + keepAlive + [host, command])
        var wait = SSHProcess.Wait(for: "the ssh login on \(host)", limitSeconds: loginSeconds)
        wait.mayPrompt = true
        wait.messageLabel = host
        _ = try reply(&wait)
    }

    var hasStalled: Bool { ssh.hasStalled }

    /// `password` is the last sudo password that the user has typed. It is tried before asking again.
    func becomeRoot(password: inout [UInt8]?) throws(StartFailure) {
        var saved = password
        var wait = SSHProcess.Wait(for: "a root shell on \(host)", limitSeconds: loginSeconds)
        while try reply(&wait).status == "password" {
            let attempt = if let known = saved.take() { known } else { try askForPassword() }
            password = attempt
            try ssh.send(attempt + "\n".utf8, &wait)
        }
    }

    /// Stores a file in the working directory of the scripts. The name must need no quotes.
    func upload(_ bytes: [UInt8], as name: String) throws(StartFailure) {
        _ = try transfer(bytes, as: name, to: "receive a file", within: Self.changeSeconds)
    }

    /// Runs a script as root until a command fails, and returns its output.
    ///
    /// `purpose` completes "Waiting for HOST to …".
    @discardableResult
    func run(
        _ script: String, to purpose: String = "report its state", within seconds: UInt64 = responseSeconds
    ) throws(StartFailure) -> [UInt8] {
        try transfer(Array(script.utf8), as: "script", to: purpose, within: seconds)
    }

    /// The lines that a script prints, without control characters.
    func text(_ script: String, to purpose: String = "report its state") throws(StartFailure) -> String {
        Self.text(try run(script, to: purpose))
    }

    /// The words that a script prints.
    func words(_ script: String) throws(StartFailure) -> [String] {
        try text(script).split(whereSeparator: \.isWhitespace).map(String.init)
    }

    /// The numbers in the operator's ssh configuration for a host. `Match exec` may run any command for it.
    private static func settings(for host: String) throws(StartFailure) -> [String: UInt32] {
        let query = try SSHProcess(["-G", host])
        var wait = SSHProcess.Wait(for: "`ssh -G \(host)`", limitSeconds: responseSeconds)
        wait.mayPrompt = true
        var output: [UInt8] = []
        while let bytes = try query.receive(&wait) { output += bytes }
        var settings: [String: UInt32] = [:]
        for line in text(output).split(separator: "\n") {
            let words = line.split(separator: " ")
            if words.count == 2 { settings[String(words[0])] = UInt32(words[1]) }
        }
        return settings
    }

    private func askForPassword() throws(StartFailure) -> [UInt8] {
        let terminal = open("/dev/tty", O_RDWR | O_CLOEXEC)
        guard terminal >= 0 else {
            throw StartFailure("sudo requires a password. Use a terminal, or allow sudo without a password.")
        }
        close(terminal)
        let typed = getpass("sudo password on \(host): ").map { bytes(ofCString: $0) } ?? []
        // getpass(3) reads Ctrl-C as an ordinary character.
        if typed.contains(0x03) { raise(SIGINT) }
        guard !typed.isEmpty else { throw StartFailure("sudo requires a password.") }
        return typed
    }

    private func transfer(
        _ bytes: [UInt8], as name: String, to purpose: String, within seconds: UInt64
    ) throws(StartFailure) -> [UInt8] {
        var wait = SSHProcess.Wait(for: "\(host) to \(purpose)", limitSeconds: seconds)
        try ssh.send(Array("\(bytes.count) \(name)\n".utf8), &wait)
        try ssh.send(bytes, &wait)
        let (output, status) = try reply(&wait)
        guard status == "0" else {
            throw StartFailure(output.isEmpty ? "A command exited with status \(status)." : Self.text(output))
        }
        return output
    }

    private func reply(
        _ wait: inout SSHProcess.Wait
    ) throws(StartFailure) -> (output: [UInt8], status: String) {
        while true {
            if let reply = replies.next() { return reply }
            guard let bytes = try ssh.receive(&wait) else {
                let reason = Self.text(replies.rest + "\n".utf8 + ssh.errors)
                throw StartFailure(reason.isEmpty ? "ssh closed the connection." : reason)
            }
            replies.append(bytes[...])
        }
    }

    /// A host's output must not control the operator's terminal.
    private static func text(_ output: [UInt8]) -> String {
        output.split(whereSeparator: "\r\n".utf8.contains).map { printable(Array($0)) }.joined(
            separator: "\n")
    }
}
