namespace Graft.Run.Supervisor;

/// <summary>The changes to one ordinary file since the node last took its ranges.</summary>
/// <param name="identity">The file.</param>
internal sealed class WrittenFile(FileIdentity identity)
{
    /// <summary>The node compares smaller files in full.</summary>
    internal const int UnwatchedBytesMax = 64 << 10;

    // File timestamps come from a clock that advances at least 100 times per second (time(7)).
    internal const long TimestampErrorNs = 20_000_000;

    private MappingFlag _writableMapping;
    private MappingFlag _readOnlyMapping;
    private int _runningCalls;
    private long _endedNs;

    // How many IN_MODIFY events the run may still cause, and how many the running calls cause in total.
    private long _expectedEvents;
    private long _runningEvents;

    /// <summary>The current time, in nanoseconds since the Unix epoch.</summary>
    internal static long NowNs => (DateTime.UtcNow - DateTime.UnixEpoch).Ticks * TimeSpan.NanosecondsPerTick;

    internal FileIdentity Identity => identity;

    internal RangeSet Ranges { get; } = new();

    internal OpenWriters Writers { get; } = new(identity);

    /// <summary>The number of the file's inotify watch, or 0.</summary>
    internal int Watch { get; set; }

    /// <summary>The number of the watch on the file's present directory, or 0.</summary>
    internal int DirectoryWatch { get; set; }

    internal bool IsWatched => Watch != 0;

    /// <summary>Whether the file has had a write that no intercepted call explains.</summary>
    internal bool HasUnexplainedChange { get; set; }

    /// <summary>When the file was last watched or its ranges were taken, in nanoseconds since the Unix epoch.</summary>
    internal long UsedNs { get; set; }

    /// <summary>The ranges of the calls that may have been running when the ranges were last taken.</summary>
    internal List<ByteRange> Unfinished { get; set; } = [];

    /// <summary>Whether a process may overwrite data without the supervisor seeing the call.</summary>
    internal bool IsUntracked { get; set; }

    /// <summary>Whether a process may add data at the end without the supervisor seeing the call.</summary>
    internal bool HasAppender { get; private set; }

    /// <summary>Whether one appender is a redirected stream, which appends only while it is at the end.</summary>
    internal bool HasStream { get; private set; }

    /// <summary>Set by a shared mapping that can be written without another intercepted call.</summary>
    internal ref MappingFlag WritableMapping => ref _writableMapping;

    /// <summary>Set by a shared mapping that <c>mprotect</c> could make writable.</summary>
    internal ref MappingFlag ReadOnlyMapping => ref _readOnlyMapping;

    internal bool IsMapped => _writableMapping.IsSet;

    internal bool HasReadOnlyMapping => _readOnlyMapping.IsSet;

    /// <summary>Why the <see cref="Ranges"/> contain more than the calls have written.</summary>
    internal ComparisonCause Cause { get; set; }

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

    /// <summary>Records a range that may have been written without an intercepted call.</summary>
    internal void AddUnseen(ByteRange range, ComparisonCause cause)
    {
        Ranges.Add(range);
        Cause = Cause == ComparisonCause.None ? cause : Cause;
    }

    /// <summary>Returns whether the file must be watched, or watched again, before the next change.</summary>
    internal bool NeedsWatch(long length) =>
        DirectoryWatch == 0 && (IsWatched || HasAppender || length > UnwatchedBytesMax);

    /// <summary>Records that events are reported from now on. Only the ctime can rule out earlier changes.</summary>
    internal void OnWatched(long changedNs)
    {
        if (changedNs > TakenNs - TimestampErrorNs)
        {
            Ranges.Add(ByteRange.StartingAt(0));
        }

        UsedNs = NowNs;
        Writers.Restart();
    }

    /// <summary>Records an <c>IN_MODIFY</c> event. An appender's events can't be counted.</summary>
    internal void OnModified()
    {
        HasUnexplainedChange |= _expectedEvents == 0 && !HasAppender;
        _expectedEvents = Math.Max(0, _expectedEvents - 1);
    }

    /// <summary>Records a write or a truncation that the supervisor has made itself.</summary>
    internal void ExpectEvent() => _expectedEvents++;

    /// <summary>Stops expecting events for calls that have ended. All queued events must have been reported.</summary>
    internal void ExpireEvents() => _expectedEvents = Math.Min(_expectedEvents, _runningEvents);

    internal void OnCallBegun(int events)
    {
        _runningCalls++;
        (_expectedEvents, _runningEvents) = (_expectedEvents + events, _runningEvents + events);
    }

    internal void OnCallEnded(int events) =>
        (_runningCalls, _runningEvents, _endedNs) = (_runningCalls - 1, _runningEvents - events, NowNs);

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
