using System.Text;

namespace Graft.Server;

/// <summary>
/// This node's event history, kept in memory and in a small file that survives restarts. Thread-safe.
/// </summary>
/// <remarks>
/// The file isn't fsynced. A power failure may lose the last lines, but nothing depends on them.
/// </remarks>
internal sealed class Timeline
{
    internal const string Started = "started";

    private const string Name = "timeline.jsonl";

    // The file is rewritten at twice this many events, which limits its size to roughly a megabyte.
    private const int KeptMax = 4000;

    private readonly Lock _gate = new();
    private readonly Queue<TimelineEvent> _events = new();
    private readonly TimeProvider _time;
    private string? _path;
    private long _last;
    private int _lines;
    private TaskCompletionSource _next = NewSignal();

    internal Timeline(TimeProvider time)
    {
        _time = time;
        Add(Started, "the node started");
    }

    /// <summary>The time of the oldest retained event.</summary>
    internal DateTimeOffset? Begin
    {
        get
        {
            lock (_gate)
            {
                return _events.TryPeek(out TimelineEvent? first) ? first.Time : null;
            }
        }
    }

    /// <summary>A task that completes at the next event after this property was read.</summary>
    internal Task Next => Volatile.Read(ref _next).Task;

    /// <summary>
    /// Loads the timeline file in a directory and appends all later events to that file. The process must already have
    /// exclusive use of the directory.
    /// </summary>
    internal void Open(string directory)
    {
        lock (_gate)
        {
            TimelineEvent[] early = [.. _events];
            _events.Clear();
            _last = 0;
            _path = Path.Combine(directory, Name);
            DateTimeOffset? alive = null;
            Attempt(path => alive = ReadAll(path));
            foreach (TimelineEvent each in early)
            {
                TimelineEvent next = each with
                {
                    Id = _last + 1,
                    Previous = each.Kind == Started ? alive : each.Previous,
                };
                Keep(next);
                Attempt(path => Write(path, next));
            }
        }
    }

    /// <summary>
    /// Stops writing to the file, because the process no longer owns the directory. Later events, such as the loss of a
    /// connection that was closing, stay in memory.
    /// </summary>
    internal void Close()
    {
        lock (_gate)
        {
            _path = null;
        }
    }

    /// <param name="kind">The kind of event.</param>
    /// <param name="text">A human-readable description.</param>
    /// <param name="term">The term, or null if irrelevant.</param>
    /// <param name="leader">The leader from this event on.</param>
    /// <param name="after">
    /// How long ago the condition began, such as the time since a lost leader was last heard from.
    /// </param>
    internal void Add(string kind, string text, ulong? term = null, string? leader = null, TimeSpan? after = null)
    {
        lock (_gate)
        {
            DateTimeOffset now = _time.GetUtcNow();
            var timelineEvent = new TimelineEvent(_last + 1, now, kind, text)
            {
                Term = term,
                Leader = leader,
                Previous = now - after,
            };
            Keep(timelineEvent);
            Attempt(path => Write(path, timelineEvent));
        }

        Interlocked.Exchange(ref _next, NewSignal()).TrySetResult();
    }

    /// <summary>Returns the latest events with an id below the given one.</summary>
    internal TimelineEvent[] Read(long before, int count)
    {
        lock (_gate)
        {
            return [.. _events.Where(each => each.Id < before).TakeLast(count)];
        }
    }

    /// <summary>
    /// Records that this node is alive, so that a restart after a crash can report when the node was last running.
    /// </summary>
    internal void Beat() => Attempt(path => File.SetLastWriteTimeUtc(path, _time.GetUtcNow().UtcDateTime));

    // Returns the file's modification time, which is when the previous run was last known to be alive.
    private DateTimeOffset? ReadAll(string path)
    {
        if (!File.Exists(path))
        {
            return null;
        }

        foreach (string line in File.ReadLines(path))
        {
            _lines++;
            if (TimelineEvent.Read(line) is { } known)
            {
                Keep(known);
            }
        }

        return new DateTimeOffset(File.GetLastWriteTimeUtc(path), TimeSpan.Zero);
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private static string LineOf(TimelineEvent timelineEvent) => $"{timelineEvent.ToJson().ToJsonString()}\n";

    private void Keep(TimelineEvent timelineEvent)
    {
        _last = Math.Max(_last, timelineEvent.Id);
        _events.Enqueue(timelineEvent);
        if (_events.Count > KeptMax)
        {
            _events.Dequeue();
        }
    }

    private void Write(string path, TimelineEvent timelineEvent)
    {
        if (++_lines < 2 * KeptMax)
        {
            File.AppendAllText(path, LineOf(timelineEvent));
            return;
        }

        var all = new StringBuilder();
        foreach (TimelineEvent each in _events)
        {
            all.Append(LineOf(each));
        }

        string temporaryPath = $"{path}.new";
        File.WriteAllText(temporaryPath, all.ToString());
        File.Move(temporaryPath, path, overwrite: true);
        _lines = _events.Count;
    }

    private void Attempt(Action<string> use)
    {
        try
        {
            if (_path is { } path)
            {
                use(path);
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The disk may be full. The event stays in memory until the node exits.
        }
    }
}
