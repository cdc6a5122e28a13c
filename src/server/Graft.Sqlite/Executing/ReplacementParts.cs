using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>Reads a file that replaces the database as a sequence of parts, with one page of memory.</summary>
internal sealed class ReplacementParts : IEffectsParts, IDisposable
{
    private const int PageSize = FixedSettings.PageSize;

    private readonly IPageSource _file;
    private readonly IDisposable? _owner;
    private readonly ulong _checksum;
    private readonly byte[] _page = new byte[PageSize];
    private long _offset;
    private ulong _sum;

    private ReplacementParts(IPageSource file, IDisposable? owner, int partBytesMax)
    {
        (_file, _owner, _checksum) = (file, owner, file.Checksum);
        long parts = 1 + (Length / FileBytesIn(partBytesMax));
        BytesMax = Length + (parts * SqlEffectsPart.HeaderBytes);
    }

    public long BytesMax { get; }

    private long Length => (long)_file.PageCount * PageSize;

    /// <summary>Produces the execution of a replacement. A small file needs no parts.</summary>
    /// <param name="file">The new database.</param>
    /// <param name="owner">Disposed once the file has been read, or if this method throws.</param>
    /// <param name="cause">The command.</param>
    /// <param name="result">The command's result.</param>
    /// <param name="partBytesMax">The maximum size of the final piece, and of each part.</param>
    internal static Execution Begin(
        IPageSource file,
        IDisposable? owner,
        ReplacementCause cause,
        byte[] result,
        int partBytesMax
    )
    {
        const int HeaderBytes = SqlEffects.HeaderBytes + SqlEffects.ReplacementBytes;
        bool hasParts = false;
        try
        {
            if (file.PageSize != PageSize)
            {
                throw new InvalidDataException($"The new database has pages of {file.PageSize} bytes.");
            }

            var parts = new ReplacementParts(file, owner, partBytesMax);
            bool fits = HeaderBytes + parts.Length <= partBytesMax;
            byte[] effects = new byte[HeaderBytes + (fits ? parts.Length : 0)];
            SqlEffects.WriteReplacement(effects, cause, file.PageCount, parts._checksum);
            parts.Fill(effects.AsSpan(HeaderBytes));
            hasParts = !fits;
            return new Execution(result, result, effects)
            {
                Parts = hasParts ? parts : null,
                EndsExecutor = true,
                ReplacesState = true,
            };
        }
        finally
        {
            if (!hasParts)
            {
                owner?.Dispose();
            }
        }
    }

    public int Read(Span<byte> part)
    {
        int length = (int)Math.Min(FileBytesIn(part.Length), Length - _offset);
        if (length == 0)
        {
            return 0;
        }

        SqlEffectsPart.WriteHeader(part, PageChange.Replacement);
        Fill(part.Slice(SqlEffectsPart.HeaderBytes, length));
        return SqlEffectsPart.HeaderBytes + length;
    }

    public void Dispose() => _owner?.Dispose();

    // A part holds whole pages, unless it is smaller than a page.
    private static int FileBytesIn(int partBytes)
    {
        int room = partBytes - SqlEffectsPart.HeaderBytes;
        return room < PageSize ? room : room - (room % PageSize);
    }

    private void Fill(Span<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            (long pagesBefore, long start) = Math.DivRem(_offset, PageSize);
            if (start == 0)
            {
                uint page = (uint)pagesBefore + 1;
                _file.Read(page, _page);
                _sum = unchecked(_sum + PageHash.Of(page, _page));
            }

            int count = Math.Min(bytes.Length, PageSize - (int)start);
            _page.AsSpan((int)start, count).CopyTo(bytes);
            bytes = bytes[count..];
            _offset += count;
        }

        // Every node would halt at a replacement with a wrong checksum.
        if (_offset == Length && _sum != _checksum)
        {
            throw new IOException(
                "The leader's copy of the database changed while it was being read. Check this machine's disk and "
                    + "memory."
            );
        }
    }
}
