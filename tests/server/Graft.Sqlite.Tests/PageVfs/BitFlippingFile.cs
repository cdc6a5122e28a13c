using Graft.Storage;

namespace Graft.Sqlite.Tests;

/// <summary>A file that returns a wrong bit in each read of at least one page, while a condition holds.</summary>
internal sealed class BitFlippingFile(IDiskFile file, Func<bool> flips) : IDiskFile
{
    public long Length => file.Length;

    public int Read(Span<byte> buffer, long offset)
    {
        int count = file.Read(buffer, offset);
        if (count >= FixedSettings.PageSize && flips())
        {
            buffer[1000] ^= 1;
        }

        return count;
    }

    public void Write(ReadOnlySpan<byte> data, long offset) => file.Write(data, offset);

    public void Write(ReadOnlySpan<ReadOnlyMemory<byte>> pieces, long offset) => file.Write(pieces, offset);

    public void Flush() => file.Flush();

    public void SetLength(long length) => file.SetLength(length);

    public void Dispose() => file.Dispose();
}
