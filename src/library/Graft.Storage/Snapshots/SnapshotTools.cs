using System.Buffers;

namespace Graft.Storage;

/// <summary>Inspects a snapshot file at any path, without modifying it.</summary>
internal static class SnapshotTools
{
    // The size of each disk read, which is independent of the snapshot's chunk size.
    private const int ReadBytes = 64 * 1024;
    private const int ReadsMax = 3;

    /// <summary>Returns the metadata of a snapshot file. Verifies the header and footer, but not the content.</summary>
    /// <exception cref="SnapshotException">The file is corrupt, incomplete or in an unknown format.</exception>
    /// <exception cref="DiskException">The file can't be opened or read.</exception>
    public static SnapshotDescription Describe(IDisk disk, string file)
    {
        ArgumentNullException.ThrowIfNull(disk);
        using IDiskFile open = disk.Open(file, DiskAccess.Read);
        return Describe(file, open, SnapshotExpectation.Anything, out _);
    }

    /// <summary>Opens a snapshot outside any store, for restoring. Verifies the header and footer.</summary>
    /// <param name="disk">
    /// The disk that contains the file. The file must remain there until the reader is disposed.
    /// </param>
    /// <param name="file">The path, which may have any name.</param>
    /// <exception cref="SnapshotException">The file is corrupt, incomplete or in an unknown format.</exception>
    /// <exception cref="DiskException">The file can't be opened or read.</exception>
    internal static SnapshotReader Open(IDisk disk, string file)
    {
        ArgumentNullException.ThrowIfNull(disk);
        IDiskFile open = disk.Open(file, DiskAccess.Read);
        try
        {
            SnapshotDescription description = Describe(
                file,
                open,
                SnapshotExpectation.Anything,
                out SnapshotHeader header
            );
            return new SnapshotReader(store: null, file, open, description, header);
        }
        catch
        {
            open.Dispose();
            throw;
        }
    }

    /// <summary>Verifies the whole file, and returns its metadata or the first fault and its offset.</summary>
    /// <exception cref="DiskException">
    /// The file can't be opened. A read error is returned as a fault instead.
    /// </exception>
    public static SnapshotVerdict Verify(IDisk disk, string file)
    {
        ArgumentNullException.ThrowIfNull(disk);
        return Verify(disk, file, SnapshotExpectation.Anything);
    }

    internal static SnapshotVerdict Verify(IDisk disk, string file, SnapshotExpectation expectation)
    {
        using IDiskFile open = disk.Open(file, DiskAccess.Read);
        using var parser = new SnapshotParser(expectation);
        SnapshotFault? fault = Parse(open, parser) ?? parser.CheckEnd();
        if (fault is not null)
        {
            return new SnapshotVerdict(file, null, fault);
        }

        SnapshotHeader header = parser.Header!;
        return new SnapshotVerdict(file, DescriptionOf(header, parser.Footer!.Value), null);
    }

    /// <summary>Reads and verifies the header and footer, and checks that the lengths are consistent.</summary>
    internal static SnapshotDescription Describe(
        string file,
        IDiskFile open,
        SnapshotExpectation expectation,
        out SnapshotHeader header
    )
    {
        SnapshotFault? fault = ReadEnds(open, expectation, out SnapshotHeader? read, out SnapshotFooter footer);
        header = fault is null ? read! : throw SnapshotException.Of(file, fault);
        return DescriptionOf(header, footer);
    }

    // Retry, so that a transient read error isn't treated as corruption. A corrupt snapshot is set aside, which loses
    // all compacted entries, and a single voter can't fetch them from elsewhere.
    private static int ReadWithRetry(IDiskFile file, Span<byte> bytes, long offset)
    {
        for (int left = ReadsMax; ; left--)
        {
            try
            {
                return file.Read(bytes, offset);
            }
            catch (DiskException) when (left > 1) { }
        }
    }

    private static SnapshotFault? Parse(IDiskFile file, SnapshotParser parser)
    {
        byte[] buffer = ArrayPool<byte>.Shared.Rent(ReadBytes);
        try
        {
            while (true)
            {
                int read = ReadWithRetry(file, buffer.AsSpan(0, ReadBytes), parser.Position);
                if (read == 0)
                {
                    return null;
                }

                ReadOnlySpan<byte> rest = buffer.AsSpan(0, read);
                while (parser.TryTake(ref rest, out SnapshotFault? fault) || fault is not null)
                {
                    if (fault is not null)
                    {
                        return fault;
                    }
                }
            }
        }
        catch (DiskException exception)
        {
            return SnapshotFormat.Damaged(parser.Position, "readable data", $"the disk error \"{exception.Message}\"");
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    private static SnapshotFault? ReadEnds(
        IDiskFile file,
        SnapshotExpectation expectation,
        out SnapshotHeader? header,
        out SnapshotFooter footer
    )
    {
        (header, footer) = (null, default);
        Span<byte> prefix = stackalloc byte[SnapshotFormat.PrefixBytes];
        int read = file.ReadAll(prefix, 0);
        if (read < prefix.Length)
        {
            return SnapshotFormat.Damaged(0, "a complete header", $"the end of the file at byte {read}");
        }

        if (SnapshotFormat.ReadPrefix(prefix, out int headerBytes) is { } noHeader)
        {
            return noHeader;
        }

        byte[] bytes = new byte[headerBytes];
        read = file.ReadAll(bytes, 0);
        if (read < headerBytes)
        {
            return SnapshotFormat.Damaged(0, "a complete header", $"the end of the file at byte {read}");
        }

        if (SnapshotFormat.ReadHeader(bytes, expectation, out header) is { } badHeader)
        {
            return badHeader;
        }

        Span<byte> end = stackalloc byte[SnapshotFormat.FooterBytes];
        long offset = file.Length - end.Length;
        if (offset < headerBytes || file.ReadAll(end, offset) < end.Length)
        {
            return SnapshotFormat.Damaged(
                headerBytes,
                "a complete chunk or footer",
                $"the end of the file at byte {file.Length}"
            );
        }

        if (SnapshotFormat.ReadFooter(header!, end, offset, out footer) is { } badFooter)
        {
            return badFooter;
        }

        // Check that the content length is within the file first, so that the arithmetic can't overflow.
        long content = footer.ContentBytes;
        bool fits =
            content >= 0
            && content <= offset
            && headerBytes + content + (header!.ChunksOf(content) * SnapshotFormat.ChunkHeaderBytes) == offset;
        return fits
            ? null
            : SnapshotFormat.Damaged(offset + 16, "a content length that matches the file length", $"{content}");
    }

    private static SnapshotDescription DescriptionOf(SnapshotHeader header, SnapshotFooter footer) =>
        new(
            header.Cluster,
            header.Group,
            header.Snapshot with
            {
                Bytes = footer.FileBytes,
            },
            footer.ContentBytes,
            header.ChunkBytes,
            header.ChunksOf(footer.ContentBytes)
        );
}
