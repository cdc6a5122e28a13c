using System.Buffers.Binary;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.Run.Files;

/// <summary>
/// Records which local files are copies of replicated versions, so that only those are ever overwritten or deleted
/// (docs/internals/directories.md). Thread-safe.
/// </summary>
/// <remarks>
/// Records are keyed by inode, so renames don't affect them. A lost record is safe: the file is then compared with the
/// replica, and moved aside if it differs. Failures to write the manifest are therefore retried later and not reported.
/// </remarks>
internal sealed class FileManifest : IDisposable
{
    private const string FileName = "program-tree";

    // The header and each record are three 64-bit numbers and a checksum.
    private const int RecordBytes = 28;

    // The bits of a key that depend only on the root. If two roots share them, a sweep merely drops fewer records.
    private const ulong RootMask = 0xFFF;

    // The stamp of a file that the mirror is writing, which matches any size and time.
    private const ulong AnyStamp = 0;

    // Matches no file, because real stamps are odd.
    private const ulong NoStamp = 2;

    // The application outlives the last heartbeat by less than this.
    private const long AfterHeartbeatNs = 3 * SyncContext.NsPerSecond;

    // A file that was written this close to an interruption may have been overwritten within the same clock tick.
    private const long BeforeHeartbeatNs = 10 * SyncContext.NsPerSecond;

    private readonly Lock _gate = new();
    private readonly IDisk _disk;
    private readonly Dictionary<ulong, Record> _records = [];
    private IDiskFile? _file;
    private long _length;
    private bool _generation;

    // The records of the import that is in progress, or null.
    private List<(ulong Key, ulong Stamp, ulong Version)>? _imported;

    // The number of records that were added, and how many of their files are durable.
    private long _recorded;
    private long _synced = -1;

    // Files with an earlier ctime are durable, and their records are accurate.
    private long _verifiedNs;

    // The start of the current or interrupted run, or 0.
    private long _runStartedNs;

    // When this node was last known to be running, or 0 after a clean shutdown.
    private long _heartbeatNs;

    /// <param name="disk">The node's data directory.</param>
    internal FileManifest(IDisk disk)
    {
        _disk = disk;
        try
        {
            Load();
        }
        catch (DiskException)
        {
            Close();
        }

        if (_file is null)
        {
            Rewrite();
        }
    }

    /// <summary>
    /// Whether recent files may differ from their records, because the node has restarted or a run was interrupted.
    /// </summary>
    internal bool NeedsVerification { get; private set; } = true;

    public void Dispose()
    {
        lock (_gate)
        {
            Close();
        }
    }

    /// <summary>Records that a file has the contents of a version.</summary>
    /// <param name="path">The file.</param>
    /// <param name="status">The file's metadata from before the contents were read, or after they were written.</param>
    /// <param name="version">The version in the tree.</param>
    internal void Add(TreePath path, in LocalStatus status, ulong version) =>
        Put(KeyOf(path, status), StampOf(status), version);

    /// <summary>Records that the mirror is about to write a file, so that a crash leaves nothing to preserve.</summary>
    internal void BeginWriting(TreePath path, in LocalStatus status) => Put(KeyOf(path, status), AnyStamp, 0);

    /// <summary>
    /// Withdraws <see cref="BeginWriting"/> before a file is deleted, because its inode number may be reused.
    /// </summary>
    internal void AbandonWriting(TreePath path, in LocalStatus status)
    {
        if (FindVersion(path, status) == 0)
        {
            Forget(path, status);
        }
    }

    /// <summary>Records that the tree is about to receive only a part of a file.</summary>
    internal void Forget(TreePath path, in LocalStatus status) => Put(KeyOf(path, status), NoStamp, 0);

    /// <summary>Returns whether a file is a copy of the entry's present contents.</summary>
    internal bool IsCurrent(TreePath path, in LocalStatus status, in TreeEntry entry) =>
        FindVersion(path, status) == entry.Version && status.Size == entry.Size && entry.Kind != TreeEntryKind.Database;

    /// <summary>Returns whether a file is a complete copy of some version.</summary>
    internal bool IsOrdinaryCopy(TreePath path, in LocalStatus status) =>
        FindVersion(path, status) > 0 && IsReplicated(path, status);

    /// <summary>Returns the version that a file certainly is a complete copy of, or 0.</summary>
    internal ulong FindVerifiedVersion(TreePath path, in LocalStatus status) =>
        IsUnverified(status) ? 0 : FindVersion(path, status) ?? 0;

    /// <summary>Returns whether a file contains nothing that wasn't replicated.</summary>
    internal bool IsReplicated(TreePath path, in LocalStatus status)
    {
        bool isLast =
            NeedsVerification
            && _runStartedNs != 0
            && status.ChangedNs >= Math.Max(_runStartedNs, _heartbeatNs - BeforeHeartbeatNs);
        return !isLast && FindVersion(path, status) is not null;
    }

    /// <summary>Returns the log index that published the contents of a file, or 0 if that is unknown.</summary>
    internal ulong FindIndex(TreePath path, in LocalStatus status) =>
        (FindVersion(path, status) ?? 0) >> TreeEntry.PositionBits;

    /// <summary>Lists the versions of which this machine has a copy, or had one until recently.</summary>
    internal HashSet<ulong> ListVersions()
    {
        lock (_gate)
        {
            return [.. _records.Values.Select(static record => record.Version)];
        }
    }

    /// <summary>Returns whether a file's record can't be trusted without comparing the contents.</summary>
    internal bool IsUnverified(in LocalStatus status) => NeedsVerification && status.ChangedNs >= _verifiedNs;

    /// <summary>
    /// Returns whether a crash or an interrupted run explains a difference, rather than an outside change.
    /// </summary>
    internal bool IsInterrupted(in LocalStatus status) =>
        NeedsVerification
        && _verifiedNs != 0
        && status.ChangedNs >= (_runStartedNs == 0 ? _verifiedNs : Math.Min(_verifiedNs, _runStartedNs))
        && status.ChangedNs <= _heartbeatNs + AfterHeartbeatNs;

    /// <summary>Records that all files have been checked, or are about to be imported.</summary>
    internal void MarkVerified(long nowNs)
    {
        lock (_gate)
        {
            NeedsVerification = false;
            _verifiedNs = _verifiedNs == 0 ? nowNs - SyncContext.TimestampErrorNs : _verifiedNs;
            (_runStartedNs, _heartbeatNs) = (0, nowNs);
            WriteHeader();
        }
    }

    internal void BeginRun(long nowNs)
    {
        lock (_gate)
        {
            MarkVerified(nowNs);
            _runStartedNs = nowNs - SyncContext.TimestampErrorNs;
            WriteHeader();
        }
    }

    /// <param name="nowNs">The time.</param>
    /// <param name="isComplete">Whether all of the run's changes were replicated.</param>
    internal void EndRun(long nowNs, bool isComplete)
    {
        lock (_gate)
        {
            (_runStartedNs, _heartbeatNs, NeedsVerification) = (isComplete ? 0 : _runStartedNs, nowNs, !isComplete);
            WriteHeader();
        }
    }

    /// <summary>Records that the node is running, or with 0 that it has stopped cleanly.</summary>
    internal void Heartbeat(long nowNs)
    {
        lock (_gate)
        {
            if (!NeedsVerification)
            {
                _heartbeatNs = nowNs;
                WriteHeader();
            }
        }
    }

    /// <summary>Makes the files durable, and limits the comparisons after a crash to later ones.</summary>
    /// <param name="verifiedNs">A time before which all changes have been recorded.</param>
    /// <param name="syncFiles">Flushes the file systems of the roots.</param>
    internal void Checkpoint(long verifiedNs, Action syncFiles)
    {
        long recorded = Volatile.Read(ref _recorded);
        if (recorded != _synced)
        {
            syncFiles();
            _synced = recorded;
        }

        lock (_gate)
        {
            if (!NeedsVerification)
            {
                _verifiedNs = Math.Max(_verifiedNs, verifiedNs);
                WriteHeader();
            }

            if (_file is null || _length / RecordBytes > (2 * _records.Count) + 1024)
            {
                Rewrite();
            }
        }
    }

    /// <summary>Postpones new records until <see cref="EndImport"/>.</summary>
    /// <remarks>
    /// If the import fails, another machine's import may delete or overwrite the files that it has sent. This machine
    /// then has their only copies, which the mirror must not discard.
    /// </remarks>
    internal void BeginImport()
    {
        lock (_gate)
        {
            _imported = [];
        }
    }

    /// <summary>Adds the postponed records if the import is complete, and otherwise drops them.</summary>
    internal void EndImport(bool isComplete)
    {
        List<(ulong Key, ulong Stamp, ulong Version)>? imported;
        lock (_gate)
        {
            (imported, _imported) = (isComplete ? _imported : null, null);
        }

        imported?.ForEach(record => Put(record.Key, record.Stamp, record.Version));
    }

    /// <summary>Begins a scan that looks up every file.</summary>
    internal void BeginSweep()
    {
        lock (_gate)
        {
            _generation = !_generation;
        }
    }

    /// <summary>Drops the records that weren't used since <see cref="BeginSweep"/>, whose files are gone.</summary>
    /// <param name="skippedRoots">
    /// The roots that weren't scanned. If one is added again, its import needs the records to recognize outdated files.
    /// </param>
    internal void EndSweep(IEnumerable<TreePath> skippedRoots)
    {
        HashSet<ulong> skipped = [.. skippedRoots.Select(TagOf)];
        lock (_gate)
        {
            foreach ((ulong key, Record record) in _records)
            {
                if (record.Generation != _generation && !skipped.Contains(key & RootMask))
                {
                    _records.Remove(key);
                }
            }
        }
    }

    private static ulong KeyOf(TreePath path, in LocalStatus status) =>
        TagOf(path.Root) | (XxHash3.HashToUInt64(path.Root.Bytes.Span, unchecked((long)status.Inode)) & ~RootMask);

    private static ulong TagOf(TreePath root) => XxHash3.HashToUInt64(root.Bytes.Span) & RootMask;

    private static ulong StampOf(in LocalStatus status)
    {
        ReadOnlySpan<long> fields = [status.Size, status.Attributes.ModifiedNs, (long)status.Kind];
        return XxHash3.HashToUInt64(MemoryMarshal.AsBytes(fields)) | 1;
    }

    private static void Encode(Span<byte> to, ulong first, ulong second, ulong third)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(to, first);
        BinaryPrimitives.WriteUInt64LittleEndian(to[8..], second);
        BinaryPrimitives.WriteUInt64LittleEndian(to[16..], third);
        BinaryPrimitives.WriteUInt32LittleEndian(to[24..], Crc32C.Of(to[..24]));
    }

    private static (ulong, ulong, ulong)? Decode(ReadOnlySpan<byte> from) =>
        BinaryPrimitives.ReadUInt32LittleEndian(from[24..]) == Crc32C.Of(from[..24])
            ? (
                BinaryPrimitives.ReadUInt64LittleEndian(from),
                BinaryPrimitives.ReadUInt64LittleEndian(from[8..]),
                BinaryPrimitives.ReadUInt64LittleEndian(from[16..])
            )
            : null;

    private ulong? FindVersion(TreePath path, in LocalStatus status)
    {
        ulong key = KeyOf(path, status);
        lock (_gate)
        {
            if (!_records.TryGetValue(key, out Record record))
            {
                return null;
            }

            _records[key] = record with { Generation = _generation };
            return record.Stamp == AnyStamp || record.Stamp == StampOf(status) ? record.Version : null;
        }
    }

    private void Put(ulong key, ulong stamp, ulong version)
    {
        Span<byte> bytes = stackalloc byte[RecordBytes];
        Encode(bytes, key, stamp, version);
        lock (_gate)
        {
            if (_imported is not null)
            {
                _imported.Add((key, stamp, version));
                return;
            }

            bool isKnown = _records.TryGetValue(key, out Record old) && (old.Stamp, old.Version) == (stamp, version);
            _records[key] = new Record(stamp, version, _generation);
            if (!isKnown)
            {
                _recorded++;
                Write(bytes, _length);
                _length += RecordBytes;
            }
        }
    }

    private void WriteHeader()
    {
        Span<byte> bytes = stackalloc byte[RecordBytes];
        EncodeHeader(bytes);
        Write(bytes, 0);
    }

    private void EncodeHeader(Span<byte> to) =>
        Encode(to, unchecked((ulong)_verifiedNs), unchecked((ulong)_runStartedNs), unchecked((ulong)_heartbeatNs));

    private void Write(ReadOnlySpan<byte> bytes, long offset)
    {
        try
        {
            _file?.Write(bytes, offset);
        }
        catch (DiskException)
        {
            Close();
        }
    }

    private void Load()
    {
        if (!_disk.FileExists(FileName))
        {
            return;
        }

        _file = _disk.Open(FileName, DiskAccess.ReadWrite);
        long end = _file.Length / RecordBytes * RecordBytes;
        byte[] buffer = new byte[2048 * RecordBytes];
        for (long offset = 0; offset < end; offset += buffer.Length)
        {
            Span<byte> chunk = buffer.AsSpan(0, (int)Math.Min(buffer.Length, end - offset));
            _file.ReadAll(chunk, offset);
            for (int at = 0; at < chunk.Length; at += RecordBytes)
            {
                if (Decode(chunk[at..]) is not var (first, second, third))
                {
                    continue;
                }

                if (offset + at == 0)
                {
                    (_verifiedNs, _runStartedNs, _heartbeatNs) = unchecked(((long)first, (long)second, (long)third));
                }
                else
                {
                    _records[first] = new Record(second, third, _generation);
                }
            }
        }

        _length = Math.Max(end, RecordBytes);
    }

    private void Rewrite()
    {
        const string Temporary = FileName + ".new";
        Close();
        byte[] bytes = new byte[(_records.Count + 1) * RecordBytes];
        EncodeHeader(bytes);
        int at = 0;
        foreach ((ulong key, Record record) in _records)
        {
            Encode(bytes.AsSpan(at += RecordBytes), key, record.Stamp, record.Version);
        }

        try
        {
            if (_disk.FileExists(Temporary))
            {
                _disk.Delete(Temporary);
            }

            using (IDiskFile fresh = _disk.Open(Temporary, DiskAccess.Create))
            {
                fresh.Write(bytes, 0);
                fresh.Flush();
            }

            _disk.Rename(Temporary, FileName);
            (_file, _length) = (_disk.Open(FileName, DiskAccess.ReadWrite), bytes.Length);
        }
        catch (DiskException)
        {
            // The next checkpoint tries again.
        }
    }

    private void Close()
    {
        _file?.Dispose();
        _file = null;
    }

    private readonly record struct Record(ulong Stamp, ulong Version, bool Generation);
}
