// Tries the connections of a `NetworkCheck`, from this machine or from a host.
internal import Glibc
internal import RastApplyPlan
internal import RastProgramSupport
internal import RastSystem

/// TCP repeats a lost connection request after 1 s and 3 s.
private let connectSeconds: Int32 = 5

extension PortProbe.Failure {
    /// Connects from this machine; nil if that works. The resolver's own timeouts limit the lookup.
    init?(connectingTo address: HostPort) {
        var failure = Self.unknownName
        for candidate in Resolver.lookUp(address) {
            do throws(SystemError) {
                let socket = try Descriptor.dial(candidate, from: nil)
                var request = pollfd(fd: socket.raw, events: Int16(POLLOUT), revents: 0)
                if poll(&request, 1, connectSeconds * 1_000) == 0 {
                    throw SystemError("connect", code: ETIMEDOUT)
                }
                if let error = socket.connectFailure() { throw error }
                return nil
            } catch {
                // The node may come to listen at just one of the addresses.
                if failure != .refused {
                    failure = error.code == ECONNREFUSED ? .refused : .blocked(error.reason)
                }
            }
        }
        self = failure
    }
}

extension ManagedHost {
    /// Connects to all addresses in parallel. rast may not be installed yet, so this uses bash, and finds no
    /// blocked port on a host without it.
    func connectionFailures(to addresses: [HostPort]) throws(StartFailure) -> [PortProbe.Failure?] {
        let function = """
            attempt() {
                timeout 15 getent ahosts "$1" >/dev/null || [ $? = 127 ] || { echo name; return; }
                error=$(timeout \(connectSeconds) bash -c ': </dev/tcp/$0/$1' "$1" "$2" 2>&1) ||
                    case $?:$error in
                        124:*) echo Connection timed out ;;
                        *'connect: '*) echo "${error##*: }" ;;
                    esac
            }
            """
        let attempts = addresses.enumerated().map { index, address in
            "echo \(index) $(attempt \(scriptQuoted(address.host)) \(address.port)) &"
        }
        let script = ([function] + attempts + ["wait"]).joined(separator: "\n")
        let lines = try shell.text(script, to: "connect to the other hosts").split(separator: "\n")
        return addresses.indices.map { index in
            guard let line = lines.first(where: { $0.hasPrefix("\(index) ") }) else { return nil }
            switch line.trimmingPrefix("\(index) ") {
            case "name": return .unknownName
            case "Connection refused": return .refused
            case let reason: return .blocked(String(reason))
            }
        }
    }
}
