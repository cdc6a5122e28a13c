namespace Graft.DatabasePages;

/// <summary>Replicates the directories of the machine that runs the application, for one run.</summary>
/// <remarks>
/// This class has no thread or timer. Its owner calls <see cref="Poll"/> regularly, and <see cref="WorkAsync"/> after a
/// poll or <see cref="Wake"/> asks for it. Calls of the asynchronous methods other than the barrier must not overlap
/// (docs/internals/directories.md).
/// </remarks>
internal sealed class DirectorySync : IFileBarrier, IFileHints, IDisposable
{
    private const int PendingSampleMax = 1000;

    private static readonly TimeSpan BusyPeriod = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StreamPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ReleaseTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan SweepPause = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private readonly SyncContext _context;
    private readonly ChangeTracker _tracker;
    private readonly SyncRound _round;
    private Barrier? _nextBarrier;
    private string? _stopReason;
    private volatile string? _problem;
    private volatile bool _hasBacklog;
    private volatile bool _isRoundDue;

    // Whether the run has ended with all of its changes replicated. Its last responses may then still be delivered.
    private volatile bool _isComplete;
    private long _lastBarrier;
    private long _lastRound;
    private long _lastStream;
    private long _lastSweep;

    // The first of the rounds that have been postponed since the last release.
    private (long Timestamp, long ReleasedAt)? _postponed;

    /// <summary>Starts tracking the roots, whose directories the tree must have or get from an import.</summary>
    internal DirectorySync(SyncContext context, PageRun run)
    {
        _context = context with { };
        _tracker = new ChangeTracker(_context);
        _round = new SyncRound(_context, _tracker, run);
        _lastSweep = _lastRound = _lastBarrier = context.Time.GetTimestamp();
    }

    /// <summary>Called when a commit is waiting for <see cref="WorkAsync"/>.</summary>
    internal Action? Wake { get; set; }

    /// <summary>
    /// Called once if a root was deleted, moved or replaced, or if a change of a mount has hidden replicated files.
    /// Nothing is replicated afterwards.
    /// </summary>
    internal Action<TreePath>? Replaced { get; set; }

    /// <inheritdoc cref="SyncContext.HasUnreadHint"/>
    internal Func<TreePath, bool> HasUnreadHint
    {
        get => _context.HasUnreadHint;
        set => _context.HasUnreadHint = value;
    }

    /// <inheritdoc cref="ChangeTracker.HasUnwatchedLinks"/>
    internal bool HasUnwatchedLinks => _tracker.HasUnwatchedLinks;

    /// <summary>Why the last round failed, and what to do. Null if it succeeded.</summary>
    internal string? Problem => _problem;

    /// <inheritdoc cref="ChangeTracker.HasUnwatched"/>
    internal bool HasUnwatched => _tracker.HasUnwatched;

    /// <inheritdoc cref="ChangeTracker.HasDeferredDeletions"/>
    internal bool HasDeferredDeletions => _tracker.HasDeferredDeletions;

    /// <inheritdoc cref="ChangeTracker.SettledNs"/>
    internal long SettledNs => _tracker.SettledNs;

    /// <inheritdoc cref="SyncRound.Skipped"/>
    internal IReadOnlyList<TreePath> Skipped => _round.Skipped;

    /// <inheritdoc cref="SyncRound.SentBytes"/>
    internal long SentBytes => _round.SentBytes;

    /// <summary>Whether the last round stopped early, because a <c>Released</c> hint is on its way.</summary>
    internal bool IsPostponed => _round.Awaited is not null;

    public void Dispose()
    {
        Stop("The run has ended.");
        _tracker.Dispose();
    }

    /// <inheritdoc/>
    public void Add(FileHint hint, int process, TreePath path)
    {
        if (path.IsValid && !path.IsRoot && _context.Roots.Contains(path.Root))
        {
            _tracker.AddHint(hint, process, path);
            if (hint == FileHint.Promoted)
            {
                _tracker.Identify(path);
            }
        }
        else if (hint == FileHint.Linked)
        {
            _tracker.AddHint(hint, process, default);
        }
    }

    /// <summary>Records the files of the tree's databases. Call this after they have been rebuilt.</summary>
    internal void IdentifyDatabases() => Array.ForEach(_tracker.ListDatabases(), _tracker.Identify);

    /// <inheritdoc/>
    public ValueTask<string?> WaitAsync(CancellationToken cancellation)
    {
        Volatile.Write(ref _lastBarrier, _context.Time.GetTimestamp());

        // The proxy can call this while the run is ending, and a disposed tracker reads no events.
        if (
            CheckRoots() is null
            && (Planted.BarrierSkipped || _tracker.IsSettled())
            && Volatile.Read(ref _stopReason) is null
        )
        {
            return default;
        }

        Task<string?> barrier;
        lock (_gate)
        {
            if (_stopReason is not null)
            {
                return new ValueTask<string?>(_isComplete ? null : _stopReason);
            }

            // A round that is under way may have taken its cut before this commit, so wait for the next one.
            barrier = (_nextBarrier ??= new Barrier()).Outcome;
        }

        Wake?.Invoke();
        return new ValueTask<string?>(barrier.WaitAsync(cancellation));
    }

    /// <summary>Empties the event queue, and returns whether <see cref="WorkAsync"/> is needed. Thread-safe.</summary>
    internal bool Poll()
    {
        if (CheckRoots() is not null)
        {
            return false;
        }

        bool isDue = _tracker.Poll() || _hasBacklog;
        bool isPauseOver = _context.Time.GetElapsedTime(Volatile.Read(ref _lastRound)) >= RetryPause;
        _isRoundDue = _problem is null ? isDue || (isPauseOver && _tracker.HasUnwatched) : isPauseOver;
        return _isRoundDue || _round.Scanner.IsSweeping || IsSweepDue();
    }

    /// <summary>Runs a round if one is due, and then a bounded amount of background work.</summary>
    internal async Task WorkAsync(CancellationToken cancellation)
    {
        bool isDue = _isRoundDue;
        _isRoundDue = false;
        if (Volatile.Read(ref _nextBarrier) is null && !isDue)
        {
            Sweep();
            return;
        }

        if (await RunRoundAsync(includesOpen: false, cancellation) is null && _round.HasOpenFiles)
        {
            // Open files are sent at the pace of background rounds, however often commits need a round.
            if (!isDue && _context.Time.GetElapsedTime(_lastStream) < StreamPause)
            {
                _hasBacklog = true;
                return;
            }

            // Commits share the log with the slices, so those are small while commits are arriving.
            _lastStream = _context.Time.GetTimestamp();
            bool isBusy = _context.Time.GetElapsedTime(Volatile.Read(ref _lastBarrier)) < BusyPeriod;
            (_hasBacklog, _problem) = await _round.StreamAsync(
                isBusy ? _context.SmallFileBytes / 4 : _context.SmallFileBytes * 4,
                () => Volatile.Read(ref _nextBarrier) is not null,
                cancellation
            );
        }
    }

    /// <summary>Sends all changes, including outside deletions. The application must not be running.</summary>
    /// <returns>Null on success, or the reason for the failure.</returns>
    internal Task<string?> FlushAsync(CancellationToken cancellation)
    {
        _tracker.BeginFlush();
        return RunRoundAsync(includesOpen: true, cancellation);
    }

    /// <summary>Watches and scans the roots, before the application starts. No mirror may be running.</summary>
    /// <returns>Null on success, or the reason for the failure.</returns>
    internal async Task<string?> BeginAsync(CancellationToken cancellation)
    {
        _context.Manifest.BeginRun(_context.NowNs);
        string? failure = await FlushAsync(cancellation);
        _tracker.BeginRun();
        return failure;
    }

    /// <summary>Ends the run, after all of its processes have exited.</summary>
    /// <param name="mayFlush">
    /// Whether to send the remaining changes. False if the run is over, or if files were replaced from outside.
    /// </param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <returns>The reason why sending failed, or null.</returns>
    internal async Task<string?> EndAsync(bool mayFlush, CancellationToken cancellation)
    {
        try
        {
            string? failure = mayFlush ? await FlushAsync(cancellation) : null;
            _isComplete = mayFlush && failure is null;
            return failure;
        }
        finally
        {
            Dispose();
            _context.Manifest.EndRun(_context.NowNs, _isComplete);
        }
    }

    /// <summary>
    /// Returns whether an outside process has deleted a database, or something else has ended the replication.
    /// </summary>
    internal bool IsDamaged()
    {
        try
        {
            return CheckRoots() is not null
                || Array.Exists(_tracker.ListDatabases(), database =>
                    _context.Tree.TryFind(database, out _) && _context.Local.Stat(database).Kind == LocalKind.Missing
                );
        }
        catch (IOException)
        {
            return true;
        }
    }

    /// <summary>Estimates the size of the changes that the tree doesn't have yet. Thread-safe.</summary>
    internal long CountPendingBytes() =>
        _tracker
            .ListDirty(PendingSampleMax)
            .Sum(path =>
            {
                try
                {
                    LocalStatus status = _context.Local.Stat(path);
                    _context.Tree.TryFind(path, out TreeEntry entry);
                    return status.Kind != LocalKind.File || entry.Kind == TreeEntryKind.Database ? 0
                        : status.Size > entry.Size ? status.Size - entry.Size
                        : status.Attributes.ModifiedNs == entry.Attributes.ModifiedNs ? 0
                        : status.Size;
                }
                catch (IOException)
                {
                    return 0;
                }
            });

    /// <summary>Fails all present and future barriers, unless the run has ended and is fully replicated.</summary>
    /// <returns>False if replication had stopped already.</returns>
    internal bool Stop(string reason)
    {
        lock (_gate)
        {
            bool isFirst = _stopReason is null;
            _stopReason ??= reason;
            _nextBarrier?.Complete(_isComplete ? null : _stopReason);
            _nextBarrier = null;
            return isFirst;
        }
    }

    private async Task<string?> RunRoundAsync(bool includesOpen, CancellationToken cancellation)
    {
        Barrier? barrier;
        lock (_gate)
        {
            (barrier, _nextBarrier) = (_nextBarrier, null);
        }

        string? failure = "The run has ended.";
        try
        {
            _hasBacklog = false;
            long releasedAt = _tracker.ReleasedAt;
            failure = CheckRoots() ?? await _round.RunAsync(includesOpen, cancellation);
            _postponed =
                !IsPostponed ? null
                : _postponed?.ReleasedAt == releasedAt ? _postponed
                : (_context.Time.GetTimestamp(), releasedAt);
            if (failure is null && _round.Awaited is { } database)
            {
                // No hint follows an outside replacement, but the supervisor then ends the run.
                if (includesOpen || _context.Time.GetElapsedTime(_postponed!.Value.Timestamp) > ReleaseTimeout)
                {
                    failure = $"{_context.Local.Describe(database)} was deleted or replaced from outside.";
                }
                else
                {
                    Postpone(barrier);
                    barrier = null;
                }
            }

            _problem = _round.IsRunOver ? null : failure;
            if (_round.IsRunOver)
            {
                Stop(failure!);
            }

            return failure;
        }
        finally
        {
            Volatile.Write(ref _lastRound, _context.Time.GetTimestamp());
            barrier?.Complete(failure);
        }
    }

    // Leaves the waiting commits to the round that the next poll starts.
    private void Postpone(Barrier? barrier)
    {
        _hasBacklog = true;
        lock (_gate)
        {
            if (_stopReason is not null)
            {
                barrier?.Complete(_stopReason);
            }
            else if (barrier is not null)
            {
                _nextBarrier?.Joined.Add(barrier);
                _nextBarrier ??= barrier;
            }
        }
    }

    // Returns why replication has stopped, or null.
    private string? CheckRoots()
    {
        for (int i = 0; i < _context.Roots.Count && Volatile.Read(ref _stopReason) is null; i++)
        {
            if (
                (_context.Local.IsReplaced(_context.Roots[i]) ? _context.Roots[i] : _tracker.Remounted) is { } path
                && Stop(
                    $"{_context.Local.Describe(path)} was deleted or replaced, or a file system was mounted or "
                        + "unmounted there."
                )
            )
            {
                Replaced?.Invoke(path);
            }
        }

        return Volatile.Read(ref _stopReason);
    }

    private bool IsSweepDue() => _context.Time.GetElapsedTime(Volatile.Read(ref _lastSweep)) >= SweepPause;

    private void Sweep()
    {
        if (!_round.Scanner.IsSweeping && IsSweepDue())
        {
            _round.Scanner.BeginSweep();
        }

        if (_round.Scanner.IsSweeping)
        {
            _round.Scanner.Sweep();
            Volatile.Write(ref _lastSweep, _context.Time.GetTimestamp());
        }
    }

    /// <summary>The commits that wait for the same round.</summary>
    private sealed class Barrier
    {
        private readonly TaskCompletionSource<string?> _outcome = new(
            TaskCreationOptions.RunContinuationsAsynchronously
        );

        internal Task<string?> Outcome => _outcome.Task;

        /// <summary>The barriers of earlier rounds that were postponed.</summary>
        internal List<Barrier> Joined { get; } = [];

        internal void Complete(string? failure)
        {
            _outcome.TrySetResult(failure);
            Joined.ForEach(earlier => earlier.Complete(failure));
        }
    }
}
