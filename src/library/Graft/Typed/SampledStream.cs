using System.Text.Json;
using Graft.Network;

namespace Graft;

/// <summary>A stream that reads a saved state and, for JSON, collects the property names near the start.</summary>
/// <param name="source">The saved state. Not disposed with this stream.</param>
internal sealed class SampledStream(Stream source) : PlainStream
{
    // Enough to cover the types in a state, including a few entries of a large dictionary.
    private const int SampleBytes = 64 << 10;

    private readonly MemoryStream _sample = new();

    public override bool CanRead => true;

    public override long Length => source.Length;

    public override long Position
    {
        get => source.Position;
        set => throw new NotSupportedException();
    }

    /// <summary>Returns the property names in the sample, or none if the sample is not JSON.</summary>
    internal HashSet<string> FindNames()
    {
        HashSet<string> names = new(StringComparer.OrdinalIgnoreCase);
        var reader = new Utf8JsonReader(
            _sample.GetBuffer().AsSpan(0, (int)_sample.Length),
            isFinalBlock: false,
            state: default
        );
        try
        {
            while (reader.Read())
            {
                if (reader.TokenType == JsonTokenType.PropertyName)
                {
                    names.Add(reader.GetString()!);
                }
            }
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            names.Clear();
        }

        return names;
    }

    internal void DiscardSample() => _sample.SetLength(0);

    public override int Read(Span<byte> buffer)
    {
        int read = source.Read(buffer);
        _sample.Write(buffer[..Math.Min(read, SampleBytes - (int)_sample.Length)]);
        return read;
    }

    public override void Flush() => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _sample.Dispose();
        }

        base.Dispose(disposing);
    }
}
