namespace Graft.Run.Supervisor;

/// <summary>The node's view of the supervisor's quiet periods. Not thread-safe.</summary>
internal sealed unsafe class QuietWatch : IDisposable
{
    // An eventfd that counts the ends of quiet periods, and an epoll instance for the supervisor's inotify queue.
    private readonly int _ends = (int)Linux.Call(SystemCall.Event, 0, Linux.DoNotWait | Linux.CloseOnExecute);
    private readonly int _poll = (int)Linux.Call(SystemCall.PollCreate, Linux.CloseOnExecute);
    private ulong _ended;

    /// <summary>The supervisor's latest report.</summary>
    internal QuietReport? Report { get; set; }

    /// <summary>The descriptors for the supervisor, or none if this process has too many open files.</summary>
    internal int[] Descriptors => _ends >= 0 && _poll >= 0 ? [_ends, _poll] : [];

    public void Dispose()
    {
        Linux.Call(SystemCall.Close, _ends);
        Linux.Call(SystemCall.Close, _poll);
    }

    /// <summary>Returns whether no call has run since the report, which followed all hints.</summary>
    internal bool IsQuiet()
    {
        ulong count = 0;
        bool isRead =
            Report is not null
            && (
                Linux.Call(SystemCall.Read, _ends, (nint)(&count), sizeof(ulong)) >= 0 || Linux.Error == Linux.TryAgain
            );
        _ended += count;
        return isRead && Report?.Period == _ended;
    }

    /// <summary>Returns whether the report had all ranges that the supervisor could give for a file now.</summary>
    internal bool HasAllRanges(in WrittenRequest file)
    {
        // An event is either still queued, or the supervisor has ended the period before reading it.
        ulong* found = stackalloc ulong[2];
        return Report?.File == file && Linux.Call(SystemCall.PollWait, _poll, (nint)found, 1, 0) == 0 && IsQuiet();
    }
}
