using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text;
using Graft.Run.Supervisor;
using Graft.Storage;
using Microsoft.Win32.SafeHandles;

namespace Graft.Run;

/// <summary>
/// Records which contents of this machine's database file were replicated, so that a later start can distinguish an
/// outdated file, which may be replaced, from one that was modified outside of Graft.
/// </summary>
/// <remarks>
/// The record has 32 bytes: the <see cref="ContentDigest"/> after the last commit, the digest before that commit (a
/// crash can keep the application from completing a commit that a quorum has stored), and the boot ID while a run is in
/// progress. Each commit rewrites the record, but only the first write of a run is fsynced. At worst, a missing or
/// outdated record causes an unnecessary copy to be kept.
/// </remarks>
/// <param name="recordPath">The path of the record, in the node's data directory.</param>
/// <param name="boot">The current boot.</param>
internal sealed class ReplicatedContent(string recordPath, MachineBoot boot) : ICommitObserver, IDisposable
{
    private const int RecordBytes = 32;

    // After a crash or power failure, the database's change time on disk can be this much later than the record's.
    private static readonly TimeSpan WriteBackDelay = TimeSpan.FromSeconds(30);

    private readonly List<ulong> _hashes = [];
    private List<(uint Number, ulong Hash)> _pending = [];
    private List<(uint Number, ulong Hash)> _lastCommit = [];
    private SafeFileHandle? _record;
    private int _pageSize;
    private ulong _current;
    private ulong _previous;

    /// <summary>
    /// Whether the supervisor found that the file was replaced. Only its digest can then show that it is replicated.
    /// </summary>
    internal bool IsForeign { get; set; }

    /// <summary>Called after the first commit of each run.</summary>
    internal Action? Replicated { get; init; }

    // Version 0.2.0 wrote no record.
    private bool HasRecord => File.Exists(recordPath);

    public void Dispose()
    {
        _record?.Dispose();
        _record = null;
    }

    public void Add(ReadOnlySpan<uint> numbers, ReadOnlySpan<byte> pages)
    {
        for (int at = 0; at < numbers.Length; at++)
        {
            _pageSize = pages.Length / numbers.Length;
            _pending.Add((numbers[at], ContentDigest.HashPage(numbers[at], pages.Slice(at * _pageSize, _pageSize))));
        }
    }

    public void Commit(uint size)
    {
        _previous = _current;
        while (_hashes.Count > size)
        {
            _current = unchecked(_current - _hashes[^1]);
            _hashes.RemoveAt(_hashes.Count - 1);
        }

        while (_hashes.Count < size)
        {
            _hashes.Add(0);
        }

        foreach ((uint number, ulong hash) in CollectionsMarshal.AsSpan(_pending))
        {
            _current = unchecked(_current - _hashes[(int)number - 1] + hash);
            _hashes[(int)number - 1] = hash;
        }

        bool isFirst = _lastCommit.Count == 0;
        (_lastCommit, _pending) = (_pending, _lastCommit);
        _pending.Clear();
        try
        {
            Write(boot.Id);
            if (isFirst)
            {
                Replicated?.Invoke();
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // A quorum has stored the commit, so we must not fail here. Without an up-to-date record, the next start
            // keeps the file.
        }
    }

    public void Discard() => _pending.Clear();

    /// <summary>
    /// Starts a run with a database that the cluster doesn't have. The first commit contains all pages.
    /// </summary>
    internal void BeginEmpty()
    {
        Dispose();
        _hashes.Clear();
        _pending.Clear();
        _lastCommit.Clear();
        (_current, _previous) = (0, 0);
    }

    /// <summary>Starts a run with a file that was created from the replicated pages.</summary>
    /// <returns>The digest of the file.</returns>
    internal ulong Begin(string path, CancellationToken cancellation)
    {
        BeginEmpty();
        _previous = _current = ContentDigest.Compute(path, _hashes, cancellation) ?? 0;
        return _current;
    }

    /// <summary>Starts a run with an existing file that equals the replicated pages.</summary>
    /// <param name="digest">The file's <see cref="ContentDigest"/>.</param>
    /// <param name="hashes">The hashes of its pages.</param>
    internal void Begin(ulong digest, IEnumerable<ulong> hashes)
    {
        BeginEmpty();
        _hashes.AddRange(hashes);
        _previous = _current = digest;
    }

    /// <summary>Replaces the previous run's record with the current run's.</summary>
    internal void Save() => Write(boot.Id);

    /// <summary>Records that the run is still in progress. Thread-safe.</summary>
    internal void Touch()
    {
        try
        {
            if (_record is not null)
            {
                File.SetLastWriteTimeUtc(recordPath, TimeProvider.System.GetUtcNow().UtcDateTime);
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // At worst, the next start keeps a file unnecessarily.
        }
    }

    /// <summary>Ends the run. Call this after all of the run's processes have exited.</summary>
    internal void End(string path)
    {
        try
        {
            if (_record is not null && IsForeign)
            {
                // The file's times must not count as evidence after a restart of the node either.
                _previous = _current;
                Write(Guid.Empty);
                File.SetLastWriteTimeUtc(recordPath, DateTime.UnixEpoch);
            }
            else if (_record is not null)
            {
                // If the file contains the last commit, stop accepting the previous digest. From now on, a match would
                // mean that the commit was undone outside of Graft.
                _previous = HasLastCommit(path) ? _current : _previous;
                Write(Guid.Empty);
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The record is left in the same state as after a crash.
        }

        IsForeign = false;
        BeginEmpty();
    }

    /// <summary>Whether the file contains only data that the last run on this machine replicated.</summary>
    /// <param name="path">The main file.</param>
    /// <param name="digest">The file's <see cref="ContentDigest"/>.</param>
    internal bool Covers(string path, ulong? digest)
    {
        if (!HasRecord || File.ReadAllBytes(recordPath) is not { Length: RecordBytes } record)
        {
            return false;
        }

        return digest == BinaryPrimitives.ReadUInt64LittleEndian(record)
            || digest == BinaryPrimitives.ReadUInt64LittleEndian(record.AsSpan(8))
            || IsLeftByPowerFailure(path, new Guid(record.AsSpan(16)))
            || IsLeftInTransaction(path, wasInterrupted: record.AsSpan(16).ContainsAnyExcept((byte)0));
    }

    /// <summary>Whether the last run on this machine ended with a digest, and the file already existed then.</summary>
    /// <returns>False if the file system doesn't record creation times.</returns>
    internal bool IsRecordOf(string path, ulong digest) =>
        HasRecord
        && File.ReadAllBytes(recordPath) is { Length: RecordBytes } record
        && digest == BinaryPrimitives.ReadUInt64LittleEndian(record)
        && FileCalls.ReadCreationTime(Encoding.UTF8.GetBytes(path)) <= File.GetLastWriteTimeUtc(recordPath);

    private static bool TryReadChangeTime(string file, out DateTimeOffset changed)
    {
        FileStatus status = default;
        bool exists =
            SupervisorCommand.UnsupportedReason is null
            && Linux.TryExamine(Encoding.UTF8.GetBytes($"{file}\0"), isLink: false, out status);
        changed = status.Changed;
        return exists;
    }

    // A main file with a hot journal has no digest, and a rollback wouldn't restore its reused freelist pages. But if
    // neither file has changed since the run, both contain only replicated and uncommitted data.
    private bool IsLeftInTransaction(string path, bool wasInterrupted)
    {
        DateTimeOffset latest =
            new DateTimeOffset(File.GetLastWriteTimeUtc(recordPath)) + (wasInterrupted ? WriteBackDelay : default);
        return ContentDigest.HasHotJournal(path)
            && Array.TrueForAll([path, path + "-journal"], file =>
                TryReadChangeTime(file, out DateTimeOffset changed) && changed <= latest
            );
    }

    // Neither the database nor the record is fsynced on each commit, so they may not match after a power failure. But
    // if the system went down during a run and nothing has touched the files since, all of their contents come from
    // that run.
    private bool IsLeftByPowerFailure(string path, Guid bootOfRun)
    {
        if (bootOfRun == Guid.Empty || boot.Id == Guid.Empty || bootOfRun == boot.Id)
        {
            return false;
        }

        DateTimeOffset latest = new DateTimeOffset(File.GetLastWriteTimeUtc(recordPath)) + WriteBackDelay;
        return IsUntouched(path)
            && Array.TrueForAll([path + "-wal", path + "-journal"], file => !File.Exists(file) || IsUntouched(file));

        bool IsUntouched(string file) =>
            TryReadChangeTime(file, out DateTimeOffset changed) && changed <= latest && changed < boot.Started;
    }

    private bool HasLastCommit(string path)
    {
        if (!File.Exists(path) || File.Exists(path + "-wal"))
        {
            return false;
        }

        using SafeFileHandle file = File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete);
        byte[] page = new byte[_pageSize];
        return _lastCommit.TrueForAll(each =>
            RandomAccess.Read(file, page, (each.Number - 1L) * _pageSize) == _pageSize
            && ContentDigest.HashPage(each.Number, page) == _hashes[(int)each.Number - 1]
        );
    }

    private void Write(Guid bootOfRun)
    {
        Span<byte> record = stackalloc byte[RecordBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(record, _current);
        BinaryPrimitives.WriteUInt64LittleEndian(record[8..], _previous);
        bootOfRun.TryWriteBytes(record[16..]);
        if (_record is not null)
        {
            RandomAccess.Write(_record, record, 0);
            return;
        }

        // Fsync the first write of a run, because the boot ID must survive a power failure.
        Directory.CreateDirectory(Path.GetDirectoryName(recordPath)!);
        _record = File.OpenHandle(recordPath, FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite);
        try
        {
            RandomAccess.Write(_record, record, 0);
            FileSync.Flush(_record, recordPath);
        }
        catch (IOException)
        {
            _record.Dispose();
            _record = null;
            throw;
        }
    }
}
