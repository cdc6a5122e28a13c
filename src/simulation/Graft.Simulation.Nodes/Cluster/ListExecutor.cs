using System.Text;

namespace Graft.Simulation.Nodes;

/// <summary>Executes commands of an <see cref="ExecutingListMachine"/> on a private view of its list.</summary>
/// <param name="machine">The state machine.</param>
/// <param name="workload">Decides the size and the faults of each execution.</param>
/// <param name="isSwitch">Whether the group has not switched to effects yet.</param>
/// <param name="partBytesMax">The maximum size of a part.</param>
internal sealed class ListExecutor(
    ExecutingListMachine machine,
    EffectsWorkload workload,
    bool isSwitch,
    int partBytesMax
) : ICommandExecutor
{
    private int _length = machine.Length;
    private string _previous = machine.LastCommand;
    private bool _isWorking;
    private bool _isStopped;
    private bool _hasEnded;

    internal bool IsDisposed { get; private set; }

    public async Task RunAsync(Action work)
    {
        if (_isWorking || workload.Random.Chance(700))
        {
            await Task.Yield();
            await machine.PauseAsync();
        }

        _isWorking = true;
        work();
        _isWorking = false;
    }

    public Execution Execute(ExecutionId id, ReadOnlyMemory<byte> command, in AppliedAt at)
    {
        machine.Require(_isWorking && !IsDisposed && !_hasEnded, "an executor is used only as its contract allows");
        if (_isStopped)
        {
            throw new OperationCanceledException();
        }

        if (!machine.IsCalm && workload.Random.Chance(workload.FailuresPerMille))
        {
            _hasEnded = workload.Random.Chance(300);
            throw _hasEnded
                ? new IOException("I/O error in the executor.")
                : new RejectedException(RejectReason.DiskFull, "The executor has no scratch space.");
        }

        string name = ListMachine.NameOf(command.Span);
        bool isPoisoned =
            workload.PoisonsNext
            || (!machine.IsCalm && !workload.HasPoisoned && workload.Random.Chance(workload.PoisonPerMille));
        workload.PoisonsNext = false;
        int padding = workload.PaddingOf(name, partBytesMax);
        byte[] effects = new ListEffects(isPoisoned, _length, _previous, name, at, padding).Encode();
        (_length, _previous, _hasEnded) = (_length + 1, name, isSwitch || EffectsWorkload.Replaces(name));
        int inParts = (effects.Length - 1) / partBytesMax * partBytesMax;
        return new Execution(
            Encoding.UTF8.GetBytes(ListMachine.Answer(_length, name)),
            default,
            effects.AsMemory(inParts)
        )
        {
            Parts = inParts > 0 ? new Parts(effects.AsMemory(0, inParts)) : null,
            EndsExecutor = _hasEnded,
            HeldBytes = effects.Length,
        };
    }

    // The history has no room for a command that is answered without being applied.
    public Execution Refuse(ExecutionId id, ReadOnlyMemory<byte> command, string message) =>
        throw new RejectedException(RejectReason.Overloaded, message);

    public void Stop() => _isStopped = true;

    public async ValueTask DisposeAsync()
    {
        await machine.PauseAsync();
        IsDisposed = true;
    }

    private sealed class Parts(ReadOnlyMemory<byte> bytes) : IEffectsParts
    {
        private int _offset;

        public long BytesMax => bytes.Length;

        public int Read(Span<byte> part)
        {
            int length = Math.Min(part.Length, bytes.Length - _offset);
            bytes.Span.Slice(_offset, length).CopyTo(part);
            _offset += length;
            return length;
        }
    }
}
