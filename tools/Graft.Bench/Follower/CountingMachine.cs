namespace Graft.Bench.Follower;

/// <summary>A state machine that counts command bytes and stores nothing.</summary>
/// <param name="applied">Set after each batch.</param>
internal sealed class CountingMachine(AutoResetEvent applied) : IStateMachine
{
    private long _bytes;

    /// <summary>The total size of all applied commands.</summary>
    internal long Bytes => Volatile.Read(ref _bytes);

    public ValueTask ApplyAsync(CommandBatch batch)
    {
        for (int i = 0; i < batch.Count; i++)
        {
            _bytes += batch[i].Length;
        }

        applied.Set();
        return default;
    }

    public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
        new(query);

    public ValueTask<IStateImage> CaptureAsync() => new(new Nothing());

    public ValueTask RestoreAsync(Stream image) => default;

    // An empty snapshot, because there is no state.
    private sealed class Nothing : IStateImage
    {
        public ValueTask WriteAsync(Stream image, CancellationToken cancellation) => default;

        public void Dispose() { }
    }
}
