using System.Text.Json;
using Graft;

/// <summary>A state machine that keeps all timestamps in log order. Each command is one timestamp, as JSON.</summary>
internal sealed class StampLog : IStateMachine
{
    private List<Stamp> _stamps = [];

    internal int Size => _stamps.Count;

    /// <summary>Gets the timestamp at a one-based index.</summary>
    internal Stamp this[int index] => _stamps[index - 1];

    internal static byte[] Encode(Stamp stamp) => JsonSerializer.SerializeToUtf8Bytes(stamp);

    public ValueTask ApplyAsync(CommandBatch batch)
    {
        for (int i = 0; i < batch.Count; i++)
        {
            _stamps.Add(JsonSerializer.Deserialize<Stamp>(batch[i].Span)!);
        }

        return default;
    }

    public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
        throw new NotSupportedException(
            "StampLog does not support queries. Read the state with GraftGroup.VisitAsync."
        );

    public ValueTask<IStateImage> CaptureAsync() => ValueTask.FromResult<IStateImage>(new Image([.. _stamps]));

    public async ValueTask RestoreAsync(Stream image) =>
        _stamps = await JsonSerializer.DeserializeAsync<List<Stamp>>(image) ?? [];

    private sealed class Image(Stamp[] stamps) : IStateImage
    {
        public ValueTask WriteAsync(Stream image, CancellationToken cancellation) =>
            new(JsonSerializer.SerializeAsync(image, stamps, cancellationToken: cancellation));

        public void Dispose() { }
    }
}
