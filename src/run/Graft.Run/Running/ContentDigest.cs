using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Graft.Run.Files;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>Computes a digest of the committed contents of a SQLite database: the main file plus the WAL.</summary>
/// <remarks>
/// The digest is the sum of the pages' hashes, so it can be updated incrementally on commit and is unaffected by
/// checkpoints. Only accidental differences are detected. The file formats are described in
/// https://sqlite.org/fileformat.html, sections 1.3 and 4. The files are read directly, because opening them with
/// SQLite would change them.
/// </remarks>
internal static class ContentDigest
{
    private const int HeaderBytes = 32;
    private const int FrameHeaderBytes = 24;

    /// <summary>Hashes a page. A page of zeros has the hash 0, like one that was never written.</summary>
    internal static ulong HashPage(uint number, ReadOnlySpan<byte> page)
    {
        const ulong Multiplier = 0x9E3779B97F4A7C15;
        if (!page.ContainsAnyExcept((byte)0))
        {
            return 0;
        }

        ulong hash = unchecked(number * Multiplier);
        foreach (ulong word in MemoryMarshal.Cast<byte, ulong>(page))
        {
            hash = unchecked((hash ^ word) * Multiplier);
            hash ^= hash >> 29;
            hash = unchecked(hash * Multiplier);
            hash ^= hash >> 32;
        }

        return hash;
    }

    /// <summary>Computes the digest of the database at a path.</summary>
    /// <param name="path">The main file.</param>
    /// <param name="hashes">
    /// If not null, receives the hashes of the main file's pages, in order, with 0 for a page that the WAL supersedes.
    /// </param>
    /// <param name="cancellation">Cancels the computation.</param>
    /// <param name="visit">Receives the number and contents of each page of the main file, or null.</param>
    /// <returns>Null if the file is missing, isn't a SQLite database, or has a hot rollback journal.</returns>
    internal static ulong? Compute(
        string path,
        List<ulong>? hashes,
        CancellationToken cancellation,
        Action<uint, ReadOnlySpan<byte>>? visit = null
    )
    {
        if (!File.Exists(path) || HasHotJournal(path))
        {
            return null;
        }

        using FileStream main = Open(path);
        Span<byte> header = stackalloc byte[DatabaseHeader.Size];
        if (!TryFill(main, header) || !header.StartsWith("SQLite format 3\0"u8))
        {
            return null;
        }

        int declared = BinaryPrimitives.ReadUInt16BigEndian(header[16..]);
        int pageSize = declared == 1 ? FirstPage.PageSizeMax : declared;
        if (!FirstPage.IsPageSize(pageSize))
        {
            return null;
        }

        Dictionary<uint, ulong> inWal = [];
        uint size = ReadWal(path + "-wal", pageSize, header.ToArray(), inWal, cancellation)
            ?? BinaryPrimitives.ReadUInt32BigEndian(header[28..]);
        ulong digest = 0;
        byte[] page = new byte[pageSize];
        main.Position = 0;
        for (uint number = 1; number <= size && TryFill(main, page); number++)
        {
            cancellation.ThrowIfCancellationRequested();
            ulong hash = inWal.ContainsKey(number) ? 0 : HashPage(number, page);
            hashes?.Add(hash);
            visit?.Invoke(number, page);
            digest = unchecked(digest + hash);
        }

        foreach ((uint number, ulong hash) in inWal)
        {
            digest = unchecked(digest + (number <= size ? hash : 0));
        }

        return digest;
    }

    /// <summary>Computes the digest of a database in the replica.</summary>
    internal static ulong Compute(ITreeContent database, CancellationToken cancellation)
    {
        ulong digest = 0;
        byte[] page = new byte[database.Pages!.PageSize];
        for (uint number = 1; number <= database.Pages.PageCount; number++)
        {
            cancellation.ThrowIfCancellationRequested();
            database.Read((number - 1L) * page.Length, page);
            digest = unchecked(digest + HashPage(number, page));
        }

        return digest;
    }

    /// <summary>Whether a transaction was interrupted. A journal whose header is zeroed doesn't count.</summary>
    internal static bool HasHotJournal(string path)
    {
        if (!File.Exists(path + "-journal"))
        {
            return false;
        }

        using FileStream journal = Open(path + "-journal");
        return journal.ReadByte() > 0;
    }

    // Collects the hashes of the committed pages. Returns the database size after the last commit, or null if the WAL
    // contains no commit.
    private static uint? ReadWal(
        string path,
        int pageSize,
        byte[] databaseHeader,
        Dictionary<uint, ulong> committed,
        CancellationToken cancellation
    )
    {
        const uint Magic = 0x377F0682;
        if (!File.Exists(path))
        {
            return null;
        }

        using FileStream wal = Open(path);
        byte[] header = new byte[HeaderBytes];
        if (!TryFill(wal, header) || (BinaryPrimitives.ReadUInt32BigEndian(header) & ~1U) != Magic)
        {
            return null;
        }

        bool isBigEndian = (header[3] & 1) != 0;
        ulong checksum = WalChecksum.Add(0, header.AsSpan(0, 24), isBigEndian);
        byte[] frame = new byte[FrameHeaderBytes + pageSize];
        List<(uint Number, ulong Hash)> pending = [];
        uint? size = null;
        while (TryFill(wal, frame) && frame.AsSpan(8, 8).SequenceEqual(header.AsSpan(16, 8)))
        {
            cancellation.ThrowIfCancellationRequested();
            ReadOnlySpan<byte> page = frame.AsSpan(FrameHeaderBytes);
            checksum = WalChecksum.Add(checksum, frame.AsSpan(0, 8), isBigEndian);
            checksum = WalChecksum.Add(checksum, page, isBigEndian);
            if (checksum != BinaryPrimitives.ReadUInt64BigEndian(frame.AsSpan(16)))
            {
                break;
            }

            uint number = BinaryPrimitives.ReadUInt32BigEndian(frame);
            pending.Add((number, HashPage(number, page)));
            if (number == 1)
            {
                page[..databaseHeader.Length].CopyTo(databaseHeader);
            }

            if (BinaryPrimitives.ReadUInt32BigEndian(frame.AsSpan(4)) is > 0 and uint sizeAfter)
            {
                pending.ForEach(each => committed[each.Number] = each.Hash);
                pending.Clear();
                size = DatabaseHeader.LimitSize(databaseHeader, sizeAfter);
            }
        }

        return size;
    }

    private static FileStream Open(string path) =>
        new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 1 << 16);

    private static bool TryFill(FileStream file, Span<byte> to) =>
        file.ReadAtLeast(to, to.Length, throwOnEndOfStream: false) == to.Length;
}
