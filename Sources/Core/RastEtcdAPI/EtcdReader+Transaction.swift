// Translates etcd's transactions into those of the store, and checks their form.
internal import RastAPI
internal import RastKeyValue

extension EtcdReader {
    mutating func transaction(_ body: Span<UInt8>, depth: Int = 0) throws(EtcdError) -> Transaction {
        guard depth <= EtcdLimits.nestingMax else { throw .tooManyOperations }
        var transaction = Transaction()
        try message(body) { reader throws(EtcdError) in
            if reader.isField(1, "compare", in: body) {
                try reader.elements(&transaction.comparisons, body) { reader throws(EtcdError) in
                    try reader.comparison(body)
                }
            } else if reader.isField(2, "success", in: body) {
                try reader.operations(&transaction.then, body, depth)
            } else if reader.isField(3, "failure", in: body) {
                try reader.operations(&transaction.otherwise, body, depth)
            } else {
                return false
            }
            return true
        }
        guard depth == 0 else { return transaction }
        try transaction.check(operationsMax: limits.operationsMax)
        if transaction.hasConflict {
            throw EtcdError(.invalidArgument, "etcdserver: duplicate key given in txn request")
        }
        return transaction
    }

    private mutating func countOperation() throws(EtcdError) {
        operationCount += 1
        guard operationCount <= limits.itemsMax else { throw .tooManyOperations }
    }

    private mutating func operations(
        _ steps: inout [Transaction.Step], _ body: Span<UInt8>, _ depth: Int
    ) throws(EtcdError) {
        try elements(&steps, body) { reader throws(EtcdError) in try reader.operation(body, depth) }
    }

    private mutating func operation(_ body: Span<UInt8>, _ depth: Int) throws(EtcdError) -> Transaction.Step {
        try countOperation()
        var step: Transaction.Step?
        try message(body) { reader throws(EtcdError) in
            let isSecond = step != nil
            if reader.isField(2, "request_put", "requestPut", in: body) {
                step = try reader.put(body).step(in: body)
            } else if reader.isField(1, "request_range", "requestRange", in: body) {
                let range = try reader.range(body)
                if !range.isSerializable { reader.needsLinearizableRead = true }
                step = range.step(in: body)
            } else if reader.isField(3, "request_delete_range", "requestDeleteRange", in: body) {
                step = try reader.deleteRange(body)
            } else if reader.isField(4, "request_txn", "requestTxn", in: body) {
                reader.needsLinearizableRead = true
                step = .nested(try reader.transaction(body, depth: depth + 1))
            } else {
                return false
            }
            if isSecond { throw reader.invalid("an operation must have exactly one request") }
            return true
        }
        guard let step else { throw .keyNotFound }
        return step
    }

    private static let relations: [(StaticString, Comparison.Relation)] = [
        ("EQUAL", .eq), ("GREATER", .gt), ("LESS", .lt), ("NOT_EQUAL", .ne),
    ]
    private static let targets: [(StaticString, Comparison.Property?)] = [
        ("VERSION", .version), ("CREATE", .createdRevision), ("MOD", .revision), ("VALUE", nil),
        ("LEASE", .lease),
    ]

    private mutating func comparison(_ body: Span<UInt8>) throws(EtcdError) -> Comparison {
        try countOperation()
        var keys = EtcdKeys()
        var relation = Comparison.Relation.eq
        var target: Comparison.Property? = .version
        var value: [UInt8] = []
        var (version, created, modified, lease): (Int64, Int64, Int64, Int64) = (0, 0, 0, 0)
        try message(body) { reader throws(EtcdError) in
            if reader.isField(1, "result", in: body) {
                relation = try reader.choice(Self.relations, body)
            } else if reader.isField(2, "target", in: body) {
                target = try reader.choice(Self.targets, body)
            } else if reader.isField(7, "value", in: body) {
                value = try reader.bytes(body)
            } else if reader.isField(4, "version", in: body) {
                version = try reader.integer(body)
            } else if reader.isField(5, "create_revision", "createRevision", in: body) {
                created = try reader.integer(body)
            } else if reader.isField(6, "mod_revision", "modRevision", in: body) {
                modified = try reader.integer(body)
            } else if reader.isField(8, "lease", in: body) {
                lease = try reader.integer(body)
            } else {
                return try keys.read(&reader, numbers: (3, 64), body)
            }
            return true
        }
        guard !keys.key.isEmpty else { throw .missingKey }
        let subject: Comparison.Subject =
            switch target {
            case nil: .value([.init(relation, value)])
            case .lease: .number(.lease, [.init(relation, UInt64(bitPattern: lease))])
            case .version: .number(.version, relation, version)
            case .createdRevision: .number(.createdRevision, relation, created)
            case .revision: .number(.revision, relation, modified)
            }
        return keys.isTextKey && target != .lease
            ? Comparison(key: keys.key, subject) : Comparison(range: keys.range, subject)
    }
}

extension Comparison.Subject {
    /// No key has a negative number, so such a comparison holds always or never.
    static func number(
        _ property: Comparison.Property, _ relation: Comparison.Relation, _ operand: Int64
    ) -> Self {
        guard operand >= 0 else {
            return .number(property, [.init(relation == .gt || relation == .ne ? .ge : .lt, 0)])
        }
        return .number(property, [.init(relation, Revision(clamping: operand).rawValue)])
    }
}

extension Transaction {
    /// Checks both branches. A nested transaction may have as many operations as its parent leaves.
    fileprivate func check(operationsMax: Int) throws(EtcdError) {
        let count = max(comparisons.count, then.count, otherwise.count)
        guard count <= operationsMax else { throw .tooManyOperations }
        for case .nested(let nested) in then { try nested.check(operationsMax: operationsMax - count) }
        for case .nested(let nested) in otherwise { try nested.check(operationsMax: operationsMax - count) }
    }
}
