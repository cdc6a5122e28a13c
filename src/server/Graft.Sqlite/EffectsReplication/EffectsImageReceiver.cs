namespace Graft.Sqlite;

/// <summary>Stages an effects image as the replacement of the database, without running any SQL.</summary>
/// <param name="writer">The writer of the page store.</param>
internal sealed class EffectsImageReceiver(EffectsWriter writer) : IImageReceiver
{
    private readonly byte[] _headerBytes = new byte[EffectsImageHeader.Bytes];
    private int _headerLength;
    private EffectsImageHeader? _header;

    public void Write(ReadOnlySpan<byte> bytes)
    {
        if (_header is null)
        {
            int count = Math.Min(bytes.Length, _headerBytes.Length - _headerLength);
            bytes[..count].CopyTo(_headerBytes.AsSpan(_headerLength));
            _headerLength += count;
            bytes = bytes[count..];
            _header = _headerLength == _headerBytes.Length ? EffectsImageHeader.Read(_headerBytes) : null;
        }

        writer.AppendToReplacement(bytes);
    }

    public void Complete()
    {
        EffectsImageHeader header = _header
            ?? throw new InvalidDataException("The snapshot ends within the header of its database.");
        writer.CompleteReplacement(header.PageCount, header.Checksum, header.Last);
    }

    public void Dispose()
    {
        if (!writer.HasReplacement)
        {
            writer.DiscardReplacement();
        }
    }
}
