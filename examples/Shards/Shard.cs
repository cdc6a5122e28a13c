using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Graft;

namespace Shards;

// A command is the key, a zero byte and the value, in UTF-8. A command without a zero byte deletes the key.
internal sealed class Shard : IStateMachine
{
    private ImmutableDictionary<string, string> _values = ImmutableDictionary<string, string>.Empty;

    public static byte[] Put(string key, string value) => Encoding.UTF8.GetBytes($"{key}\0{value}");

    public static byte[] Delete(string key) => Encoding.UTF8.GetBytes(key);

    public ValueTask ApplyAsync(CommandBatch batch)
    {
        for (int i = 0; i < batch.Count; i++)
        {
            string[] parts = Encoding.UTF8.GetString(batch[i].Span).Split('\0', 2);
            batch.Answer(i, Find(parts[0])); // The result is the previous value.
            _values = parts is [var key, var value] ? _values.SetItem(key, value) : _values.Remove(parts[0]);
        }

        return ValueTask.CompletedTask;
    }

    // A query is a key.
    public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
        new(Find(Encoding.UTF8.GetString(query.Span)));

    public ValueTask<IStateImage> CaptureAsync() => new(new Image(_values));

    public async ValueTask RestoreAsync(Stream image) =>
        _values = (await JsonSerializer.DeserializeAsync<ImmutableDictionary<string, string>>(image))!;

    // Returns a JSON string, or JSON null if the key doesn't exist.
    private byte[] Find(string key) => JsonSerializer.SerializeToUtf8Bytes(_values.GetValueOrDefault(key));

    // The dictionary is immutable, so later commands don't change the image.
    private sealed class Image(ImmutableDictionary<string, string> values) : IStateImage
    {
        public ValueTask WriteAsync(Stream image, CancellationToken cancellation) =>
            new(JsonSerializer.SerializeAsync(image, values, cancellationToken: cancellation));

        public void Dispose() { }
    }
}
