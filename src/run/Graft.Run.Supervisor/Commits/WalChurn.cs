namespace Graft.Run.Supervisor;

/// <summary>Detects that SQLite recreates a WAL so often that <c>--keep-wal</c> would help.</summary>
internal sealed class WalChurn
{
    internal const int DeletionsPerMinuteMin = 1000;

    private const int MinuteMilliseconds = 60_000;

    private long _countedSince;
    private int _deletions;
    private bool _isReported;

    /// <summary>Starts a new count once a minute.</summary>
    /// <param name="now">The time in milliseconds.</param>
    internal void Poll(long now)
    {
        if (now - _countedSince >= MinuteMilliseconds)
        {
            (_countedSince, _deletions) = (now, 0);
        }
    }

    /// <summary>Counts a deletion of the WAL. Returns true once, when the threshold is first reached.</summary>
    internal bool RecordDeletion()
    {
        if (_isReported)
        {
            return false;
        }

        _isReported = ++_deletions == DeletionsPerMinuteMin;
        return _isReported;
    }
}
