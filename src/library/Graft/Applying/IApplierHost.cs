using Graft.Consensus;

namespace Graft;

/// <summary>
/// Receives an applier's notifications. Methods are called from the apply loop, and must only record the event and
/// return. <see cref="ApplierFailed"/> may also be called from a query that runs concurrently.
/// </summary>
internal interface IApplierHost
{
    /// <summary>Whether the log isn't known to contain payloads. Once false, this stays false.</summary>
    bool MayBeWitness => false;

    void Applied(ApplyWork work);

    /// <summary>
    /// Called when the state machine has thrown, or the applier has served a request to halt or suspend. No further
    /// entries are applied until the state is rebuilt or replaced.
    /// </summary>
    void ApplyHalted(ApplyHaltedException reason);

    /// <summary>Called when the log records a node's address. An empty address removes the node's address.</summary>
    void AddressChanged(NodeId node, string address);

    /// <summary>Called when the log records that a group was created or deleted, and again at each start.</summary>
    /// <param name="group">The group.</param>
    /// <param name="members">The initial members; empty if the group was deleted.</param>
    /// <param name="at">
    /// The entry that records the change, or zero if the record comes from a snapshot or an on-disk state.
    /// </param>
    void GroupCreated(GroupId group, Membership members, LogIndex at);

    /// <summary>Called when the named groups change, and at each start. A rebuild repeats older revisions.</summary>
    void NamesChanged(GroupNameTable names) { }

    /// <summary>Called when the applier has stopped because of an invariant violation.</summary>
    void ApplierFailed(Exception bug);

    void Captured(CapturedState captured);

    /// <summary>Called when the state machine fails to capture its state, or does not support snapshots.</summary>
    void CaptureFailed(Exception failure);

    /// <summary>Called when the on-disk state has been opened.</summary>
    void Opened(StatePosition position);

    /// <summary>Called when the state is at or past the snapshot that was to be restored.</summary>
    void Restored(EntryId snapshot, StatePosition position);

    /// <summary>
    /// Called with a digest of the state after an entry, to be computed while applying continues. The host must dispose
    /// the digest.
    /// </summary>
    void DigestBegun(LogIndex entry, IStateDigest digest);

    /// <summary>Called when the log records a node's state digest.</summary>
    void DigestReported(DigestReport report);

    /// <summary>
    /// Called when the state excludes an entry that the log marks as skipped, and again at each start.
    /// </summary>
    void EntrySkipped(LogIndex entry);

    /// <summary>
    /// Called when the applier reaches a skip command. <paramref name="isMissed"/> is true if this node had already
    /// applied the skipped entry, and has therefore diverged from the others.
    /// </summary>
    void SkipReached(LogIndex entry, bool isMissed);

    /// <summary>
    /// Called when an entry shows that the state lacks an execution that a leader has applied. Until a state is
    /// restored, reads fail, and the current batch and all later ones are dropped without a report.
    /// </summary>
    void ExecutionMissed(LogIndex entry, string reason);

    /// <summary>
    /// Called when the log activates a state machine version, and whenever a state is opened or restored.
    /// </summary>
    void VersionActivated(int version) { }

    /// <summary>Reports a message for the operator.</summary>
    void ReportNotice(string text);
}
