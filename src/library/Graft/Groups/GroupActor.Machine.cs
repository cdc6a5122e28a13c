using Graft.Consensus;

namespace Graft;

/// <summary>
/// <content>
/// Handles the applier's reports. Except for notices and versions, each is queued as an input and passed to the
/// affected components in the group's turn.
/// </content>
/// </summary>
internal sealed partial class GroupActor : IApplierHost
{
    /// <inheritdoc cref="ApplyPipeline.OnDisk"/>
    internal IDiskStateMachine? OnDisk => _apply.OnDisk;

    /// <inheritdoc cref="Applier.Results"/>
    internal ResultChecksums? Results { get; }

    void IApplierHost.Applied(ApplyWork work)
    {
        work.EndedAt = _services.Clock.Time.GetTimestamp();
        _inbox.Report(work);
    }

    void IApplierHost.ApplyHalted(ApplyHaltedException reason) =>
        _inbox.Post(now =>
        {
            Halt(reason, now);
            _poison.OnThrown(reason, now);
            _damage.OnHalted(reason, now);
        });

    void IApplierHost.ApplierFailed(Exception bug)
    {
        _apply.ReportBug(bug);
        _inbox.Post(_ => OnFailed(bug));
    }

    void IApplierHost.ReportNotice(string text) => ReportNotice(text);

    // Not queued, so that a read that follows the activation in the log also sees the version.
    void IApplierHost.VersionActivated(int version)
    {
        if (_view.RaiseVersion(version) && !IsStopped)
        {
            _services.Broadcaster.Publish(new VersionActivatedEvent(Id, version));
        }
    }

    // The core decides the kind only once, before it accepts an entry, so this needs no turn.
    bool IApplierHost.MayBeWitness => _core.LogKind != LogKind.Full;

    void IApplierHost.Opened(StatePosition position) =>
        _inbox.Post(now =>
        {
            if (_apply.OnOpened(position, now))
            {
                _reads.Release();
                _snapshots.BeginIfAwaited();
            }
        });

    void IApplierHost.Restored(EntryId snapshot, StatePosition position) =>
        _inbox.Post(_ =>
        {
            if (_apply.OnRestored(snapshot, position))
            {
                if (_repair.OnRestored(snapshot))
                {
                    _comparison.Forget();
                }

                _appended.DecideWithoutLog();
                _reads.Release();
                _snapshots.BeginIfAwaited();
            }
        });

    void IApplierHost.Captured(CapturedState captured) =>
        _inbox.Post(now => _snapshots.Save(captured, now), captured.Image.Dispose);

    void IApplierHost.CaptureFailed(Exception failure) => _inbox.Post(now => _snapshots.OnCaptureFailed(failure, now));

    void IApplierHost.AddressChanged(NodeId node, string address) =>
        _inbox.Post(_ => _members.OnAddress(node, address));

    void IApplierHost.GroupCreated(GroupId group, Membership members, LogIndex at) =>
        _inbox.Post(_ => _announcer.Record(group, members, at));

    void IApplierHost.NamesChanged(GroupNameTable names) => _inbox.Post(_ => _announcer.Publish(names));

    void IApplierHost.DigestBegun(LogIndex entry, IStateDigest digest) =>
        _inbox.Post(_ => _comparison.Compute(entry, digest), digest.Dispose);

    void IApplierHost.DigestReported(DigestReport report) => _inbox.Post(_ => _comparison.OnReport(report));

    /// <summary>
    /// Returns whether a recovery from quorum loss has discarded the entry with an index, according to the state that
    /// this node has applied. Thread-safe.
    /// </summary>
    internal bool IsLost(LogIndex index) => IndexGap.Holds(_poison.Skipped, index);

    void IApplierHost.EntrySkipped(LogIndex entry) => _inbox.Post(_ => _poison.Skipped.Add(entry));

    void IApplierHost.ExecutionMissed(LogIndex entry, string reason) =>
        _inbox.Post(_ => _repair.OnExecutionMissed(entry, reason));

    void IApplierHost.SkipReached(LogIndex entry, bool isMissed) =>
        _inbox.Post(_ => _repair.OnSkipReached(entry, isMissed));
}
