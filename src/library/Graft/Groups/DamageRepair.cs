using System.Globalization;
using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>
/// Rebuilds an on-disk state whose files are damaged, from a snapshot and the log (docs/internals/page-store.md,
/// "Repair"). The group stays halted until the new state has caught up.
/// </summary>
internal sealed class DamageRepair(
    GroupServices services,
    GroupId id,
    RaftCore core,
    ApplyPipeline apply,
    Applier applier,
    Snapshotter snapshots,
    PoisonEntry poison,
    PublishedView view,
    GroupInbox inbox,
    Action<IReadOnlyList<NodeId>, LogIndex> fetch
)
{
    // The damaged files are kept during the repair if the disk has space for this many more copies of the state.
    private const int CopiesToKeepFiles = 3;

    // After this many failed rebuilds, the node tries another node's snapshot.
    private const int LocalAttemptsMax = 2;

    // Each attempt rewrites the whole state, so a disk that keeps corrupting data must not cause a tight loop.
    private static readonly TimeSpan DelayMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan DelayMax = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan StableTime = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan ReportPeriod = TimeSpan.FromDays(1);

    private TimeSpan _delay = DelayMin;
    private volatile Completed? _last;

    // The failure that started the current repair, or null if there is no repair.
    private string? _cause;

    // The newest snapshot at the time that no local snapshot was usable.
    private EntryId? _unusable;
    private EntryId _source;
    private int _attempts;
    private bool _hasDeletedLeftovers;

    /// <summary>The time of the next attempt.</summary>
    internal Instant NextDeadline { get; private set; } = Instant.Never;

    /// <summary>Whether the repair needs another node's snapshot.</summary>
    internal bool NeedsSnapshot { get; private set; }

    /// <summary>The number of completed repairs. Thread-safe.</summary>
    internal long Count => _last?.Number ?? 0;

    /// <summary>Describes the last repair, or is null if there was none in the last day. Thread-safe.</summary>
    internal string? Recent => _last is { } last && services.Clock.Now < last.At + ReportPeriod ? last.Report : null;

    private bool IsWaiting => apply.Halted is { Reason: HaltReason.Damaged } && apply.RebuildsThrough == LogIndex.Zero;

    /// <summary>Schedules a repair if the applier has halted because of damage.</summary>
    internal void OnHalted(ApplyHaltedException reason, Instant now)
    {
        if (reason.Reason != HaltReason.Damaged)
        {
            return;
        }

        if (_cause is null && _last is { } last && now >= last.At + StableTime)
        {
            _delay = DelayMin;
        }

        _cause ??= reason.InnerException!.Message;
        BackOff(now);
    }

    /// <summary>Starts an attempt that is due, or resumes the group after a successful one.</summary>
    /// <param name="wrongUpTo">The last entry that a diverged state may include, or null if none has diverged.</param>
    /// <param name="now">The current time.</param>
    internal void Consider(LogIndex? wrongUpTo, Instant now)
    {
        if (_cause is null)
        {
            ConsiderLeftovers();
            return;
        }

        bool hasCaughtUp =
            apply.RebuildsThrough != LogIndex.Zero && apply.Applied >= apply.RebuildsThrough && !apply.IsRestoring;
        if (hasCaughtUp || apply.Halted is null)
        {
            Complete(now);
        }
        else if (now >= NextDeadline || (_unusable is { } unusable && unusable != snapshots.Newest))
        {
            (NextDeadline, _unusable) = (Instant.Never, null);
            EntryId newest = snapshots.Newest;
            services.SnapshotLane.Post(() =>
            {
                EntryId valid = FindValidSnapshot();
                inbox.Post(later => OnVerified(newest, valid, wrongUpTo, later));
            });
        }
    }

    // A state that was rebuilt at startup leaves the damaged files for diagnosis, but only until writes need the space.
    private void ConsiderLeftovers()
    {
        if (
            _hasDeletedLeftovers
            || services.Disk.Pressure == DiskPressure.None
            || apply is not { Halted: null, IsRestoring: false }
            || apply.Applied < applier.ReplayedThrough
            || applier.OnDisk is not IRepairableStateMachine machine
        )
        {
            return;
        }

        _hasDeletedLeftovers = true;
        services.Lane.Post(() => applier.DeleteDamagedFiles(machine));
    }

    private void BackOff(Instant now) =>
        (NextDeadline, _delay) = (now + _delay, _delay * 2 < DelayMax ? _delay * 2 : DelayMax);

    private EntryId FindValidSnapshot()
    {
        try
        {
            List<SnapshotWarning> warnings = [];
            Snapshot? valid = services.Snapshots.FindNewestValid(id, warnings);
            warnings.ForEach(warning => ReportNotice(warning.ToString()));
            return valid?.Last ?? EntryId.Zero;
        }
        catch (Exception failure) when (failure is SnapshotException or DiskException or StorageFailedException)
        {
            ReportNotice($"The snapshots of {id} can't be read. {failure.Message}");
            return EntryId.Zero;
        }
    }

    private void OnVerified(EntryId newest, EntryId valid, LogIndex? wrongUpTo, Instant now)
    {
        if (!IsWaiting)
        {
            return;
        }

        if (snapshots.IsBusy || newest != snapshots.Newest || (snapshots.Expected?.Last ?? newest) != newest)
        {
            // The verified snapshot may be about to be replaced.
            NextDeadline = now + DelayMin;
            return;
        }

        bool continuesInLog = valid == core.Log.Base || (core.Log.Contains(valid) && valid.Index <= apply.Committed);
        bool keepsFailing = _attempts >= LocalAttemptsMax && poison.ListOthersWithState().Count > 0;
        if (!continuesInLog || keepsFailing || valid.Index <= wrongUpTo)
        {
            RequestSnapshot(LogIndex.Max(keepsFailing ? apply.Committed : newest.Index, wrongUpTo ?? LogIndex.Zero));
            (_unusable, _attempts) = (newest, 0);
            BackOff(now);
            return;
        }

        (_source, NeedsSnapshot, _attempts) = (valid, false, _attempts + 1);
        bool keepsFiles =
            services.Disk.Pressure == DiskPressure.None
            && services.Disk.Measure(now).FreeBytes / CopiesToKeepFiles > applier.OnDisk!.StateBytes;
        apply.Repair(valid, LogIndex.Max(poison.LastAppliable, LogIndex.Zero.Next), keepsFiles);
    }

    private void RequestSnapshot(LogIndex beyond)
    {
        List<NodeId> others = poison.ListOthersWithState();
        string problem =
            $"This node's copy of the data is damaged, and the node has no usable snapshot. {_cause} "
            + (
                others.Count > 0
                    ? "The node repairs the data as soon as another node provides a snapshot."
                    : "No other node has the data. Restore a backup."
            );
        var halted = new ApplyHaltedException(id, apply.Halted!.Index, problem) { Reason = HaltReason.Damaged };
        if (halted.Message != apply.Halted.Message)
        {
            apply.Halt(halted, isHolding: false);
            view.SetHalted(halted);
            ReportNotice(problem);
        }

        if (others.Count > 0)
        {
            fetch(others, beyond);
            NeedsSnapshot = true;
        }
    }

    private void Complete(Instant now)
    {
        string source = _source == EntryId.Zero ? "the log" : $"the snapshot at entry {_source.Index} and the log";
        string report = string.Create(
            CultureInfo.InvariantCulture,
            $"The damaged data of {id} was repaired from {source} at "
                + $"{DateTimeOffset.UnixEpoch.AddTicks(services.Clock.WallTicks):u} (repair {Count + 1} since the node "
                + $"started). If this happens again, replace the disk. The error was: {_cause}"
        );
        _last = new Completed(Count + 1, now, report);
        (_cause, _unusable, NextDeadline, NeedsSnapshot, _attempts) = (null, null, Instant.Never, false, 0);
        poison.ForgetThrown();
        apply.Resume();
        view.SetHalted(null);
        ReportNotice(report);
        if (_source != snapshots.Newest)
        {
            // The newest snapshot was damaged too.
            snapshots.Begin();
        }
    }

    private void ReportNotice(string text) => services.Failure.ReportNotice(id, text);

    private sealed record Completed(long Number, Instant At, string Report);
}
