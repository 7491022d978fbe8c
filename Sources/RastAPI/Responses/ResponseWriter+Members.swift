// Writes responses to changes of the members, and the parts of /status about them (http-api.md §7, §8).
internal import RastJSON

/// The response to a request that changes the members.
public enum MemberChangeResponse: Sendable {
    /// `201` if the member is new, otherwise `200`.
    case member(Status.Member, isNew: Bool)
    /// `202` while a replacement catches up, otherwise `200`.
    case members([Status.Member], isPending: Bool)
    /// With the members that block the change, and the safe alternative.
    case refused(Refusal, blockers: [UInt64], command: String?)
}

extension Status {
    /// The format of the cluster.
    public struct FormatStatus: Sendable, Equatable {
        public struct BlockingMember: Sendable, Equatable {
            let id: UInt64
            let reason: String

            public init(id: UInt64, reason: String) {
                self.id = id
                self.reason = reason
            }
        }

        let active: UInt64
        /// The newest one that this node reads.
        let supported: UInt64
        let heldBackBy: [BlockingMember]

        public init(active: UInt64, supported: UInt64, heldBackBy: [BlockingMember]) {
            self.active = active
            self.supported = supported
            self.heldBackBy = heldBackBy
        }
    }

    /// A condition that an operator should correct.
    public struct StatusWarning: Sendable, Equatable {
        let code: String
        let member: UInt64?
        let message: String
        let command: String?

        public init(code: String, member: UInt64?, message: String, command: String?) {
            self.code = code
            self.member = member
            self.message = message
            self.command = command
        }
    }
}

extension ResponseWriter {
    public func append(_ response: MemberChangeResponse, to out: inout [UInt8]) {
        var body: [UInt8] = []
        switch response {
        case .refused(let refusal, let blockers, let command):
            if !blockers.isEmpty {
                body.append(literal: ",\"blockers\":")
                body.append(ids: blockers)
            }
            body.append(command: command)
            return append(refusal, members: body.span, to: &out)
        case .member(let member, let isNew):
            body.append(member: member)
            begin(isNew ? Self.createdObject : Self.object, to: &out)
            if isNew { field("Location: /cluster/members/", member.id, to: &out) }
        case .members(let members, let isPending):
            body.append(literal: "{")
            body.append(members: members)
            body.append(literal: "}")
            begin(isPending ? Self.acceptedObject : Self.object, to: &out)
        }
        body.append(literal: "\n")
        end(body.span, to: &out)
    }

    private static let createdObject: StaticString =
        "HTTP/1.1 201 Created\r\nCache-Control: no-store\r\nContent-Type: application/json\r\n"
    private static let acceptedObject: StaticString =
        "HTTP/1.1 202 Accepted\r\nCache-Control: no-store\r\nContent-Type: application/json\r\n"
}

extension [UInt8] {
    mutating func append(format: Status.FormatStatus) {
        append(member: ",\"format\":{\"active\":", format.active)
        append(member: ",\"supported\":", format.supported)
        append(literal: ",\"heldBackBy\":[")
        for (index, holder) in format.heldBackBy.enumerated() {
            append(member: index == 0 ? "{\"id\":" : ",{\"id\":", holder.id)
            append(literal: ",\"reason\":")
            append(jsonText: holder.reason)
            append(literal: "}")
        }
        append(literal: "]}")
    }

    mutating func append(warnings: [Status.StatusWarning]) {
        append(literal: ",\"warnings\":[")
        for (index, warning) in warnings.enumerated() {
            append(literal: index == 0 ? "{\"code\":" : ",{\"code\":")
            append(jsonText: warning.code)
            append(member: ",\"member\":", warning.member)
            append(literal: ",\"message\":")
            append(jsonText: warning.message)
            append(command: warning.command)
            append(literal: "}")
        }
        append(literal: "]")
    }

    fileprivate mutating func append(command: String?) {
        guard let command else { return }
        append(literal: ",\"command\":")
        append(jsonText: command)
    }
}
