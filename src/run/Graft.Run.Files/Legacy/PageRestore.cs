using System.Buffers.Binary;
using Graft.Storage;

namespace Graft.Run.Files;

/// <summary>Restores the databases from a snapshot into new files, leaving the current ones untouched.</summary>
internal sealed class PageRestore(PageFiles files, ulong generation)
{
    private const int SetBytesMax = 8 << 20;

    // The journal number that seeds the checksums of the parts file. Any number works, because only the process that
    // wrote the file reads it.
    private const ulong PartsNumber = 0;

    private long _partsLength;

    internal ulong Generation => generation;

    internal LastRun Run { get; private set; }

    internal IReadOnlyList<PageDatabase> Databases { get; private set; } = [];

    /// <summary>Whether the snapshot contains incomplete transactions.</summary>
    internal bool HasParts => _partsLength > 0;

    /// <summary>Reads a snapshot after its magic number.</summary>
    internal void Read(Stream from)
    {
        using var reader = new BinaryReader(from, System.Text.Encoding.UTF8, leaveOpen: true);
        (Run, Databases) = CatalogCodec.Read(reader);
        var opened = new Dictionary<int, (PageDatabase Database, IDiskFile File)>();
        try
        {
            foreach (PageDatabase database in Databases)
            {
                opened.Add(database.Id, (database, files.Create(generation, database)));
            }

            byte[] head = new byte[2 * sizeof(int)];
            while (true)
            {
                from.ReadExactly(head);
                int id = BinaryPrimitives.ReadInt32LittleEndian(head);
                if (id == 0)
                {
                    break;
                }

                int length = BinaryPrimitives.ReadInt32LittleEndian(head.AsSpan(sizeof(int)));
                if (length is < 0 or > SetBytesMax || !opened.TryGetValue(id, out (PageDatabase, IDiskFile) to))
                {
                    throw new InvalidDataException(
                        $"The snapshot is corrupt: a page set has an invalid length ({length} bytes) or an unknown "
                            + $"database ID ({id})."
                    );
                }

                byte[] set = new byte[length];
                from.ReadExactly(set);
                Write(to.Item1, to.Item2, set);
            }

            ReadParts(from);

            foreach ((PageDatabase database, IDiskFile file) in opened.Values)
            {
                file.SetLength((long)database.Size * database.PageSize);
            }
        }
        finally
        {
            foreach ((_, IDiskFile file) in opened.Values)
            {
                file.Dispose();
            }
        }
    }

    /// <summary>Visits the commands of the incomplete transactions, in log order.</summary>
    internal void ForEachPart(Action<ReadOnlyMemory<byte>> visit)
    {
        using IDiskFile file = files.OpenParts();
        var reader = new JournalReader(PartsNumber, file, _partsLength);
        while (reader.TryRead(out _, out ReadOnlyMemory<byte> part))
        {
            visit(part);
        }

        if (reader.Position != _partsLength)
        {
            throw new InvalidDataException(
                "Failed to read the incomplete transactions that were restored from a snapshot: "
                    + "the temporary file is corrupt or truncated."
            );
        }
    }

    internal void Flush()
    {
        foreach (PageDatabase database in Databases)
        {
            using IDiskFile? file = files.TryOpen(generation, database, DiskAccess.ReadWrite);
            file?.Flush();
        }
    }

    private void ReadParts(Stream from)
    {
        Journal? parts = null;
        try
        {
            byte[] head = new byte[sizeof(int)];
            while (true)
            {
                from.ReadExactly(head);
                int length = BinaryPrimitives.ReadInt32LittleEndian(head);
                if (length == 0)
                {
                    break;
                }

                if (length is < 0 or > SetBytesMax)
                {
                    throw new InvalidDataException(
                        $"The snapshot is corrupt: a transaction part has an invalid length ({length} bytes)."
                    );
                }

                byte[] part = new byte[length];
                from.ReadExactly(part);
                parts ??= Journal.Begin(PartsNumber, files.CreateParts());
                parts.Add(RecordKind.Command, part);
                parts.Write();
            }

            _partsLength = parts?.Length ?? 0;
        }
        finally
        {
            parts?.Dispose();
        }
    }

    private static void Write(PageDatabase database, IDiskFile file, byte[] set)
    {
        byte[] pages = [];
        if (
            PageSet.TryRead(set) is not { } pageSet
            || !pageSet.TryUnpack(pages = new byte[pageSet.Count * database.PageSize])
        )
        {
            throw new InvalidDataException(
                $"The snapshot is corrupt: pages of database '{database.Name}' cannot be decompressed."
            );
        }

        for (int place = 0; place < pageSet.Count; place++)
        {
            file.Write(
                pages.AsSpan(place * database.PageSize, database.PageSize),
                (long)(pageSet[place] - 1) * database.PageSize
            );
        }
    }
}
