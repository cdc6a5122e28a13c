using System.Buffers.Binary;

namespace Graft.Run.Supervisor.Tests;

/// <summary>SQLite's file formats, written independently of the guard's readers.</summary>
internal static class ModelFormat
{
    internal const int WalHeaderSize = 32;

    /// <summary>Stands for freelist pages, which SQLite overwrites without journaling them.</summary>
    internal static bool IsFreePage(int number) => number % 5 == 0;

    internal static int PageSizeOf(ReadOnlySpan<byte> database) =>
        database.Length < 100 ? 0
        : BinaryPrimitives.ReadUInt16BigEndian(database[16..]) is not 1 and var size ? size
        : 65536;

    internal static int PagesOf(ReadOnlySpan<byte> database) =>
        database.Length < 100 ? 0 : BinaryPrimitives.ReadInt32BigEndian(database[28..]);

    internal static bool IsWal(ReadOnlySpan<byte> database) => database.Length >= 100 && database[19] == 2;

    /// <summary>Returns the database in a main file, without the unused end of the file.</summary>
    internal static byte[] Read(ModelFile main) => main.Read(0, PagesOf(main.Bytes) * PageSizeOf(main.Bytes));

    /// <summary>Fills a part of a page with incompressible bytes, so that a transaction spans log entries.</summary>
    internal static void Fill(Span<byte> page, ulong content)
    {
        for (int at = 104; at < 360; at += sizeof(ulong))
        {
            BinaryPrimitives.WriteUInt64LittleEndian(page[at..], content);
            content = unchecked((content * 6364136223846793005) + 1442695040888963407);
        }
    }

    internal static void WriteHeader(Span<byte> database, int pageSize, bool isWal)
    {
        "SQLite format 3\0"u8.CopyTo(database);
        BinaryPrimitives.WriteUInt16BigEndian(database[16..], (ushort)(pageSize == 65536 ? 1 : pageSize));
        database[18] = database[19] = (byte)(isWal ? 2 : 1);
        BinaryPrimitives.WriteInt32BigEndian(database[28..], database.Length / pageSize);
    }

    /// <summary>Hashes the contents that a query can see.</summary>
    internal static ulong Hash(ReadOnlySpan<byte> database)
    {
        int pageSize = PageSizeOf(database);
        ulong hash = (ulong)database.Length;
        for (int number = 1; pageSize > 0 && number * pageSize <= database.Length; number++)
        {
            ulong content = BinaryPrimitives.ReadUInt64LittleEndian(database[(((number - 1) * pageSize) + 104)..]);
            hash = IsFreePage(number) ? hash : unchecked(((hash ^ content) * 1099511628211) + (hash >> 31));
        }

        return hash;
    }

    internal static long FrameAt(uint frame, int pageSize) => WalHeaderSize + ((frame - 1L) * (pageSize + 24));

    internal static byte[] WalHeader(int pageSize, ulong salt)
    {
        byte[] header = new byte[WalHeaderSize];
        BinaryPrimitives.WriteUInt32BigEndian(header, 0x377F0682);
        BinaryPrimitives.WriteInt32BigEndian(header.AsSpan(8), pageSize);
        BinaryPrimitives.WriteUInt64BigEndian(header.AsSpan(16), salt);
        BinaryPrimitives.WriteUInt64BigEndian(header.AsSpan(24), WalChecksum.Add(0, header.AsSpan(0, 24), false));
        return header;
    }

    /// <summary>Returns the header of the next frame, and advances the checksum.</summary>
    internal static byte[] FrameHeader(int number, int commit, ulong salt, ReadOnlySpan<byte> page, ref ulong checksum)
    {
        byte[] header = new byte[24];
        BinaryPrimitives.WriteInt32BigEndian(header, number);
        BinaryPrimitives.WriteInt32BigEndian(header.AsSpan(4), commit);
        checksum = WalChecksum.Add(WalChecksum.Add(checksum, header.AsSpan(0, 8), false), page, false);
        BinaryPrimitives.WriteUInt64BigEndian(header.AsSpan(8), salt);
        BinaryPrimitives.WriteUInt64BigEndian(header.AsSpan(16), checksum);
        return header;
    }

    /// <summary>Reads a WAL up to its last valid commit.</summary>
    internal static WalState Recover(ModelFile? wal, int pageSize)
    {
        if (wal is not { Length: >= WalHeaderSize })
        {
            return default;
        }

        var state = new WalState(BinaryPrimitives.ReadUInt64BigEndian(wal.Bytes[16..]), 0, 0, 0);
        ulong checksum = BinaryPrimitives.ReadUInt64BigEndian(wal.Bytes[24..]);
        for (uint frame = 1; FrameAt(frame + 1, pageSize) <= wal.Length; frame++)
        {
            ReadOnlySpan<byte> bytes = wal.Bytes.Slice((int)FrameAt(frame, pageSize), 24 + pageSize);
            int number = BinaryPrimitives.ReadInt32BigEndian(bytes);
            int commit = BinaryPrimitives.ReadInt32BigEndian(bytes[4..]);
            if (!bytes.StartsWith(FrameHeader(number, commit, state.Salt, bytes[24..], ref checksum)))
            {
                break;
            }

            state = commit == 0 ? state : new WalState(state.Salt, checksum, frame, (uint)commit);
        }

        return state;
    }

    /// <summary>Returns the latest version of each page in the frames after those that were checkpointed.</summary>
    internal static SortedDictionary<int, byte[]> ReadFrames(ModelFile? wal, int pageSize, WalState state, uint after)
    {
        SortedDictionary<int, byte[]> pages = [];
        for (uint frame = after + 1; frame <= state.Frames; frame++)
        {
            int number = BinaryPrimitives.ReadInt32BigEndian(wal!.Read(FrameAt(frame, pageSize), 4));
            if (number <= state.Pages)
            {
                pages[number] = wal.Read(FrameAt(frame, pageSize) + 24, pageSize);
            }
        }

        return pages;
    }

    /// <summary>Returns the database as a reader sees it.</summary>
    internal static byte[] Read(ModelFile main, ModelFile? wal, WalState state, uint backfilled)
    {
        int pageSize = PageSizeOf(main.Bytes);
        byte[] database = state.Frames == 0 ? Read(main) : main.Read(0, (int)state.Pages * pageSize);
        foreach ((int number, byte[] page) in ReadFrames(wal, pageSize, state, backfilled))
        {
            page.CopyTo(database, (number - 1) * pageSize);
        }

        return database;
    }

    /// <summary>Encodes one copy of the WAL index header.</summary>
    internal static byte[] IndexHeader(WalState state)
    {
        byte[] header = new byte[48];
        header[12] = 1;
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(16), state.Frames);
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(20), state.Pages);
        BinaryPrimitives.WriteUInt64LittleEndian(header.AsSpan(24), ulong.RotateLeft(state.Checksum, 32));
        BinaryPrimitives.WriteUInt64BigEndian(header.AsSpan(32), state.Salt);
        ulong checksum = WalChecksum.Add(0, header.AsSpan(0, 40), false);
        BinaryPrimitives.WriteUInt64LittleEndian(header.AsSpan(40), ulong.RotateLeft(checksum, 32));
        return header;
    }

    /// <summary>Returns null if the index needs recovery.</summary>
    internal static WalState? ReadIndex(ModelFile index)
    {
        ReadOnlySpan<byte> bytes = index.Read(0, 96);
        return bytes[12] == 0 || !bytes[..48].SequenceEqual(bytes[48..])
            ? null
            : new WalState(
                BinaryPrimitives.ReadUInt64BigEndian(bytes[32..]),
                ulong.RotateLeft(BinaryPrimitives.ReadUInt64LittleEndian(bytes[24..]), 32),
                BinaryPrimitives.ReadUInt32LittleEndian(bytes[16..]),
                BinaryPrimitives.ReadUInt32LittleEndian(bytes[20..])
            );
    }
}
