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
    private readonly InitialState _initial;
    private RebuildRequest? _rebuild;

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

    private IRepairableStateMachine? Repairing => _progress.HasRebuild ? _disk as IRepairableStateMachine : null;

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
        if (rebuild.Skip != LogIndex.Zero)
        {
            _system.PlanSkip(rebuild.Skip);
        }

        _staged.Clear();
        _progress.BeginRebuild(rebuild);
        _system.Reset(isRepair: Repairing is not null);
        if (Repairing is { } damaged)
        {
            _effects = new EffectsApplier(Executing, State, _system.Rows);
            (_committed, _progress.Wrong) = (EntryId.Zero, null);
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
        _progress.EndRebuild();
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

    private ApplyHaltedException CreateHaltedException(Exception failure, RestoreRequest? restore = null)
    {
        ApplyHaltedException halted = BlameEntries(failure, restore);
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

    // Identifies the entries that the state machine was applying when it failed.
    private ApplyHaltedException BlameEntries(Exception failure, RestoreRequest? restore)
    {
        Exception cause = failure is CommandFailedException { InnerException: { } inner } ? inner : failure;
        if (_effects.InProgress is var entry && entry != LogIndex.Zero)
        {
            return new ApplyHaltedException(_context.Group, entry, entry, $"{_machine}", cause, _committed.Index.Next);
        }

        if (_staged.FindSuspects(failure) is not { } suspects)
        {
            return restore is null
                ? new ApplyHaltedException(_context.Group, Applied.Index.Next, $"{_machine}", cause)
                : new ApplyHaltedException(_context.Group, Applied.Index.Next, restore.Last, $"{_machine}", cause);
        }

        return new ApplyHaltedException(
            _context.Group,
            suspects.First,
            suspects.Last,
            $"{_machine}",
            cause,
            _disk is null ? null : Applied.Index.Next
        );
    }
}
