using System.Buffers.Binary;

namespace Graft.Run.Supervisor;

/// <summary>Reads a database's write-ahead log and WAL index (https://sqlite.org/walformat.html).</summary>
internal sealed class WalReader(IDatabaseFiles files)
{
    internal const int HeaderSize = 32;

    // The WAL index starts with two copies of its header, followed by the progress of checkpoints.
    private const int IndexHeaderSize = 48;
    private const int BackfilledAt = 96;
    private const int BackfillAttemptedAt = 128;

    // The latest frame of each page, among the frames of _indexed.
    private readonly Dictionary<uint, uint> _frames = [];
    private WalState _indexed;
    private ulong _headerChecksum;
    private bool _isBigEndian;

    /// <summary>The page size in the WAL's header, or 0 if there is no valid header.</summary>
    internal int PageSize { get; private set; }

    /// <summary>The salt in the WAL's header, or 0 if there is no valid header.</summary>
    internal ulong Salt { get; private set; }

    /// <summary>
    /// Whether a process uses the WAL index. Otherwise the next process discards the index and recovers the WAL. A
    /// connection that starts in exclusive locking mode has no index file.
    /// </summary>
    internal bool IsIndexLive =>
        files.Refresh(FileRole.Shared) && files.FindLock(SqliteLock.Connections) == LockKind.Read;

    /// <summary>Returns the offset of a frame's header. Frames are numbered from 1.</summary>
    internal long OffsetOf(uint frame) => HeaderSize + ((frame - 1L) * (PageSize + FrameHeader.Size));

    /// <summary>Looks up the WAL and reads its header. Returns false if there is no valid header.</summary>
    internal bool Load()
    {
        const uint Magic = 0x377F0682;
        Span<byte> header = stackalloc byte[HeaderSize];
        files.Refresh(FileRole.Wal);
        files.Read(FileRole.Wal, 0, header);
        _isBigEndian = (header[3] & 1) != 0;
        _headerChecksum = WalChecksum.Add(0, header[..24], _isBigEndian);
        int pageSize = BinaryPrimitives.ReadInt32BigEndian(header[8..]);
        bool isValid =
            (BinaryPrimitives.ReadUInt32BigEndian(header) & ~1U) == Magic
            && DatabaseHeader.IsPageSize(pageSize)
            && _headerChecksum == BinaryPrimitives.ReadUInt64BigEndian(header[24..]);
        (PageSize, Salt) = isValid ? (pageSize, BinaryPrimitives.ReadUInt64BigEndian(header[16..])) : default;
        return isValid;
    }

    internal FrameHeader ReadHeader(uint frame)
    {
        Span<byte> header = stackalloc byte[FrameHeader.Size];
        files.Read(FileRole.Wal, OffsetOf(frame), header);
        return FrameHeader.Read(header);
    }

    /// <summary>Reads a frame's page, or a part of it.</summary>
    internal void ReadPage(uint frame, Span<byte> to, int start = 0) =>
        files.Read(FileRole.Wal, OffsetOf(frame) + FrameHeader.Size + start, to);

    /// <summary>Returns whether a header and page have the checksum that continues the frames before them.</summary>
    internal bool HasValidChecksum(uint frame, ReadOnlySpan<byte> bytes)
    {
        ulong checksum = frame > 1 ? ReadFrameChecksum(frame - 1) : ReadHeaderChecksum();
        checksum = WalChecksum.Add(checksum, bytes[..8], _isBigEndian);
        return WalChecksum.Add(checksum, bytes[FrameHeader.Size..], _isBigEndian) == FrameHeader.Read(bytes).Checksum;

        // If a commit has left its checksum zero, the next writer continues from the value in the index.
        ulong ReadFrameChecksum(uint previous)
        {
            FrameHeader header = ReadHeader(previous);
            return
                header.IsCommitWithoutChecksum
                && IsIndexLive
                && TryReadIndex(out WalState state, out _)
                && state.Frames == previous
                ? state.Checksum
                : header.Checksum;
        }

        // A process outside the run may have reset the WAL since the last load.
        ulong ReadHeaderChecksum()
        {
            Span<byte> stored = stackalloc byte[sizeof(ulong)];
            files.Read(FileRole.Wal, HeaderSize - stored.Length, stored);
            return BinaryPrimitives.ReadUInt64BigEndian(stored);
        }
    }

    /// <summary>Returns whether a frame repeats the commit frame before it, as padding does.</summary>
    internal bool RepeatsCommit(uint frame)
    {
        const int Part = 512;
        Span<byte> bytes = stackalloc byte[2 * Part];
        (FrameHeader before, FrameHeader header) = (ReadHeader(frame - 1), ReadHeader(frame));
        bool isSame = (before.Page, before.Commit) == (header.Page, header.Commit);
        for (int start = 0; isSame && start < PageSize; start += Part)
        {
            ReadPage(frame - 1, bytes[..Part], start);
            ReadPage(frame, bytes[Part..], start);
            isSame = bytes[..Part].SequenceEqual(bytes[Part..]);
        }

        return isSame;
    }

    /// <summary>Invalidates a frame, so that recovery can't find a commit that includes the frame.</summary>
    /// <exception cref="IOException">The WAL can't be written.</exception>
    internal void Erase(uint frame)
    {
        if (
            OffsetOf(frame) < files.Length(FileRole.Wal)
            && files.Write(FileRole.Wal, OffsetOf(frame), stackalloc byte[FrameHeader.Size]) is not 0 and int error
        )
        {
            throw new IOException($"Could not write {files.Path}-wal (errno {error}).");
        }
    }

    /// <summary>
    /// Reads the published state from a live index. Returns false if a process is writing the index's header, died
    /// while doing so, or hasn't recovered the WAL yet.
    /// </summary>
    /// <param name="state">The state.</param>
    /// <param name="backfilled">The number of frames that readers expect to find in the main file.</param>
    internal bool TryReadIndex(out WalState state, out uint backfilled)
    {
        Span<byte> index = stackalloc byte[BackfilledAt + sizeof(uint)];
        files.Read(FileRole.Shared, 0, index);
        ReadOnlySpan<byte> header = index[..IndexHeaderSize];
        ulong high = BinaryPrimitives.ReadUInt32LittleEndian(header[24..]);
        state = new WalState(
            BinaryPrimitives.ReadUInt64BigEndian(header[32..]),
            (high << 32) | BinaryPrimitives.ReadUInt32LittleEndian(header[28..]),
            BinaryPrimitives.ReadUInt32LittleEndian(header[16..]),
            BinaryPrimitives.ReadUInt32LittleEndian(header[20..])
        );
        backfilled = BinaryPrimitives.ReadUInt32LittleEndian(index[BackfilledAt..]);
        ulong checksum = WalChecksum.Add(0, header[..40], isBigEndian: false);
        return header[12] != 0
            && header.SequenceEqual(index[IndexHeaderSize..BackfilledAt])
            && checksum >> 32 == BinaryPrimitives.ReadUInt32LittleEndian(header[40..])
            && (checksum & uint.MaxValue) == BinaryPrimitives.ReadUInt32LittleEndian(header[44..]);
    }

    /// <summary>
    /// Records in the index that the main file may contain these frames, so that <c>sqlite3_snapshot_open</c> rejects
    /// older snapshots. The caller must hold the checkpoint lock.
    /// </summary>
    internal bool TryMarkBackfillAttempt(uint frames)
    {
        Span<byte> bytes = stackalloc byte[sizeof(uint)];
        files.Read(FileRole.Shared, BackfillAttemptedAt, bytes);
        BinaryPrimitives.WriteUInt32LittleEndian(
            bytes,
            Math.Max(frames, BinaryPrimitives.ReadUInt32LittleEndian(bytes))
        );
        return files.Write(FileRole.Shared, BackfillAttemptedAt, bytes) == 0;
    }

    /// <summary>Returns the state that SQLite's recovery would find, given an earlier state of this WAL.</summary>
    internal WalState Recover(WalState known)
    {
        if (known.Frames == 0 || OffsetOf(known.Frames + 1) > files.Length(FileRole.Wal))
        {
            known = new WalState(Salt, _headerChecksum, 0, 0);
        }

        // A process that died in a large transaction leaves many valid frames. Read their pages only if a commit
        // follows.
        uint last = known.Frames;
        for (uint frame = last + 1; ReadHeader(frame) is { Page: not 0 } header && header.Salt == Salt; frame++)
        {
            last = header.Commit != 0 ? frame : last;
        }

        last = (uint)Math.Min(last, (files.Length(FileRole.Wal) - HeaderSize) / (PageSize + FrameHeader.Size));
        byte[] bytes = last > known.Frames ? new byte[FrameHeader.Size + PageSize] : [];
        ulong checksum = known.Checksum;
        for (uint frame = known.Frames + 1; frame <= last; frame++)
        {
            files.Read(FileRole.Wal, OffsetOf(frame), bytes);
            var header = FrameHeader.Read(bytes);
            checksum = WalChecksum.Add(checksum, bytes.AsSpan(0, 8), _isBigEndian);
            checksum = WalChecksum.Add(checksum, bytes.AsSpan(FrameHeader.Size), _isBigEndian);
            if (checksum != header.Checksum)
            {
                break;
            }

            known = header.Commit != 0 ? new WalState(Salt, checksum, frame, header.Commit) : known;
        }

        return known;
    }

    /// <summary>
    /// Reads the transaction that ends at a frame. Its writer has overwritten every frame after the last commit, so the
    /// nearest commit frame is where the transaction starts.
    /// </summary>
    /// <param name="last">The transaction's last frame.</param>
    /// <param name="pages">Receives the page number of each of the transaction's frames.</param>
    /// <returns>The committed state from which the writer started.</returns>
    internal WalState ReadTransaction(uint last, List<uint> pages)
    {
        WalState before = default;
        pages.Clear();
        for (uint frame = last; frame > 0; frame--)
        {
            FrameHeader header = ReadHeader(frame);
            if (frame < last && header.Commit != 0)
            {
                before = new WalState(Salt, header.Checksum, frame, header.Commit);
                break;
            }

            pages.Add(header.Page);
        }

        pages.Reverse();
        return before;
    }

    /// <summary>
    /// Computes the checksum of a commit whose last page isn't written yet. If a transaction has rewritten a page,
    /// SQLite fills in the checksums only afterwards (walRewriteChecksums in wal.c).
    /// </summary>
    /// <returns>Zero for a transaction so large that reading it would delay the renewal of the lease.</returns>
    internal ulong ComputeChecksum(in WalState before, uint last, ReadOnlySpan<byte> lastPage)
    {
        const int BytesMax = 16 << 20;
        if ((long)(last - before.Frames) * PageSize > BytesMax)
        {
            return 0;
        }

        byte[] bytes = new byte[FrameHeader.Size + PageSize];
        ulong checksum = before.Frames == 0 ? _headerChecksum : before.Checksum;
        for (uint frame = before.Frames + 1; frame <= last; frame++)
        {
            files.Read(FileRole.Wal, OffsetOf(frame), bytes);
            checksum = WalChecksum.Add(checksum, bytes.AsSpan(0, 8), _isBigEndian);
            checksum = WalChecksum.Add(
                checksum,
                frame < last ? bytes.AsSpan(FrameHeader.Size) : lastPage,
                _isBigEndian
            );
        }

        return checksum;
    }

    /// <summary>Prepares <see cref="FindFrame"/> for a state of this WAL.</summary>
    internal void Index(in WalState state)
    {
        if (state.Salt != _indexed.Salt || state.Frames < _indexed.Frames)
        {
            ForgetIndex();
        }

        for (uint frame = _indexed.Frames + 1; frame <= state.Frames; frame++)
        {
            _frames[ReadHeader(frame).Page] = frame;
        }

        _indexed = state;
    }

    internal void ForgetIndex()
    {
        _frames.Clear();
        _indexed = default;
    }

    /// <summary>Returns the latest frame of a page in the indexed state, or 0 if there is none.</summary>
    internal uint FindFrame(uint page) => _frames.GetValueOrDefault(page);
}
