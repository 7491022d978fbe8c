// The list of mutants: deliberate bugs in the product, for mutation tests of the simulator.

/// A deliberate bug in the product. The simulator must detect each one.
///
/// `scripts/check-mutants` adds this file to a copy of the sources, and applies the patches in
/// `Tests/Mutants` there. The product contains neither.
public enum Mutant: String, CaseIterable, Sendable {
    // Elections.

    /// A node votes for each candidate of a term, not only for the first.
    case voteTwice
    /// A node sends its vote, and messages of a new term, before they are durable.
    case voteWithoutPersisting
    /// A node votes for a candidate whose log is behind its own (§5.4.1).
    case voteForShorterLog
    /// A candidate counts a repeated vote as another one.
    case countVotesTwice
    /// Half of an even number of voters is a majority.
    case halfIsMajority
    /// A corrupted node votes and campaigns (rule 12).
    case corruptedNodeVotes
    /// A corrupted node is healthy again after the first append that it takes (rule 12).
    case healthyTooEarly
    /// A follower notices its election timeout only when something else wakes it (rule 17).
    case timeoutNoticedLate
    /// A follower waits for its election timeout although its leader has ended (rule 44).
    case endedLeaderAwaited
    /// All followers of an ended leader campaign at once (rule 44).
    case successorsNotOrdered
    /// A refused connection is evidence of the leader's end, although its own connections stay (rule 44).
    case refusalAloneEndsLeader
    /// The leader's connection counts as open until its appends are answered (rule 44).
    case unansweredAppendHidesEnd
    /// A connection that fails for any reason counts as refused (rule 44).
    case anyFailureEndsLeader
    /// A node starts an election without a pre-vote (thesis §9.6).
    case preVoteOff
    /// A leader that hears no majority keeps leading (thesis §6.2).
    case checkQuorumOff
    /// A node grants votes and pre-votes although it hears a leader (thesis §4.2.3).
    case stickinessOff
    /// All nodes have the same election timeout (§5.2).
    case timeoutsNotRandom
    /// A candidate does not become a follower of the leader of its term.
    case candidateIgnoresLeader

    // Replication and commitment.

    /// A leader commits entries that only its own disk has.
    case commitWithoutMajority
    /// A leader commits entries of older terms by counting replicas (§5.4.2).
    case commitOlderTerm
    /// A leader counts its own entries before they are durable (rule 14).
    case countOwnBeforeSync
    /// A follower acknowledges entries before they are durable (rule 14).
    case acknowledgeBeforeSync
    /// The late completion of an older write counts for the entries that replaced its own (rule 14).
    case lateCompletionCounts
    /// An append truncates the log although its entries match.
    case truncateWithoutConflict
    /// A heartbeat commits entries that no append of its term has verified (rule 16).
    case heartbeatCommitsUnverified
    /// An append commits entries after its last one.
    case appendCommitsUnverified
    /// A node accepts appends from leaders of older terms.
    case acceptAppendOfOlderTerm
    /// A leader keeps its knowledge of a peer's log after the peer has restarted (rule 2).
    case keepMatchAcrossIncarnations
    /// A leader ignores rejected appends, so the next index never moves back.
    case rejectionIgnored
    /// A leader ignores a peer whose incarnation is lower because its disk went back in time (rule 2).
    case rollbackIgnored

    // Reads.

    /// A leader answers reads without a heartbeat round (rule 15).
    case readWithoutRound
    /// A leader answers reads before it has committed an entry of its own term (rule 15).
    case readBeforeFirstEntry
    /// A read joins a heartbeat round that was sent before the read arrived (rule 15).
    case readJoinsOldRound
    /// A read joins those of an earlier iteration, whose read index is already requested (rule 15).
    case readJoinsSentGroup
    /// A leader accepts responses of a newer term as its own, and keeps serving reads.
    case staleLeaderServes
    /// A read is answered before its index is applied (rule 15).
    case readBeforeApplied
    /// A transaction that cannot write is answered from the local store, without a read index (rule 15).
    case transactionWithoutReadIndex

    // Replies, and applied entries.

    /// A client gets the reply of any entry that is applied at the index of its write.
    case answerWrongClient
    /// A write is reported as not applied when its entry is truncated from this node's log (rule 18).
    case truncationMeansNotApplied
    /// A write is reported as not applied when its deadline passes (rule 18).
    case timeoutMeansNotApplied
    /// A leader proposes each put twice.
    case proposeTwice
    /// A node applies each entry twice.
    case applyTwice
    /// Some entries have no effect on any node.
    case skipAtApply
    /// Some entries have no effect on nodes that do not lead.
    case divergeAtApply

    // The queue before the log (rule 50).

    /// Waiting writes begin in the order of their arrival.
    case writesInOrderOfArrival
    /// A large write waits until every busy sender has written as many bytes.
    case overtakingUnlimited
    /// No write waits before the log.
    case windowUnlimited
    /// The writes of an earlier leadership keep their part of the window.
    case windowOutlivesLeader
    /// Writes that change many keys all begin together (rule 50).
    case bulkWritesNotDelayed

    // Leases, cluster time, idempotency keys, transactions and lists.

    /// A new leader gives each lease only a quarter of its time (rule 22).
    case leaseExpiresEarly
    /// A lease expires at once if the previous one with its id ended in the same batch of applied entries.
    case nextLeaseEndsWithLast
    /// An expiry entry contains leases that another entry revokes, so it can end the next lease with the same
    /// id (rule 22).
    case expiryIgnoresRevocation
    /// A lease is granted under the id of an existing one that has no keys.
    case leaseGrantedTwice
    /// A leader's cluster time runs twice as fast as its clock (rule 21).
    case clusterTimeRunsFast
    /// A snapshot lacks the replies that are stored for idempotency keys.
    case snapshotLacksReplies
    /// All nodes forget idempotency keys at once.
    case idempotencyKeysIgnored
    /// A write is applied although its slot has a higher sequence.
    case delayedWriteApplied
    /// A write with the slot's sequence counts as a retry, whatever the rest of its key.
    case cloneTakenForRetry
    /// Each write in a slot stores a reply of its own.
    case replyStoredPerWrite
    /// The leader admits new slots although the idempotency table is full.
    case slotsExceedLimit
    /// A snapshot stores the reply of a slot like that of an ordinary key.
    case snapshotLacksSequences
    /// The second half of a transaction has no effect.
    case transactionHalfApplied
    /// The next page of a list can skip a key.
    case cursorSkipsKey

    // The first start, and nodes that lost their data.

    /// A node that lost its data votes as if it were new (rule 1).
    case votesAfterDataLoss
    /// A node that lost its data votes as soon as it is readmitted, before it has caught up (rule 1).
    case votesBeforeCatchingUp
    /// A readmitted node does not join the term of the entry that readmits it (rule 1).
    case readmittedInAnyTerm
    /// A readmitted node acknowledges entries before its restored voting status is durable (rule 1).
    case rejoinsBeforeSync
    /// A node refuses a leader that only `--peers` names, and not its log (thesis §4.1).
    case unknownLeaderRefused
    /// The first start does not wait for all named nodes (rule 1).
    case firstStartWithoutAllNodes
    /// A node reports the cluster's id before the id is durable (rule 1).
    case clusterIDBeforeSync
    /// A restart keeps the previous incarnation number (rule 2).
    case incarnationNotRaised

    // Formats and members.
    /// A leader activates its newest format without the reports of the other members (rule 29).
    case formatActivatedEarly
    /// A leader serves clients before it has activated a served format (rule 29).
    case oldFormatServed
    /// A leader never activates a served format for old data (rule 29).
    case openingNeverEnds
    /// Entries of a newer format are written to a directory that older versions accept (rule 29).
    case directoryNotMarked
    /// A leader admits a removed node because `--peers` names it (rule 30).
    case removedNodeReadmitted
    /// A change of the members is acknowledged before it is committed (rule 30).
    case changeAcknowledgedEarly

    // The disk.

    /// The checksum of an entry is not verified (rule 4).
    case ignoreEntryChecksum
    /// The checksum of a batch is not verified (rule 5).
    case ignoreBatchChecksum
    /// A restart forgets the vote of the current term.
    case loseVoteAtRecovery
    /// Recovery discards corrupted durable batches like an incomplete final write (rule 8).
    case corruptionTakenForTornTail
    /// Recovery treats a log without any files as an empty log.
    case lostLogTakenForEmpty
    /// Recovery does not notice that the last segment is missing after a clean stop (rule 8).
    case lostEndIgnored
    /// Recovery skips corrupted batches at the end of the log, whatever they contain (rule 8).
    case gapAtEndTakenForCovered
    /// A corrupted start opens a new segment, which makes the entries behind the gap invalid (rule 12).
    case startVoidsLogBehindGap
    /// A corrupted node without peers starts (rule 12).
    case corruptedNodeStartsAlone
    /// Recovery skips some committed entries, but reports them as applied.
    case replaySkipsEntries
    /// A start does not rewrite the batches that are not recorded as durable (rule 10).
    case noRewriteAtStart
    /// Directories are never synced, so new names of files are not durable.
    case noDirectorySync
    /// Batches are never synced.
    case noBatchSync
    /// Votes are never synced.
    case noVoteSync
    /// Both copies of the vote are written to the same slot (rule 9).
    case voteSlotNotAlternated
    /// A failed disk operation counts as completed (rule 10).
    case failedSyncIgnored
    /// A batch header records a commit index that covers entries of pending writes.
    case commitRecordedTooEarly
    /// A stopping journal records the commit index of entries that it drops (rule 11).
    case stoppingJournalCommits
    /// A snapshot lacks the effect of its last entry.
    case snapshotLacksLastEntry
    /// A node installs a snapshot that is older than its commit index.
    case installOlderSnapshot
    /// A snapshot gets its name before it is synced (rule 26).
    case noSnapshotSync
    /// The log is compacted before the snapshot that covers it is written (rule 26).
    case compactBeforeSnapshot
    /// A watch that moves to another node misses the events that the node has already applied.
    case eventLostAtReconnect
    /// A store that is loaded from a snapshot lacks its events, but claims to have them (rule 24).
    case snapshotLacksEvents
    /// A node whose state differs from a majority keeps serving (rule 25).
    case divergedStateIgnored
    /// A scrub verifies only the first part of each segment (rule 33).
    case scrubEndsSegmentEarly
    /// The store's limit ignores writes that are proposed, but not applied (rule 34).
    case limitIgnoresProposals
    /// Keys with their own TTL may fill the whole store (rule 34).
    case sessionsFillStore
    /// Entries do not wait for a snapshot whose copy of the store fills the memory (rule 51).
    case snapshotNotPaced
    /// The same for a backup.
    case backupNotPaced
    /// A backup keeps waiting for its client when memory is short (rule 51).
    case backupNotSpooled
    /// A follower always loads a received snapshot beside its store (rule 51).
    case storeKeptDuringLoad
    /// Entries wait for a snapshot as long as its disk hangs (rule 51).
    case stalledEncoderKept
    /// A leader does not report that writes keep waiting for its snapshot or backup (rule 51).
    case slowEncoderUnreported
    /// Entries are applied at full speed while the last of the memory fills (rule 51).
    case growthNotPaused
    /// A relocation moves all records in one batch (rule 51).
    case relocationUnbounded
    /// A relocation does not wait for the copies that keep its old records alive (rule 51).
    case relocationIgnoresCopies
    /// A read with `max-staleness` is answered however old the state is (rule 31).
    case staleReadServed
    /// A serializable read does not wait for the writes that this node has forwarded.
    case forwardedWritesForgotten
    /// A follower that may not redirect reads from its own state (rule 15).
    case followerReadsLocally
    /// A forwarded write without a response is reported as not applied (rule 18).
    case lostForwardingNotApplied
    /// A write whose outcome is unknown is held, and repeated (rule 18).
    case unknownOutcomeRepeated
    /// Responses to forwarded requests are sent as they come, not in the order of the requests.
    case forwardedResponsesReordered
    /// The conditions of a write are not forwarded.
    case conditionNotForwarded
    /// Only the first key of a transaction is checked against the grants.
    case transactionKeysUnchecked
    /// A watcher that is behind skips the events that the history has no more, without `lagging`.
    case laggingWatcherContinues
    /// A candidate gets an etcd lock when the key before it ends, though an older one remains.
    case lockSkipsQueue
    /// `POST /lock` writes the lock's key although another client may have created it.
    case lockTakenWithoutCondition
    /// A repeated `POST /lock` gets the store's revision as its fencing token.
    case repeatedLockGetsNewToken
    /// `POST /lock` without `wait` ignores the queue.
    case lockWithoutWaitOvertakes
    /// A waiter of `POST /lock` takes a free lock although others are ahead of it.
    case wokenWaiterOvertakes
    /// A node does not renew the lease of a waiting `POST /lock`.
    case waiterNotRenewed
    /// A node keeps renewing the lease of a `POST /lock` whose client has disconnected.
    case departedWaiterRenewed
    /// A follower's waiter has its place on a lease with the TTL that it wants as the holder.
    case waiterHasLongLease
    /// The write that takes a lock leaves the holder's place in the queue.
    case holderKeepsPlace
    /// A plain put takes a held lock off its lease (rule 52).
    case putDetachesLock
    /// A transaction takes a held lock off its lease (rule 52).
    case transactionDetachesLock
    /// The leader leaves the place of a vanished waiter on its lease (rule 52).
    case silentPlaceKept
    /// The leader ignores the reports of waiters that are still asking (rule 52).
    case placeReportIgnored
    /// A node sends the revocation of a failed `POST /lock` only once.
    case revocationNotRepeated
    /// Forwarded requests on a lost connection count as not sent (rule 18).
    case sentRequestTakenForUnsent
    /// The response to a request whose client has left goes to the next request (rule 16).
    case lateResponseGoesToNext
    /// A connection to a silent peer is never given up (rule 16).
    case silentPeerKept
    /// The response to a chunk of a snapshot may take a minute (rule 16).
    case chunkAwaitedTooLong
    /// A connection stays although another node responds on it (rule 16).
    case strangerKept
    /// A proxy's error counts as the leader's refusal of a forwarded write (rule 18).
    case proxyErrorTakenForRefusal
    /// A connection stays although a node of another cluster responds on it, with the same id (rule 16).
    case namesakeKept
    /// The time for a response counts from the first byte of its request (rule 16).
    case timeoutIgnoresProgress
    /// A node without data becomes a learner at any address (rule 1).
    case admissionFromAnyAddress
    /// A node that has met an old one still waits for its leader when all nodes are empty (rule 1).
    case emptiedClusterWaits
    /// A leader reports its commit index as current although no majority answers (rule 31).
    case replacedLeaderVouches
    /// An empty node founds a cluster although another one calls it (rule 35).
    case founderIgnoresCallers
    /// A restored node serves beside the leader of the old cluster (rule 35).
    case restoredNodeIgnoresOldLeader
    /// A node with data does not ask the URLs in its `--join` (rule 35).
    case joinFlagIgnored
    /// Old members elect a leader although their `--join` names a restored cluster (rule 35).
    case oldMembersReviveCluster
    /// A node with `--join` and an empty log is its own only voter (rule 35).
    case joinedNodeElectsItself
    /// A follower limits appends by its own `--max-value-size` (rule 36).
    case appendLimitOfOwnFlag
    /// A leader whose entries do not commit stays ready (rule 37).
    case stallNotReported
    /// A follower is ready however far it is behind, also with an outdated disk (rule 37).
    case readyWhileBehind
    /// Watches stay open on a node that is removed, ignored or cut off (rule 37).
    case watchOutlivesHealth
    /// The log of a restored cluster begins at index 1, so nodes take it for a new cluster (rule 35).
    case restoredLogBeginsAnew
    /// Lease ids do not depend on the cluster, so one that is rebuilt grants those of its predecessor.
    case leaseIDsRepeat
    /// The store applies a write whose token was revoked earlier in the log (rule 38).
    case revokedWriteApplied
    /// A waiting request is answered although its token was revoked meanwhile (rule 38).
    case revokedTokenReads
    /// A restart forgets that a new node has inherited the requirement for tokens (rule 39).
    case requirementFileIgnored
    /// Removing the last member with a tokens file opens the other members (rule 39).
    case removalEndsTokenRequirement
    /// A store that is loaded from a snapshot lacks its kept versions (rule 40).
    case versionsLostInSnapshot
    /// A revert leaves the keys that were created since (rule 40).
    case revertKeepsNewKeys
    /// An undo overwrites keys that have changed since (rule 40).
    case undoIgnoresLaterWrites
    /// A key counts as absent where its versions are lost (rule 40).
    case lostVersionsTakenForAbsent
    /// The times of writes follow a new leader whose clock is a little behind (rule 40).
    case timesGoBack
    /// A new leader's cluster time begins at the last applied stamp, before those in its log (rule 21).
    case clockIgnoresUnappliedStamps
    /// A time that a clock has passed twice names a state (rule 40).
    case repeatedTimeAnswered
    /// A compaction hides the kept versions in format 5 too (rule 40).
    case compactionHidesVersions
    /// The gaps of keys with a TTL or lease count for all folders (rule 40).
    case gapsSpanFolders
    /// The entry of a file's token lacks its name (rule 40).
    case writerNotNamed
    /// A merge drops the versions of a deleted key without a trace (rule 40).
    case mergeLeavesNoGap
    /// The result of a merge takes effect as soon as a node has computed it (rule 40).
    case mergeAdoptedWhenComplete
    /// A merge drops the oldest versions, whatever the size of their folder (rule 40).
    case mergeIgnoresFolders
    /// A full buffer is merged immediately, with the latest change (rule 40).
    case latestChangeMerged
    /// A merge keeps versions beyond the budget (rule 40).
    case mergeIgnoresBudget
    /// A buffer of versions grows to a quarter of the budget, however little is kept (rule 40).
    case bufferFollowsBudget
    /// A merge drops the oldest versions of a folder's own keys, whatever their names (rule 40).
    case mergeIgnoresPunctuation
    /// A reader omits the buffered versions that another thread has sorted (rule 40).
    case sortedBlockSkipped
    /// A diff ends if the first part of its range does not fill the page (rule 40).
    case diffEndsWithFirstPart
    /// A diff does not name the ranges in which removed keys have lost all their versions (rule 40).
    case diffHidesGaps
    /// A diff from before the events omits the keys that have been deleted (rule 40).
    case diffOmitsDeletedKeys
    /// A search of the history ignores its author if it has a period too (rule 40).
    case searchIgnoresAuthor
    /// A search reads only the versions, also where the watch history reaches (rule 40).
    case searchIgnoresEvents
    /// A search does not name the keys whose versions from its period are gone (rule 40).
    case searchHidesLostKeys
    /// A search does not name the removed keys of which only a gap is left (rule 40).
    case searchHidesGaps
    /// A search shows a revision without the number of its keys that have lost their versions (rule 40).
    case searchShrinksChange
    /// A search takes the oldest kept version of a key for its creation (rule 40).
    case searchTrustsFirstVersion
    /// A listed time is refused as a future one after a clock went back (rule 40).
    case repeatedTimeInFuture
    /// The leader's own budget of versions applies to all members (rule 40).
    case leaderBudgetApplies
    /// The leader's own limits of the history apply to all members (rule 40).
    case leaderHistoryApplies
    /// Half of the members can lower a limit of the past, as during a replacement (rule 40).
    case halfLowersLimit
    /// Files that fill the disks for a moment shorten the past (rule 40).
    case briefFullDiskShortensPast
    /// A leader's small disk shortens the past of all members (rule 40).
    case leaderDiskShortensPast
    /// Versions and history keep their limits on a majority of small disks (rule 40).
    case smallDisksIgnored
    /// A revert skips a new permanent key, because an expiring key had its name before (rule 40).
    case expiredNameProtectsKey
    /// A revert skips a permanent value, because its key has since been given a TTL (rule 40).
    case revertSkipsNewTTL
    /// An undo skips a permanent value, because its key has since been given a TTL (rule 40).
    case undoSkipsNewTTL
    /// A revert or an undo leaves a TTL on a key whose value is unchanged (rule 40).
    case sameValueKeepsTTL
    /// A revert deletes the newer keys that have a TTL (rule 40).
    case revertDeletesSessions
    /// Beyond the events, a diff shows a key as absent in a state in which it had a TTL (rule 40).
    case diffForgetsExpiredKeys
    /// The verdict before a bulk change compares its values only with the whole budget (rule 40).
    case verdictIgnoresShares
    /// A reader omits the first buffered version of a frequently written key (rule 40).
    case firstVersionSkipped
    /// An import takes the next revision, although its source is further (rule 41).
    case importKeepsRevision
    /// A write with `ttl=keep` makes its key permanent.
    case keptExpiryLost
    /// A transaction with `"ttl":"keep"` creates its key, without an expiry.
    case keptExpiryCreatesKey
    /// The results of a write are stored however large they are.
    case largeReplyStored
    /// A write whose results are too large to store is applied, but not remembered.
    case largeReplyForgotten
    /// A retry of a write with a large response lacks the results, although it is prompt.
    case largeReplyLost
    /// An addition with a TTL leaves a permanent counter permanent.
    case counterStaysPermanent
    /// A compaction fails because the limits have dropped its events already (rule 24).
    case compactionRefusedBelowHistory
    /// A request for progress is answered while a watch of the stream is behind (rule 42).
    case progressBeforeEvents
    /// An event is sent without the previous record that its watch wants (rule 42).
    case previousRecordOmitted
    /// A stream with `hasleader` outlasts the leader (rule 42).
    case leaderlessStreamKept
    /// A stream with `hasleader` ends for good as soon as the node has no leader (rule 42).
    case noLeaderSaidAtOnce
    /// A removed node keeps its connections of HTTP/2 (rule 42).
    case removedNodeKeepsClients
    /// A node that stops does not tell quiet watches their progress (rule 42).
    case quietWatchLeftBehind
    /// Each watch of a burst takes its own round to the quorum (rule 42).
    case watchReadsAlone
    /// The watches of a stream share their first read for ever (rule 42).
    case sharedReadNeverEnds
    /// A watch behind the history ends, although its keys have had none of the dropped events (rule 24).
    case quietWatchCanceled
    /// A watch behind the history continues, although it has missed an event (rule 24).
    case droppedEventSkipped
    /// A watcher that keeps reading retains no events beyond the history (rule 24).
    case slowWatcherOvertaken
    /// The retained events lack those of a backlog that was dropped (rule 24).
    case droppedBacklogNotRetained
    /// A node without a leader sends the progress events that a client relies on (rule 24).
    case cutOffNodeReportsProgress
    /// A watch that asks for progress events begins without a read index (rule 24).
    case cutOffNodeBeginsWatch
    /// Live watches get their events only from the history, which a purge has shortened by then (rule 24).
    case purgeOvertakesWatches
    /// Each event gives all watches a turn (rule 24).
    case eventVisitsAllWatches
    /// Each keepalive of a stream takes its own round to the quorum (rule 42).
    case keepAlivesOneByOne
    /// A stream of keepalives ends after its first batch (rule 42).
    case keepAliveStreamEndsEarly
    /// The last GOAWAY omits streams that arrive with the answer to its ping, and are executed (rule 43).
    case goAwayOmitsStreams
    /// The call of a canceled stream serves the next one, which gets its late reply (rule 42).
    case canceledCallReused
    /// A blocked stream does not continue when its window opens.
    case windowIgnored
    /// A keepalive counts from the beginning of its iteration, which may be before it was sent (rule 17).
    case clockReadBeforeRequest
    /// So do the TTL of a key, and the age of the state for a read (rule 17).
    case serviceKeepsOldTime
    /// Followers learn of a commit only with the next append or regular heartbeat (rule 32).
    case commitNotAnnounced
    /// A follower with watchers says that it has no readers (rule 32).
    case watchersNotReported
    /// A follower with local reads says that it has no readers (rule 32).
    case localReadsNotReported
    /// The leader does not wake up for a deferred append or commit index (rule 32).
    case deferredAppendForgotten
    /// A follower that has forwarded a request counts as one without clients (rule 32).
    case clientsNotServedFirst
    /// The leader's next batch waits for its own disk (rule 32).
    case batchWaitsForOwnDisk
    /// Beside its slow disk, the leader's next batch waits for the commit of the last one (rule 32).
    case batchWaitsForCommit
    /// A follower applies only entries that it has synced (rule 14).
    case appliesOnlySynced
    /// A follower forgets a commit index that has arrived before its entries (rule 16).
    case overtakingCommitForgotten
    /// Appends that wait for a slow disk count as lost (rule 16).
    case slowAppendsAbandoned
    /// A follower may leave only eight appends unanswered (rule 32).
    case fewAppendsInFlight
    /// A follower gets entries however many bytes wait for its disk (rule 32).
    case followerWindowUnbounded
    /// The same for the leader's own disk (rule 32).
    case leaderWindowUnbounded
    /// Only one chunk of a snapshot is in flight (rule 26).
    case chunksNotPipelined
    /// Reads wait for the round in flight, however slow it is (rule 15).
    case readRoundsSerial
    /// A follower's request for a read index always waits for a round (rule 15).
    case followerReadTakesRound
    /// That request confirms the leader although the two are no quorum (rule 15).
    case followerReadWithoutQuorum
    /// A vote after the candidate's timeout does not count (rule 17).
    case lateVoteIgnored
    /// A candidate never repeats its requests for votes (rule 17).
    case votesRequestedOnce
    /// A node grants pre-votes while it syncs a vote (rule 17).
    case preVoteWhileSyncing
    /// A node grants pre-votes as soon as its own vote is durable (rule 17).
    case slowerVotesNotAwaited
    /// No timeout of an election adapts to the time that a node's vote has taken to sync (rule 17).
    case timeoutIncludesDisk
    /// The connection for votes ends while the voter syncs (rule 16).
    case voteLinkImpatient
    /// A follower answers no heartbeat while it syncs the new term (rule 16).
    case heartbeatWaitsForTerm
    /// A leader with a slow disk does not hand over (rule 45).
    case slowLeaderStays
    /// A leader with a slow disk hands over to one that is no better (rule 45).
    case handsOverToEqualDisk
    /// A leader hands over at the first stall (rule 45).
    case handsOverAtOnce
    /// A leader does not hand over to a higher priority (rule 45).
    case priorityIgnored
    /// A leader admits writes up to its own limit, which a majority cannot hold (rule 34).
    case leaderStoreLimitApplies
    /// The member with the least memory lowers the limits of versions and history for all (rule 40).
    case smallestMemberLimitsPast
    /// Followers support a leader that they cannot call (rule 36).
    case uncallableLeaderStays
    /// A node that has led since still counts the failed forwarding to its predecessor (rule 36).
    case healedForwardingRemembered
    /// A leader does not notice that another voter could serve a follower that cannot call it (rule 45).
    case callersIgnored
    /// A restored node takes an expiry for a client's write, and serves beside the old leader (rule 35).
    case expiryCountsAsWrite
    /// A follower that has synced all entries supports a leader that cannot commit them (rule 36).
    case hungLeaderStays
    /// A follower supports a stalled leader from which it gets nothing but heartbeats (rule 36).
    case heartbeatsCountAsProgress
    /// A preferred node gets leadership back after 2 s, however often it has failed (rule 45).
    case faultyNodePreferred
    /// A leader stays although another voter reaches more of the others (rule 45).
    case cutLeaderStays
    /// A node takes leadership back as soon as its fault has ended (rule 45).
    case leadershipFlaps
    /// A follower answers a forwarded write before it has applied it (rule 32).
    case respondsBeforeApplying
    /// A peer that refuses connections still counts as reachable (rule 16).
    case endedPeerReachable
    /// Idle connections to a peer stay when its announcements fail (rule 16).
    case deadIdleLinkKept
    /// A connection with an unanswered request stays when its vanished peer is back (rule 16).
    case deadBusyLinkKept
    /// A connection stays although nothing has tested its path for a while (rule 16).
    case untestedLinkKept
    /// A node at a new address goes on, although its identity answers at the former one (rule 35).
    case copyTakenForMove
    /// A member follows a leader whose id still answers from another process (rule 35).
    case copiedLeaderFollowed
    /// Members do not notice a second process that calls with a peer's id (rule 35).
    case copyUnreported
    /// A leader stops without a transfer of leadership (rule 43).
    case stopKeepsLeadership
    /// A node that stops ends its watches while writes are in flight (rule 43).
    case streamsEndEarly
    /// A node ends before the connections that it has accepted last could send their requests (rule 43).
    case acceptedRequestDropped
    /// A follower still forwards writes after its watches have ended (rule 43).
    case stoppingNodeForwards
    /// A write that a replaced leader has not committed ends as `unknown` (rule 18).
    case forwardedWriteAbandoned
    /// A follower repeats a write when it knows a new leader, which may still commit the first one (rule 18).
    case forwardedWriteRepeatedEarly
    /// A leader executes a write again that is resent with the same number (rule 18).
    case resentWriteExecutedAgain
    /// A write whose connection breaks is not sent again (rule 18).
    case brokenWriteNotResent
    /// A follower repeats a write whose entry may be in the snapshot that it has installed (rule 18).
    case snapshotHidesForwardedWrite
    /// A keepalive waits for a leader that is replaced (rule 18).
    case keepAliveAwaitsOldLeader
    /// A connection for forwarding stays, although the leader's machine acknowledges nothing (rule 16).
    case forgottenLinkKept
    /// A follower that cannot call its leader is ready (rule 37).
    case readyWithoutCallingLeader
    /// A connection for forwarding stays if its oldest request has arrived, and later ones do not (rule 16).
    case laterRequestUnwatched
    /// Requests fail during an election that waits for slow disks (rule 18).
    case slowElectionFailsRequests
    /// After a long election, the leader is ready before it has applied an entry of its term (rule 37).
    case newLeaderReadyEarly
    /// A client starts no further attempt beside one that a node behind a balancer does not answer.
    case silentNodeAwaited
    /// A node with an empty disk answers local reads until it finds its peers (rule 37).
    case emptyNodeAnswers
    /// An idle leader does not measure a disk that seems slow (rule 46).
    case idleDiskUnmeasured
    /// A node advises to replace a member that only it cannot call (rule 46).
    case runningMemberReplaced
    /// Voters without data count toward the majority in the diagnosis (rule 46).
    case emptyVotersCount
    /// A node without a quorum reports only that members are down (rule 46).
    case lostQuorumUnreported
    /// A node with a wrong clock blames the clocks of the others (rule 46).
    case ownClockTrusted
    /// No node reports a leader that is far from the others (rule 46).
    case farLeaderUnreported
    /// The leader counts on a member that it has permitted to stop (rule 47).
    case permitForgotten
    /// A new leader counts on a member that its predecessor has permitted to stop (rule 47).
    case earlierPermitIgnored
    /// The members wait for each other when the whole cluster stops (rule 47).
    case wholeClusterWaits
    /// A node that `--peers` does not name stops without leaving the members (rule 47).
    case leavingNodeStaysMember
    /// The leader ignores a removed node with `--auto-join` that has started again (rule 47).
    case removedNodeStaysOut
    /// A running node with `--auto-join` undoes its removal by an operator (rule 47).
    case removalUndoneAtOnce
    /// A leader without `--auto-join` removes a node that stops (rule 47).
    case removesWithoutAutoJoin
    /// The time that a node takes for a long entry counts toward its timeouts (rule 48).
    case ownLongEntryCountsAsSilence
    /// A follower campaigns while its leader applies a long entry (rule 48).
    case leadersLongEntryCountsAsSilence
    /// A node keeps reading entries that its journal is removing.
    case readsCompactedEntries

    /// The active mutant of this process. It is set before a run, and does not change during it.
    nonisolated(unsafe) public static var active: Mutant?

    public var isActive: Bool { unsafe Mutant.active == self }
}
