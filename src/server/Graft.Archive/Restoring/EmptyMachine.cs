using Graft.Consensus;

namespace Graft.Archive;

/// <summary>A state machine without a state, for a replay that needs only the node's decisions about entries.</summary>
internal sealed class EmptyMachine : IExecutingStateMachine
{
    public LogIndex Durable => LogIndex.Zero;

    public bool CanExecute => false;

    public ValueTask<IReadOnlyList<StateRow>> OpenAsync(MachineContext context) => new([]);

    public ValueTask ApplyAsync(CommandBatch batch) => default;

    public ValueTask StagePartAsync(int number, ReadOnlyMemory<byte> part) => default;

    public ValueTask DiscardPartsAsync() => default;

    public ValueTask<bool> ApplyEffectsAsync(AppliedEffects effects) => new(false);

    public ValueTask CommitAsync(StateCommit commit) => default;

    public ValueTask CheckpointAsync() => default;

    public ValueTask RestoreAsync(Stream image) => default;

    public bool SwitchesToEffects(ReadOnlyMemory<byte> command) => false;

    public bool NeedsIndex(ReadOnlyMemory<byte> command) => false;

    public ValueTask<IStateImage> CaptureAsync() => throw new NotSupportedException();

    public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
        throw new NotSupportedException();

    public ValueTask<ICommandExecutor> OpenExecutorAsync(ExecutionId last, int partBytesMax) =>
        throw new NotSupportedException();
}
