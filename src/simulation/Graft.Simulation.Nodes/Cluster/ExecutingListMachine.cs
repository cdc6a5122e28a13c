using System.Buffers;
using System.Globalization;

namespace Graft.Simulation.Nodes;

#pragma warning disable CA1001 // The node disposes the executor, which this class only checks.

/// <summary>
/// A stored list machine that switches to effects replication. Checks that effects reach only the state on which they
/// were executed, whole and with the timestamps that the executor saw.
/// </summary>
/// <param name="history">Notified of each command.</param>
/// <param name="node">The name of the owning node.</param>
/// <param name="state">The state that outlives the process.</param>
/// <param name="pause">Delays an operation, to simulate a slow state machine.</param>
/// <param name="write">Delays writing a snapshot, to simulate a large state.</param>
/// <param name="workload">Decides what commands do.</param>
/// <param name="isCalm">Returns whether faults have stopped.</param>
/// <param name="mark">Counts a rare event.</param>
internal sealed class ExecutingListMachine(
    CommandHistory history,
    string node,
    StoredState state,
    Func<Task> pause,
    Func<Task> write,
    EffectsWorkload workload,
    Func<bool> isCalm,
    Action<EffectsMark> mark
) : StoredListMachine(history, node, state, pause, write), IExecutingStateMachine
{
    private readonly CommandHistory _history = history;
    private readonly string _node = node;
    private readonly ArrayBufferWriter<byte> _staged = new();
    private int _parts;
    private ListExecutor? _executor;

    public bool CanExecute => true;

    internal bool IsCalm => isCalm();

    internal bool IsStaging => _parts > 0;

    /// <summary>Whether this instance has thrown at poisoned effects.</summary>
    internal bool IsPoisoned { get; private set; }

    public bool SwitchesToEffects(ReadOnlyMemory<byte> command) => workload.Switches(NameOf(command.Span));

    public bool NeedsIndex(ReadOnlyMemory<byte> command) => EffectsWorkload.NeedsIndex(NameOf(command.Span));

    public async ValueTask<ICommandExecutor> OpenExecutorAsync(ExecutionId last, int partBytesMax)
    {
        await PauseAsync();
        Require(_executor is null or { IsDisposed: true }, "at most one executor is open");
        return _executor = new ListExecutor(this, workload, isSwitch: last == default, partBytesMax);
    }

    public async ValueTask StagePartAsync(int number, ReadOnlyMemory<byte> part)
    {
        await PauseAsync();
        Require(number == _parts, "parts are staged in order");

        // Some poisoned effects fail at their first part, and the others at their final entry.
        ThrowIf(number == 0 && ListEffects.StartsPoisoned(part.Span) && Length % 2 == 0);
        _staged.Write(part.Span);
        _parts++;
    }

    public async ValueTask DiscardPartsAsync()
    {
        await PauseAsync();
        mark(EffectsMark.PartsDiscarded);
        _staged.Clear();
        _parts = 0;
    }

    public async ValueTask<bool> ApplyEffectsAsync(AppliedEffects effects)
    {
        await PauseAsync();
        _staged.Write(effects.Effects.Span);
        ThrowIf(ListEffects.StartsPoisoned(_staged.WrittenSpan));
        string command = NameOf(effects.Command.Span);
        string head = ListEffects.HeadOf(_staged.WrittenSpan);
        int padding = int.Parse(head.AsSpan(head.LastIndexOf(' ') + 1), CultureInfo.InvariantCulture);
        byte[] expected = new ListEffects(false, Length, LastCommand, command, effects.At, padding).Encode();
        Require(
            _staged.WrittenSpan.SequenceEqual(expected),
            $"effects are applied whole, to the state that the executor saw: expected '{ListEffects.HeadOf(expected)}' "
                + $"in {expected.Length} bytes, but got '{head}' in {_staged.WrittenCount} bytes"
        );
        mark(IsStaging ? EffectsMark.PartsApplied : EffectsMark.EffectsApplied);
        _staged.Clear();
        _parts = 0;
        Append(command, effects.At);
        return EffectsWorkload.Replaces(command);
    }

    public override ValueTask CommitAsync(StateCommit commit)
    {
        Require(!IsStaging, "nothing is committed while parts are staged");
        return base.CommitAsync(commit);
    }

    public override ValueTask CheckpointAsync()
    {
        if (IsStaging)
        {
            mark(EffectsMark.SnapshotWhileStaging);
        }

        return base.CheckpointAsync();
    }

    internal void Require(bool holds, string rule) => _history.Require(holds, $"{rule} ({_node})");

    private void ThrowIf(bool isPoisoned)
    {
        if (isPoisoned)
        {
            (IsPoisoned, workload.HasPoisoned) = (true, true);
            throw new InvalidDataException("The effects have the wrong checksum.");
        }
    }
}
