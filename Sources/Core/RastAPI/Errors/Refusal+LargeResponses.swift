// Refusals of writes whose large response could not be kept for a retry (http-api.md §6).
internal import RastJSON

extension Refusal {
    /// `400`: the response alone exceeds the memory for large responses.
    static func tooLargeToKeep(bytes: Int, bytesMax: Int) -> Refusal {
        Refusal(
            400, .answerTooLarge,
            """
            The response would have \(readable(bytes: bytes)), but the cluster can keep only \
            \(readable(bytes: bytesMax)) for a retry. Nothing was changed. Ask for fewer keys at a time, or \
            raise the nodes' memory and --max-store-bytes.
            """)
    }

    /// `429`: recent responses have taken that memory.
    static let largeRepliesFull = Refusal(
        429, .idempotencyFull,
        """
        The large responses of the last minute have used up the memory that keeps them for retries. Nothing \
        was changed. Try again later, or ask for fewer keys at a time.
        """, retryAfterSeconds: 1)
}
