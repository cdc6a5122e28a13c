using Graft.Consensus;

namespace Graft.Sqlite.Tests;

/// <summary>An application's wrapper, which exposes only the public interface and therefore has no executor.</summary>
internal sealed class WrappedMachine(SqliteStateMachine inner) : IDiskStateMachine, IAsyncDisposable
{
    public LogIndex Durable => inner.Durable;

    public ValueTask<IReadOnlyList<StateRow>> OpenAsync(MachineContext context) => inner.OpenAsync(context);

    public ValueTask ApplyAsync(CommandBatch batch) => inner.ApplyAsync(batch);

    public bool StandsAlone(ReadOnlyMemory<byte> command) => inner.StandsAlone(command);

    public ValueTask CommitAsync(StateCommit commit) => inner.CommitAsync(commit);

    public ValueTask CheckpointAsync() => inner.CheckpointAsync();

    public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
        inner.QueryAsync(query, cancellation);

    public ValueTask<IStateImage> CaptureAsync() => inner.CaptureAsync();

    public ValueTask RestoreAsync(Stream image) => inner.RestoreAsync(image);

    public ValueTask DisposeAsync() => inner.DisposeAsync();
}
