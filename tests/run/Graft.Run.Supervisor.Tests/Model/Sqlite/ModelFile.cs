namespace Graft.Run.Supervisor.Tests;

/// <summary>An in-memory file.</summary>
internal sealed class ModelFile
{
    private byte[] _bytes = [];

    internal int Length { get; private set; }

    /// <summary>Incremented by every change, like a modification time with an exact clock.</summary>
    internal long Modified { get; set; }

    internal ReadOnlySpan<byte> Bytes => _bytes.AsSpan(0, Length);

    /// <summary>Fills the buffer, with zeros past the end of the file.</summary>
    internal void Read(long offset, Span<byte> to)
    {
        ReadOnlySpan<byte> rest = Bytes[(int)Math.Min(offset, Length)..];
        to.Clear();
        rest[..Math.Min(rest.Length, to.Length)].CopyTo(to);
    }

    internal byte[] Read(long offset, int length)
    {
        byte[] bytes = new byte[length];
        Read(offset, bytes);
        return bytes;
    }

    internal void Write(long offset, ReadOnlySpan<byte> bytes)
    {
        Truncate(Math.Max(Length, offset + bytes.Length));
        bytes.CopyTo(_bytes.AsSpan((int)offset));
    }

    internal void Truncate(long length)
    {
        if (length > _bytes.Length)
        {
            Array.Resize(ref _bytes, 2 * (int)length);
        }

        _bytes.AsSpan(Length, (int)Math.Max(0, length - Length)).Clear();
        Length = (int)length;
        Modified++;
    }
}
