namespace Graft.DatabasePages;

// Some applications copy a file to a backup before they rewrite the file in place. Until the rewrite ends, only the
// backup has complete contents. Any other file that was closed before the rewrite may be that backup.
internal sealed partial class ChangeTracker
{
    private long _lastClosedAt;

    /// <summary>
    /// Returns when the backup of a file may have been closed, or 0 unless the file was written since its last close.
    /// </summary>
    internal long FindBackup(DirtyPath entry)
    {
        lock (_gate)
        {
            return entry.WrittenAt > entry.ClosedAt ? entry.BackupClosedAt : 0;
        }
    }

    /// <summary>Returns whether a file was written since its last close.</summary>
    internal bool IsBeingWritten(DirtyPath entry)
    {
        lock (_gate)
        {
            return entry.WrittenAt > entry.ClosedAt;
        }
    }

    private void OnWritten(TreePath path)
    {
        DirtyPath entry = Mark(path);
        if (entry.WrittenAt <= entry.ClosedAt)
        {
            entry.BackupClosedAt = _lastClosedAt > entry.ClosedAt ? _lastClosedAt : 0;
        }

        entry.ModifiedAt = entry.WrittenAt = _sequence;
    }

    private void OnClosed(TreePath path)
    {
        Require(path).ClosedAt = _lastClosedAt = _sequence;
        _writers.MarkClosed(path);
    }
}
