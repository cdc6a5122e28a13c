using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>
/// <content>
/// A state machine that threw may have applied a command partially. The in-memory state is then rebuilt, without the
/// failed command if the log contains a skip command for that entry (docs/internals/node.md, M15).
/// </content>
/// </summary>
internal sealed partial class Applier
{
    // Key in Exception.Data for the failed command's position in the batch. SqliteStateMachine uses the same key.
    private const string PositionKey = "Graft.Position";

    private readonly HashSet<LogIndex> _toSkip = [];

    private readonly InitialState _initial;
    private RebuildRequest? _rebuild;
    private RebuildRequest? _rebuilding;

    // Entries up to this index were already reported to the group. A rebuild reapplies them without reporting them
    // again.
    private LogIndex _reportedThrough;

    /// <summary>Whether to keep the initial state, because there may be no snapshot to rebuild from.</summary>
    internal bool KeepsInitial { private get; init; }

    /// <summary>Whether the state can be rebuilt without restarting the node.</summary>
    /// <param name="hasSnapshot">Whether a snapshot is available to rebuild from.</param>
    internal bool CanRebuild(bool hasSnapshot) => IsInProcess && (hasSnapshot || _initial.IsKept);

    // Excludes external processes, which may have exited or be in the middle of an operation, and on-disk state
    // machines, which must be reopened.
    private bool IsInProcess => _disk is null && _machine is not (IMachineStart or IMachineStop);

    /// <summary>Rebuilds the state. Requests submitted earlier are discarded.</summary>
    internal void Submit(RebuildRequest rebuild) => _queue.Add(rebuild);

    private bool IsRebuilding => _rebuilding is { } rebuilding && Applied.Index < rebuilding.Whole;

    private IRepairableStateMachine? Repairing => _rebuilding is null ? null : _disk as IRepairableStateMachine;

    // Rejects requests while the group is halted. Returns the next rebuild request, or null when the group stops.
    private async ValueTask<RebuildRequest?> RefuseAsync(ApplyHaltedException halted)
    {
        while (true)
        {
            RebuildRequest? rebuild = _queue.RefuseAll(RejectReason.ApplyHalted, halted.Message);
            if (_queue.IsStopping || rebuild is not null)
            {
                return _queue.IsStopping ? null : rebuild;
            }

            await _queue.WaitAsync();
        }
    }

    private async ValueTask RebuildAsync(RebuildRequest rebuild)
    {
        _reportedThrough = LogIndex.Max(_reportedThrough, Applied.Index);
        if (rebuild.Skip != LogIndex.Zero)
        {
            _toSkip.Add(rebuild.Skip);
        }

        _staged.Clear();
        SkippedEntrySet skips = State.Skips;
        (State, Applied, _rebuilding) = (new SystemState(), EntryId.Zero, rebuild);
        if (Repairing is { } damaged)
        {
            // An earlier process may have skipped entries that follow the snapshot.
            _toSkip.UnionWith(skips.Entries);
            State.Sessions.Rows = _rows = new StateRows(State, _context);
            (_effects, _committed, _wrong) = (new EffectsApplier(Executing, State, _rows), EntryId.Zero, null);
            await damaged.BeginRepairAsync();
            if (!rebuild.KeepsDamagedFiles)
            {
                DeleteDamagedFiles(damaged);
            }
        }
        else if (rebuild.FromNothing)
        {
            await _initial.RestoreAsync();
        }
    }

    private async ValueTask EndRepairAsync(IRepairableStateMachine repaired)
    {
        await CommitAsync(Applied);
        repaired.EndRepair();
        _rebuilding = null;
        DeleteDamagedFiles(repaired);
    }

    /// <summary>Deletes the files of a damaged state, and only reports a failure. Thread-safe.</summary>
    internal void DeleteDamagedFiles(IRepairableStateMachine machine)
    {
        try
        {
            machine.DeleteDamagedFiles();
        }
        catch (DiskException failure)
        {
            _host.ReportNotice($"The files of a damaged state could not be deleted. {failure.Message}");
        }
    }

    private void ReportSkip(LogIndex index, LogIndex skipped)
    {
        if (index > _reportedThrough)
        {
            bool isMissed = !State.Skips.Contains(skipped);
            if (isMissed && _disk is not null && Divergence?.Write(index) is { } failure)
            {
                // Write the divergence marker before committing the skip command: an on-disk state never applies an
                // entry twice, so the divergence would not be detected again after a restart.
                _host.ReportNotice(
                    $"The state of {_context.Group} has diverged: it includes entry {skipped}, which the log marks "
                        + "as skipped. The divergence marker could not be written, so the divergence may go "
                        + $"undetected after a restart. {failure}"
                );
            }

            _host.SkipReached(skipped, isMissed);
        }
    }

    // Reporting a stale address again during a rebuild would briefly disconnect us from that node.
    private void ReportAddress(LogIndex index, NodeId node, string address)
    {
        if (index > _reportedThrough)
        {
            _host.AddressChanged(node, address);
        }
    }

    private bool IsAppliedAlone(LogIndex entry) =>
        _rebuilding is { } rebuilding
        && rebuilding.Alone != LogIndex.Zero
        && entry.Next >= rebuilding.Alone
        && entry <= rebuilding.Whole;

    private ApplyHaltedException CreateHaltedException(Exception failure)
    {
        ApplyHaltedException halted = BlameEntries(failure);
        if (Repairing is null && _disk is not IRepairableStateMachine { IsDamaged: true })
        {
            return halted;
        }

        // An entry that also fails in the rebuilt state may be the cause, so an operator must be able to skip it.
        LogIndex suspect =
            Repairing is not null && halted.FirstSuspect == halted.LastSuspect ? halted.LastSuspect : LogIndex.Zero;
        return new ApplyHaltedException(_context.Group, halted.Index, failure)
        {
            FirstSuspect = suspect,
            LastSuspect = suspect,
        };
    }

    // Identifies the entries that the state machine was applying when it failed. A typed state machine reports the
    // exact command.
    private ApplyHaltedException BlameEntries(Exception failure)
    {
        Exception cause = failure is CommandFailedException { InnerException: { } inner } ? inner : failure;
        if (_effects.InProgress is var entry && entry != LogIndex.Zero)
        {
            return new ApplyHaltedException(_context.Group, entry, entry, $"{_machine}", cause, _committed.Index.Next);
        }

        if (!_staged.IsApplying || _staged.Batch.Count == 0)
        {
            return new ApplyHaltedException(_context.Group, Applied.Index.Next, $"{_machine}", cause);
        }

        (int first, int last) =
            failure is CommandFailedException known ? (known.Position, known.Position)
            : failure.Data[PositionKey] is int position ? (position, position)
            : (0, _staged.Batch.Count - 1);
        return new ApplyHaltedException(
            _context.Group,
            _staged.Batch.At(first).Index,
            _staged.Batch.At(last).Index,
            $"{_machine}",
            cause,
            _disk is null ? null : Applied.Index.Next
        );
    }
}
