namespace Graft.Supervisor;

/// <summary>The changes to one ordinary file since the node last took its ranges.</summary>
internal sealed class WrittenFile
{
    private int _runningCalls;
    private long _endedNs;

    /// <summary>The current time, in nanoseconds since the Unix epoch.</summary>
    internal static long NowNs => (DateTime.UtcNow - DateTime.UnixEpoch).Ticks * TimeSpan.NanosecondsPerTick;

    internal RangeSet Ranges { get; } = new();

    /// <summary>The ranges of the calls that may have been running when the ranges were last taken.</summary>
    internal List<ByteRange> Unfinished { get; set; } = [];

    /// <summary>Whether a process may overwrite data without the supervisor seeing the call.</summary>
    internal bool IsUntracked { get; set; }

    /// <summary>Whether a process may add data at the end without the supervisor seeing the call.</summary>
    internal bool HasAppender { get; private set; }

    /// <summary>Whether one appender is a redirected stream, which appends only while it is at the end.</summary>
    internal bool HasStream { get; private set; }

    /// <summary>Whether the file has ever had a writable shared mapping.</summary>
    internal bool IsMapped { get; set; }

    /// <summary>The thread that last mapped the file, or 0 once that mapping is known to be gone.</summary>
    internal int Mapper { get; set; }

    /// <summary>When the ranges were last taken, in nanoseconds since the Unix epoch.</summary>
    internal long TakenNs { get; set; }

    /// <summary>The size when the ranges were last taken, or -1 if the application may have reduced it since.</summary>
    internal long TakenLength { get; set; }

    /// <summary>Marks the file as untracked if the intercepted calls don't explain its status.</summary>
    internal void Check(long length, long changedNs)
    {
        bool isNewer = Unfinished.Count == 0 ? changedNs > TakenNs : _runningCalls == 0 && changedNs > _endedNs;
        IsUntracked |= length < TakenLength || (Ranges.IsEmpty && !HasAppender && Mapper == 0 && isNewer);
    }

    internal void OnCallBegun() => _runningCalls++;

    internal void OnCallEnded() => (_runningCalls, _endedNs) = (_runningCalls - 1, NowNs);

    /// <summary>Records a call that changes the size, or moves the data after an offset.</summary>
    internal void Resize(long offset)
    {
        Ranges.Add(ByteRange.StartingAt(offset));
        TakenLength = -1;
        IsUntracked |= HasStream;
    }

    /// <summary>Records a writable descriptor whose writes the filter doesn't intercept.</summary>
    /// <param name="flags">The descriptor's status flags.</param>
    /// <param name="isStreamAtEnd">Whether it is stdout or stderr, and positioned at the end of the file.</param>
    internal void AddWriter(int flags, bool isStreamAtEnd)
    {
        bool appends = (flags & Linux.Append) != 0;
        bool isStream = !appends && isStreamAtEnd && (flags & Linux.WriteOnly) != 0;
        HasAppender |= appends || isStream;
        HasStream |= isStream;
        IsUntracked |= !appends && !isStream;
    }

    internal void ForgetWriters() => (IsUntracked, HasAppender, HasStream) = (false, false, false);
}
