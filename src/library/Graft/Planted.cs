namespace Graft;

/// <summary>
/// Known real-world bugs in the layer above the core, which can be injected for mutation testing. The whole-node
/// simulator must detect each of them (docs/internals/simulation.md).
/// </summary>
/// <remarks>
/// A build injects one bug with <c>-p:PlantedBug=NAME</c>, or selects one at run time with <c>-p:PlantedBug=any</c>.
/// Such a build cannot be packed. The codes identify entries in the catalog of known bugs (docs/internals/museum.md).
/// </remarks>
internal static partial class Planted
{
    // Threads and memory.
    internal const bool TurnsNeedPool = Id == nameof(TurnsNeedPool); // B09
    internal const bool RoutineTurnsMissDeadlines = Id == nameof(RoutineTurnsMissDeadlines);
    internal const bool KeptEntriesHoldFrames = Id == nameof(KeptEntriesHoldFrames); // D19

    // Reads.
    internal const bool StrongReadsServedLocally = Id == nameof(StrongReadsServedLocally); // C05
    internal const bool ReadsDontWaitForApply = Id == nameof(ReadsDontWaitForApply); // C10
    internal const bool AgeCountsFromAnswer = Id == nameof(AgeCountsFromAnswer); // C03
    internal const bool BoundedIgnoresAge = Id == nameof(BoundedIgnoresAge); // C05
    internal const bool AtLeastIgnoresIndex = Id == nameof(AtLeastIgnoresIndex); // C05
    internal const bool WitnessAnswersReads = Id == nameof(WitnessAnswersReads); // J02
    internal const bool LeaseReadsUnconfirmed = Id == nameof(LeaseReadsUnconfirmed); // C06
    internal const bool PublishedLeaseOutlivesTransfer = Id == nameof(PublishedLeaseOutlivesTransfer); // C07
    internal const bool FollowersReadAlone = Id == nameof(FollowersReadAlone); // C10
    internal const bool ReadsNeverExpire = Id == nameof(ReadsNeverExpire); // C11
    internal const bool ReadsTrustOwnCommit = Id == nameof(ReadsTrustOwnCommit); // C10

    // Writes and their reported outcomes.
    internal const bool AnsweredWhenAppended = Id == nameof(AnsweredWhenAppended); // H21
    internal const bool AnsweredWhenCommitted = Id == nameof(AnsweredWhenCommitted); // I10
    internal const bool SupersededTakenForDone = Id == nameof(SupersededTakenForDone); // I07
    internal const bool DeposedLeaderRejects = Id == nameof(DeposedLeaderRejects); // I07
    internal const bool TimeoutMeansRejected = Id == nameof(TimeoutMeansRejected); // I01
    internal const bool WritesNeverExpire = Id == nameof(WritesNeverExpire); // I02
    internal const bool HeldWritesForgotten = Id == nameof(HeldWritesForgotten); // I02
    internal const bool DoubtForgotten = Id == nameof(DoubtForgotten); // I01
    internal const bool SnapshotMeansRejected = Id == nameof(SnapshotMeansRejected); // G17
    internal const bool QueuedBytesLeak = Id == nameof(QueuedBytesLeak); // D19
    internal const bool WritesLostInTransfer = Id == nameof(WritesLostInTransfer); // F01
    internal const bool TransferNeverAnswered = Id == nameof(TransferNeverAnswered); // F02
    internal const bool NotYetMeansNever = Id == nameof(NotYetMeansNever); // I07
    internal const bool ForwardsWithoutNumber = Id == nameof(ForwardsWithoutNumber); // I01
    internal const bool OwnLogNeedsNoNumber = Id == nameof(OwnLogNeedsNoNumber); // I08
    internal const bool ForwardedToFirstGroup = Id == nameof(ForwardedToFirstGroup); // I03

    // Sessions.
    internal const bool DuplicatesApplied = Id == nameof(DuplicatesApplied); // I01
    internal const bool ForgottenIsApplied = Id == nameof(ForgottenIsApplied); // I06
    internal const bool FenceNotRecorded = Id == nameof(FenceNotRecorded); // I01
    internal const bool SessionsNotInSnapshot = Id == nameof(SessionsNotInSnapshot); // G16
    internal const bool SessionsByOwnClock = Id == nameof(SessionsByOwnClock); // I05
    internal const bool AnswersReadTooEarly = Id == nameof(AnswersReadTooEarly); // I10
    internal const bool FencedTakenForDone = Id == nameof(FencedTakenForDone); // I07
    internal const bool SessionForAllGroups = Id == nameof(SessionForAllGroups); // I06
    internal const bool SessionsYoungAfterSnapshot = Id == nameof(SessionsYoungAfterSnapshot); // I05, G16
    internal const bool SessionsNotCommitted = Id == nameof(SessionsNotCommitted); // H12

    // The state machine.
    internal const bool TimeNotInSnapshot = Id == nameof(TimeNotInSnapshot); // G16, O04
    internal const bool TimeGoesBack = Id == nameof(TimeGoesBack); // O04
    internal const bool SeedDependsOnBatch = Id == nameof(SeedDependsOnBatch); // J07
    internal const bool FirstAnswerForAll = Id == nameof(FirstAnswerForAll); // I03
    internal const bool AddressesNotInSnapshot = Id == nameof(AddressesNotInSnapshot); // G08
    internal const bool GroupsNotInSnapshot = Id == nameof(GroupsNotInSnapshot); // G08
    internal const bool AppliedIsCommitAtStart = Id == nameof(AppliedIsCommitAtStart); // J06
    internal const bool AppliesStateAgain = Id == nameof(AppliesStateAgain); // J06
    internal const bool AppliesDuringRestore = Id == nameof(AppliesDuringRestore); // G01, J02
    internal const bool OvertakenLoadApplied = Id == nameof(OvertakenLoadApplied); // G01

    // Effects replication.
    internal const bool ResultBeforeApply = Id == nameof(ResultBeforeApply); // H21
    internal const bool OverlayKept = Id == nameof(OverlayKept); // H21
    internal const bool ExecutedTwice = Id == nameof(ExecutedTwice); // I01
    internal const bool FenceOvertakes = Id == nameof(FenceOvertakes); // I07
    internal const bool VoidTakenForDone = Id == nameof(VoidTakenForDone); // I07

    // Snapshots and the log's tail.
    internal const bool SnapshotNamedLate = Id == nameof(SnapshotNamedLate); // G15
    internal const bool SnapshotHasNewestMembers = Id == nameof(SnapshotHasNewestMembers); // E13
    internal const bool CompactsBeforeSnapshot = Id == nameof(CompactsBeforeSnapshot); // G19, H22
    internal const bool CompactsBeyondState = Id == nameof(CompactsBeyondState); // P11
    internal const bool TailKeepsReplaced = Id == nameof(TailKeepsReplaced); // H16
    internal const bool BytesUsedAgainEarly = Id == nameof(BytesUsedAgainEarly); // H17
    internal const bool OfferedDownloadDisplaced = Id == nameof(OfferedDownloadDisplaced); // G01

    // Nodes that lost their logs.
    internal const bool LossForgottenWithNextWrite = Id == nameof(LossForgottenWithNextWrite); // thesis §3.8
    internal const bool MissingGroupsUnsettled = Id == nameof(MissingGroupsUnsettled); // thesis §3.8
    internal const bool LostIndexesReused = Id == nameof(LostIndexesReused); // I06
    internal const bool ReturnUnseenAtRest = Id == nameof(ReturnUnseenAtRest); // B07
    internal const bool VerdictForgotten = Id == nameof(VerdictForgotten); // node.md, R11

    // Leader priorities and state machine versions.
    internal const bool PriorityUndoesTransfer = Id == nameof(PriorityUndoesTransfer); // node.md, L3
    internal const bool EqualPriorityTakesOver = Id == nameof(EqualPriorityTakesOver); // node.md, L1
    internal const bool VersionIgnoresSilentMembers = Id == nameof(VersionIgnoresSilentMembers); // node.md, V1
    internal const bool VersionNotInSnapshot = Id == nameof(VersionNotInSnapshot); // G16

    // Disk space.
    internal const bool NoReclaimAfterRefusal = Id == nameof(NoReclaimAfterRefusal); // disk-space.md
    internal const bool ReservationIgnoresWrite = Id == nameof(ReservationIgnoresWrite); // disk-space.md
    internal const bool PinsNeverRevoked = Id == nameof(PinsNeverRevoked); // disk-space.md

    // The write lock.
    internal const bool LockOutlivesTerm = Id == nameof(LockOutlivesTerm); // write-lock.md, W6

    // Unattended rollouts.
    internal const bool UnsetCountsAsSet = Id == nameof(UnsetCountsAsSet); // node.md, V4
    internal const bool ContractNeverShrinks = Id == nameof(ContractNeverShrinks); // node.md, V5
    internal const bool ReadyAfterDefaultGroup = Id == nameof(ReadyAfterDefaultGroup); // node.md, R13
    internal const bool ReadinessLatches = Id == nameof(ReadinessLatches); // node.md, R13
    internal const bool PredecessorRemovedEarly = Id == nameof(PredecessorRemovedEarly); // node.md, R12
    internal const bool PromotedBeforeReady = Id == nameof(PromotedBeforeReady); // node.md, R13
    internal const bool ReadyBesideUnlistedVoter = Id == nameof(ReadyBesideUnlistedVoter); // node.md, R13
    internal const bool NeverListedRemoved = Id == nameof(NeverListedRemoved); // node.md, R15
    internal const bool PauseCountsAsSilence = Id == nameof(PauseCountsAsSilence); // node.md, R15
    internal const bool TermsNotRecorded = Id == nameof(TermsNotRecorded); // node.md, R17

    // Members.
    internal const bool RemovalForgotten = Id == nameof(RemovalForgotten); // E11
    internal const bool RemovedAsksOldMembersOnly = Id == nameof(RemovedAsksOldMembersOnly); // E11
    internal const bool OldMembersBelieved = Id == nameof(OldMembersBelieved); // E18
    internal const bool JoinedUncommitted = Id == nameof(JoinedUncommitted); // E14
}
