namespace Graft.Run.Supervisor;

/// <summary>The calls on replicated files that the supervisor has let continue, and that may not have ended.</summary>
/// <remarks>
/// Seccomp doesn't report the end of a call. A call has ended once its thread makes another intercepted call, stops for
/// the tracer, blocks elsewhere or exits.
/// </remarks>
/// <param name="stops">Stops threads.</param>
internal sealed class RunningCalls(ThreadStops stops)
{
    // Without the tracer, a thread that keeps running is assumed to have left its call after this time.
    private const int UntracedMilliseconds = 50;

    private readonly Dictionary<int, Call> _calls = [];
    private (int Thread, int Number) _current;
    private int _pruneAt;

    /// <summary>The number of calls that have begun.</summary>
    internal long Begun { get; private set; }

    /// <summary>Makes a suspended call the current one. Its thread's previous call has ended.</summary>
    internal void OnCall(in Notification call)
    {
        RemoveStopped();
        Remove(call.Process);
        _current = (call.Process, call.Number);
    }

    /// <summary>Records that the current call is about to continue.</summary>
    /// <param name="file">The file whose contents or descriptors the call changes, if any.</param>
    /// <param name="range">The bytes that the call changes. Empty if the call affects only a descriptor.</param>
    /// <param name="advance">How far the call moves the position of its descriptor.</param>
    internal void Begin(WrittenFile? file = null, ByteRange range = default, long advance = 0)
    {
        if (_calls.Count > _pruneAt)
        {
            Prune(null);
            _pruneAt = (2 * _calls.Count) + 64;
        }

        Remove(_current.Thread);
        int events = range.Length == 0 ? 0 : CountEventsMax((SystemCall)_current.Number);
        file?.OnCallBegun(events);
        file?.Ranges.Add(range);
        _calls[_current.Thread] = new(_current.Number, ++Begun, Environment.TickCount64, file, range, advance, events);
    }

    /// <summary>Records a write at a descriptor's position, which other running writes may share and advance.</summary>
    internal void BeginAtPosition(WrittenFile file, ByteRange range)
    {
        long others = 0;
        foreach (Call call in _calls.Values)
        {
            others += call.File == file ? call.Advance : 0;
        }

        // The writes can execute in any order, so each of them can land after the others.
        foreach (int thread in others == 0 ? [] : _calls.Keys.ToArray())
        {
            if (_calls[thread] is { Advance: > 0 } call && call.File == file && !TryRemove(thread, call))
            {
                _calls[thread] = call with { Range = ByteRange.Of(call.Range.From, call.Range.Length + range.Length) };
            }
        }

        Begin(file, ByteRange.Of(range.From, range.Length + others), range.Length);
    }

    /// <summary>Lists the ranges of a file's calls that may still be running.</summary>
    internal List<ByteRange> ListRanges(WrittenFile file)
    {
        Prune(file);
        return [.. _calls.Values.Where(call => call.File == file).Select(static call => call.Range)];
    }

    /// <summary>Returns whether a call may be about to create, move or unprotect a mapping.</summary>
    internal bool MayChangeMappings()
    {
        RemoveStopped();
        bool isFound = false;
        foreach ((int thread, Call call) in _calls)
        {
            isFound |=
                (SystemCall)call.Number
                    is SystemCall.Map
                        or SystemCall.Remap
                        or SystemCall.Protect
                        or SystemCall.ProtectWithKey
                && !TryRemove(thread, call);
        }

        return isFound;
    }

    /// <summary>Returns whether no call is running, or sleeping in the kernel. Stops no thread to find out.</summary>
    internal bool HaveAllEnded()
    {
        Prune(null);
        return _calls.Count == 0;
    }

    /// <summary>Returns whether the calls up to a value of <see cref="Begun"/> have ended. If not, ask again.</summary>
    internal bool HaveEnded(long begun)
    {
        Prune(null);
        bool haveEnded = true;
        foreach ((int thread, Call call) in _calls)
        {
            haveEnded &= call.Sequence > begun || HasEnded(thread, call);
        }

        return haveEnded;
    }

    // A call that sleeps interruptibly, such as a splice from an empty pipe, may never end.
    private bool HasEnded(int thread, in Call call) =>
        !ProcessFolder.IsActive(thread)
        || (!stops.TryRequest(thread) && Environment.TickCount64 - call.Time > UntracedMilliseconds);

    // A call causes one IN_MODIFY (vfs_write in fs/read_write.c). Older kernels report each part of a copy.
    private static int CountEventsMax(SystemCall call) =>
        call is SystemCall.SendFile or SystemCall.Splice or SystemCall.CopyFileRange ? int.MaxValue : 1;

    private void Prune(WrittenFile? file)
    {
        RemoveStopped();
        foreach ((int thread, Call call) in _calls)
        {
            if (file is null || call.File == file)
            {
                TryRemove(thread, call);
            }
        }
    }

    private bool TryRemove(int thread, in Call call) =>
        !ProcessFolder.MayBeInCall(thread, call.Number) && Remove(thread);

    private bool Remove(int thread)
    {
        bool isRemoved = _calls.Remove(thread, out Call call);
        call.File?.OnCallEnded(call.Events);
        return isRemoved;
    }

    private void RemoveStopped()
    {
        while (stops.Stopped.TryDequeue(out int thread))
        {
            Remove(thread);
        }
    }

    private readonly record struct Call(
        int Number,
        long Sequence,
        long Time,
        WrittenFile? File,
        ByteRange Range,
        long Advance,
        int Events
    );
}
