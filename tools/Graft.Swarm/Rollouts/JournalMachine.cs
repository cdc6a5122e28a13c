namespace Graft.Swarm;

/// <summary>A state machine whose state is the concatenation of its commands.</summary>
internal sealed class JournalMachine : IStateMachine
{
    private readonly List<byte> _state = [];

    /// <summary>Awaited before the state changes. In a defective release, it fails or never completes.</summary>
    internal Task Defect { private get; init; } = Task.CompletedTask;

    public async ValueTask ApplyAsync(CommandBatch batch)
    {
        await Defect;
        for (int i = 0; i < batch.Count; i++)
        {
            _state.AddRange(batch[i].Span);
        }
    }

    public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
        new(_state.ToArray());

    public ValueTask<IStateImage> CaptureAsync() => new(new Image([.. _state]));

    public async ValueTask RestoreAsync(Stream image)
    {
        await Defect;
        _state.Clear();
        byte[] buffer = new byte[1024];
        while (await image.ReadAsync(buffer) is > 0 and var read)
        {
            _state.AddRange(buffer.AsSpan(0, read));
        }
    }

    private sealed class Image(byte[] state) : IStateImage
    {
        public ValueTask WriteAsync(Stream image, CancellationToken cancellation)
        {
            image.Write(state);
            return default;
        }

        public void Dispose() { }
    }
}
