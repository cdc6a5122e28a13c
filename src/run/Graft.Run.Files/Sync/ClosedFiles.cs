namespace Graft.Run.Files;

/// <summary>Schedules background scans of the files that were only partly compared after a close.</summary>
/// <remarks>The writer may have been an outside process. Only <see cref="IsDue"/> is thread-safe.</remarks>
internal sealed class ClosedFiles(EntryInodes inodes, TimeProvider time)
{
    // An application may close a huge log before every commit, so a pause lasts this many times as long as a scan.
    private const int PauseFactor = 10;

    private readonly HashSet<ulong> _pending = [];
    private volatile bool _hasPending;
    private long _startedAt;
    private long _pauseEndsAt;

    internal bool IsDue => _hasPending && time.GetTimestamp() >= Volatile.Read(ref _pauseEndsAt);

    internal void Add(ulong inode)
    {
        _pending.Add(inode);
        _hasPending = true;
    }

    /// <summary>Returns the current paths of the files, and forgets the files.</summary>
    internal TreePath[] BeginScan()
    {
        TreePath[] paths = [.. _pending.Select(inodes.Find).OfType<TreePath>()];
        _pending.Clear();
        _hasPending = false;
        _startedAt = time.GetTimestamp();
        return paths;
    }

    /// <summary>Begins a pause of at least one second.</summary>
    internal void EndScan()
    {
        long now = time.GetTimestamp();
        Volatile.Write(ref _pauseEndsAt, now + Math.Max(time.TimestampFrequency, (now - _startedAt) * PauseFactor));
    }
}
