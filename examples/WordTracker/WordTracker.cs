using System.Text;
using System.Text.Json;
using Graft;

/// <summary>
/// A state machine that keeps all posted words in log order. Each command is one word, as posted. A query returns all
/// words.
/// </summary>
internal sealed class WordTracker : IStateMachine
{
    private List<string> _words = [];

    public ValueTask ApplyAsync(CommandBatch batch)
    {
        for (int i = 0; i < batch.Count; i++)
        {
            _words.Add(Encoding.UTF8.GetString(batch[i].Span));
        }

        return default;
    }

    public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
        ValueTask.FromResult<ReadOnlyMemory<byte>>(Encoding.UTF8.GetBytes($"[{string.Join(' ', _words)}]"));

    public ValueTask<IStateImage> CaptureAsync() => ValueTask.FromResult<IStateImage>(new Image([.. _words]));

    public async ValueTask RestoreAsync(Stream image) =>
        _words = await JsonSerializer.DeserializeAsync<List<string>>(image) ?? [];

    private sealed class Image(string[] words) : IStateImage
    {
        public ValueTask WriteAsync(Stream image, CancellationToken cancellation) =>
            new(JsonSerializer.SerializeAsync(image, words, cancellationToken: cancellation));

        public void Dispose() { }
    }
}
