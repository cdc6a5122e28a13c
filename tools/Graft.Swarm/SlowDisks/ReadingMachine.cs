using Graft.Simulation.Nodes;

namespace Graft.Swarm;

/// <summary>A <see cref="JournalMachine"/> that has to read from the disk before it applies commands.</summary>
internal sealed class ReadingMachine(DiskSpeed disk, TimeProvider time) : IStateMachine
{
    private readonly JournalMachine _journal = new();

    public async ValueTask ApplyAsync(CommandBatch batch)
    {
        await Task.Delay(disk.NextReadTime(), time, CancellationToken.None);
        await _journal.ApplyAsync(batch);
    }

    public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
        _journal.QueryAsync(query, cancellation);

    public ValueTask<IStateImage> CaptureAsync() => _journal.CaptureAsync();

    public ValueTask RestoreAsync(Stream image) => _journal.RestoreAsync(image);
}
