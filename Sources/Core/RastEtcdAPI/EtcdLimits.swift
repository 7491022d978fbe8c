// The limits of requests to etcd's API.
internal import RastAPI
internal import RastKeyValue

public struct EtcdLimits: Sendable {
    public let valueBytesMax: Int
    /// The maximum bytes of all keys and values in a request.
    let contentBytesMax: Int
    /// The maximum number of comparisons in a transaction, and of operations in each of its branches.
    let operationsMax: Int

    /// The defaults of etcd.
    private static let requestBytesMax = 3 << 19
    /// A query's response is sent in parts, which take little memory. Its records count more than they take
    /// in protobuf, so a message of gRPC stays below the 2 GiB that Go accepts.
    public static let queryAnswerBytesMax = Int(Int32.max)
    /// More than any store has: a range in many messages needs no limit.
    public static let streamBytesMax = 1 << 48
    public static let defaultOperationsMax = 128
    static let leaseSecondsMin: Int64 = 2
    /// The log's JSON has 64 levels, and each transaction takes three.
    static let nestingMax = 16
    /// The maximum number of keepalives, or of requests about watches, in one body.
    public static let messagesMax = 1_000
    /// Tokens of JSON, or fields of protobuf. It bounds the time to parse a body. The largest transaction,
    /// with every field, has about 80,000.
    static let tokensMax = 100_000

    /// etcd's clients get their usual limit, unless the node's `valueBytesMax` is below its default.
    public init(valueBytesMax: Int, operationsMax: Int = defaultOperationsMax) {
        self.operationsMax = operationsMax
        contentBytesMax = max(Self.requestBytesMax, valueBytesMax + Command.keyBytesMax)
        let isLowered = valueBytesMax < RequestLimits().valueBytesMax
        self.valueBytesMax = isLowered ? valueBytesMax : max(valueBytesMax, Self.requestBytesMax)
    }

    /// The maximum number of comparisons and operations in a transaction and all its nested ones.
    var itemsMax: Int { max(Transaction.operationsMax, 3 * operationsMax) }

    func check(keyBytes: Int, valueBytes: Int) throws(EtcdError) {
        guard keyBytes > 0 else { throw .missingKey }
        guard keyBytes <= Command.keyBytesMax else {
            throw EtcdError(
                .invalidArgument, "the key is too long: the limit is \(Command.keyBytesMax) bytes")
        }
        guard valueBytes <= valueBytesMax else { throw .tooLarge }
    }
}
