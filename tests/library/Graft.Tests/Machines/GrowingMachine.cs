namespace Graft.Tests.Machines;

/// <summary>An in-memory state machine whose snapshot is as large as all commands since the last deletion.</summary>
internal sealed class GrowingMachine : IStateMachine
{
    internal const string Clear = "clear";

    private int _bytes;

    public ValueTask ApplyAsync(CommandBatch batch)
    {
        for (int i = 0; i < batch.Count; i++)
        {
            _bytes = batch[i].Length == Clear.Length ? 0 : _bytes + batch[i].Length;
            batch.Answer(i, default);
        }

        return default;
    }

    public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
        default;

    public ValueTask<IStateImage> CaptureAsync() => ValueTask.FromResult<IStateImage>(new Image(_bytes));

    public async ValueTask RestoreAsync(Stream image)
    {
        using var copy = new MemoryStream();
        await image.CopyToAsync(copy, CancellationToken.None);
        _bytes = (int)copy.Length;
    }

    private sealed class Image(int bytes) : IStateImage
    {
        public ValueTask WriteAsync(Stream image, CancellationToken cancellation) =>
            image.WriteAsync(new byte[bytes], cancellation);

        public void Dispose() { }
    }
}
