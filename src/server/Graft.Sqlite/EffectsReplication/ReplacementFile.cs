using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>Assembles a whole database file from consecutive pieces of any length.</summary>
/// <param name="file">An empty staged file. This object takes ownership of the file.</param>
internal sealed class ReplacementFile(StagedFile file) : IDisposable
{
    private const int PageBytes = FixedSettings.PageSize;

    private readonly byte[] _partialPage = new byte[PageBytes];
    private int _partialLength;

    internal StagedFile File => file;

    public void Dispose() => file.Dispose();

    internal void Append(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            int count;
            if (_partialLength == 0 && bytes.Length >= PageBytes)
            {
                count = bytes.Length - (bytes.Length % PageBytes);
                file.Append(bytes[..count]);
            }
            else
            {
                count = Math.Min(bytes.Length, PageBytes - _partialLength);
                bytes[..count].CopyTo(_partialPage.AsSpan(_partialLength));
                _partialLength = (_partialLength + count) % PageBytes;
                if (_partialLength == 0)
                {
                    file.Append(_partialPage);
                }
            }

            bytes = bytes[count..];
        }
    }

    /// <summary>Verifies that the file is the one that the sender had.</summary>
    /// <exception cref="InvalidDataException">The length or the checksum differs.</exception>
    internal void Verify(uint pageCount, ulong checksum)
    {
        if (pageCount == 0 || _partialLength != 0 || file.PageCount != pageCount || file.Checksum != checksum)
        {
            throw new InvalidDataException(
                $"The new database file has {((long)file.PageCount * PageBytes) + _partialLength} bytes and the "
                    + $"checksum {file.Checksum:x16}, but should have {(long)pageCount * PageBytes} bytes and the "
                    + $"checksum {checksum:x16}. The database is unchanged."
            );
        }
    }
}
