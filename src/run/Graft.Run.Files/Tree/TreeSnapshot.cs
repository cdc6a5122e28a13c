using Graft.Pages;
using Snappier;

namespace Graft.Run.Files;

/// <summary>A snapshot of the tree: the tag and the pages of all store files (docs/internals/pages.md).</summary>
/// <param name="pin">The version, which is released with this object.</param>
internal sealed class TreeSnapshot(PagePin pin) : IStateImage
{
    /// <summary>"GPG2".</summary>
    internal const uint Magic = 0x32475047;

    private const int RunBytesMax = 256 << 10;
    private const int TagBytesMax = 16 << 20;

    private int _isDisposed;

    /// <summary>Reads a snapshot after its magic number into staged files, and verifies their checksums.</summary>
    /// <param name="from">The snapshot.</param>
    /// <param name="store">The store in which to stage the files.</param>
    /// <param name="files">Receives the files by ID. The caller must dispose them, also after a failure.</param>
    /// <returns>The tag.</returns>
    /// <exception cref="InvalidDataException">The snapshot is corrupt.</exception>
    internal static byte[] Read(Stream from, PageStore store, IDictionary<int, StagedFile> files)
    {
        using var reader = new BinaryReader(from, System.Text.Encoding.UTF8, leaveOpen: true);
        byte[] tag = new byte[reader.ReadInt32() is >= 0 and <= TagBytesMax and var length ? length : throw Corrupt()];
        from.ReadExactly(tag);
        (byte[] packed, byte[] pages) = (new byte[RunBytesMax], new byte[RunBytesMax]);
        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            (int id, int pageSize) = (reader.ReadInt32(), reader.ReadInt32());
            if (!FirstPage.IsPageSize(pageSize) || files.ContainsKey(id))
            {
                throw Corrupt();
            }

            files.Add(id, store.Stage(pageSize));
            ReadFile(reader, files[id], packed, pages);
        }

        return tag;
    }

    public ValueTask WriteAsync(Stream image, CancellationToken cancellation)
    {
        using var writer = new BinaryWriter(image, System.Text.Encoding.UTF8, leaveOpen: true);
        IReadOnlyList<int> ids = pin.Version.FileIds;
        writer.Write(Magic);
        writer.Write(pin.Version.Tag.Length);
        writer.Write(pin.Version.Tag.Span);
        writer.Write(ids.Count);
        (byte[] packed, byte[] pages) = (new byte[RunBytesMax], new byte[RunBytesMax]);
        foreach (int id in ids)
        {
            FileVersion file = pin.Version.File(id);
            writer.Write(id);
            writer.Write(file.PageSize);
            writer.Write(file.PageCount);
            writer.Write(file.Checksum);
            for (uint done = 0; done < file.PageCount; )
            {
                cancellation.ThrowIfCancellationRequested();
                uint count = (uint)Math.Min(file.PageCount - done, RunBytesMax / file.PageSize);
                Span<byte> run = pages.AsSpan(0, (int)count * file.PageSize);
                file.ReadMany(done + 1, run);
                WriteRun(writer, done + 1, count, run, packed);
                done += count;
            }

            writer.Write(0u);
        }

        return default;
    }

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 0)
        {
            pin.Dispose();
        }
    }

    private static InvalidDataException Corrupt() =>
        new("The snapshot of the application's files is corrupt: a length or checksum is wrong.");

    // A run that is as long as its pages is uncompressed.
    private static void WriteRun(BinaryWriter writer, uint first, uint count, ReadOnlySpan<byte> run, byte[] packed)
    {
        if (!run.ContainsAnyExcept((byte)0))
        {
            return;
        }

        if (Snappy.TryCompress(run, packed.AsSpan(0, run.Length), out int length) && length < run.Length)
        {
            run = packed.AsSpan(0, length);
        }

        writer.Write(first);
        writer.Write(count);
        writer.Write(run.Length);
        writer.Write(run);
    }

    private static void ReadFile(BinaryReader reader, StagedFile file, byte[] packed, byte[] pages)
    {
        (uint pageCount, ulong checksum) = (reader.ReadUInt32(), reader.ReadUInt64());
        for (uint first; (first = reader.ReadUInt32()) != 0; )
        {
            (long count, int length) = (reader.ReadUInt32(), reader.ReadInt32());
            long bytes = count * file.PageSize;
            if (
                first <= file.PageCount
                || first - 1 + count > pageCount
                || bytes > RunBytesMax
                || length < 0
                || length > bytes
            )
            {
                throw Corrupt();
            }

            reader.BaseStream.ReadExactly(packed, 0, length);
            PagePacking packing = length < bytes ? PagePacking.Snappy : PagePacking.None;
            if (!new PageSet(default, packed.AsMemory(0, length), packing).TryUnpack(pages.AsSpan(0, (int)bytes)))
            {
                throw Corrupt();
            }

            file.SetPageCount(first - 1);
            file.Append(pages.AsSpan(0, (int)bytes));
        }

        file.SetPageCount(pageCount);
        if (file.Checksum != checksum)
        {
            throw Corrupt();
        }
    }
}
