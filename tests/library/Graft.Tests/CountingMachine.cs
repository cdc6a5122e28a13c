namespace Graft.Tests;

/// <summary>A state machine whose state stays a few bytes regardless of the log's length.</summary>
internal sealed class CountingMachine : IStateMachine
{
    internal int Count { get; private set; }

    public ValueTask ApplyAsync(CommandBatch batch)
    {
        for (int i = 0; i < batch.Count; i++)
        {
            Count++;
            batch.Answer(i, default);
        }

        return default;
    }

    public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
        ValueTask.FromResult<ReadOnlyMemory<byte>>(BitConverter.GetBytes(Count));

    public ValueTask<IStateImage> CaptureAsync() => ValueTask.FromResult<IStateImage>(new Image(Count));

    public async ValueTask RestoreAsync(Stream image)
    {
        byte[] bytes = new byte[sizeof(int)];
        await image.ReadExactlyAsync(bytes, CancellationToken.None);
        Count = BitConverter.ToInt32(bytes);
    }

    private sealed class Image(int count) : IStateImage
    {
        public ValueTask WriteAsync(Stream image, CancellationToken cancellation)
        {
            image.Write(BitConverter.GetBytes(count));
            return default;
        }

        public void Dispose() { }
    }
}
