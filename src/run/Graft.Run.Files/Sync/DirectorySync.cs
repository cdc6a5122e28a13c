namespace Graft.Run.Files;

/// <summary>Replicates the directories of the machine that runs the application, for one run.</summary>
/// <remarks>
/// This class has no thread or timer. Its owner calls <see cref="Poll"/> regularly, and <see cref="WorkAsync"/> after a
/// poll or <see cref="Wake"/> asks for it. Calls of the asynchronous methods other than the barrier must not overlap
/// (docs/internals/directories.md).
/// </remarks>
internal sealed class DirectorySync : IFileBarrier, IFileHints, IDisposable
{
    private const int PendingSampleMax = 1000;

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ReleaseTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan SweepPause = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private readonly SyncContext _context;
    private readonly ChangeTracker _tracker;
    private readonly SyncRound _round;
    private readonly Trash _trash;
    private readonly Queue<Arrival> _arrivals = new();

    // The commits that no round has admitted yet.
    private readonly List<Waiter> _waiting = [];

    // The file of which a slice is being staged. It isn't in the queue meanwhile.
    private Arrival? _staging;
    private string? _stopReason;
    private volatile string? _problem;
    private volatile bool _isRoundDue;

    // Whether the run has ended with all of its changes replicated. Its last responses may then still be delivered.
    private volatile bool _isComplete;
    private long _lastRound;
    private long _lastSweep;

    // The timestamp of the first of the consecutive rounds that found a database replaced.
    private long? _postponedSince;

    /// <summary>Starts tracking the roots, whose directories the tree must have or get from an import.</summary>
    internal DirectorySync(SyncContext context, PageRun run)
    {
        _context = context;
        _tracker = new ChangeTracker(_context);
        _trash = new Trash(context.Tree, run, context.Trash, context.Time) { CountUnstagedBytes = CountUnstagedBytes };
        _round = new SyncRound(_context, _tracker, run, _trash);
        run.FreeSpace = _trash.FreeForCommandAsync;
        _lastSweep = _lastRound = context.Time.GetTimestamp();
    }

    /// <summary>Called when a commit is waiting for <see cref="WorkAsync"/>.</summary>
    internal Action? Wake { get; set; }

    /// <summary>
    /// Called once if a root was deleted, moved or replaced, or if a change of a mount has hidden replicated files.
    /// Nothing is replicated afterwards.
    /// </summary>
    internal Action<TreePath>? Replaced { get; set; }

    /// <summary>The running application. Without it, all processes are treated like outside ones.</summary>
    internal IApplicationControl? Application { get; set; }

    /// <inheritdoc cref="ChangeTracker.HasUnwatchedLinks"/>
    internal bool HasUnwatchedLinks => _tracker.HasUnwatchedLinks;

    /// <summary>Why the last round failed, and what to do. Null if it succeeded.</summary>
    internal string? Problem => _problem;

    /// <inheritdoc cref="ChangeTracker.HasUnwatched"/>
    internal bool HasUnwatched => _tracker.HasUnwatched;

    /// <inheritdoc cref="SyncRound.IsDiskFull"/>
    internal bool IsDiskFull => _round.IsDiskFull;

    /// <inheritdoc cref="DirectoryWatches.ListUnwatched"/>
    internal TreePath[] ListUnwatched(UnwatchedCause cause) => _tracker.ListUnwatched(cause);

    /// <inheritdoc cref="CostlyFiles.List"/>
    internal IEnumerable<CostlyFile> ListCostly() =>
        _round.Costly.List().Where(file => _context.Tree.TryFind(file.Path, out _));

    /// <inheritdoc cref="ChangeTracker.SettledNs"/>
    internal long SettledNs => _tracker.SettledNs;

    /// <inheritdoc cref="SyncRound.Skipped"/>
    internal IReadOnlyList<TreePath> Skipped => _round.Skipped;

    /// <inheritdoc cref="SyncRound.SentBytes"/>
    internal long SentBytes => _round.SentBytes;

    internal UnpublishedFiles Unpublished => _round.Unpublished;

    // Whether the last round found a database replaced. The supervisor is then about to end the run.
    private bool IsPostponed => _round.Awaited is not null;

    private bool HasWaiting
    {
        get
        {
            lock (_gate)
            {
                return _waiting.Count > 0;
            }
        }
    }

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
            if (hint is FileHint.Promoted or FileHint.PromotedEmpty)
            {
                _tracker.Databases.Identify(path);
            }
        }
        else if (hint == FileHint.Linked)
        {
            _tracker.AddHint(hint, process, default);
        }
    }

    /// <inheritdoc/>
    public void AddSynced(ulong inode) => _tracker.AddSynced(inode);

    /// <summary>Records the files of the tree's databases. Call this after they have been rebuilt.</summary>
    internal void IdentifyDatabases()
    {
        _tracker.Refresh();
        Array.ForEach(_tracker.Databases.Paths.ToArray(), _tracker.Databases.Identify);
    }

    /// <inheritdoc/>
    public ValueTask<string?> WaitAsync(CancellationToken cancellation) => WaitAsync(commit: null, cancellation);

    /// <inheritdoc/>
    public ValueTask<string?> WaitAsync(WaitingCommit? commit, CancellationToken cancellation)
    {
        if (IsPassed())
        {
            return default;
        }

        commit?.Prepare(cancellation);
        var done = new TaskCompletionSource<string?>(TaskCreationOptions.RunContinuationsAsynchronously);
        AddWaiter(new Waiter(commit, done.SetResult));
        return new ValueTask<string?>(done.Task.WaitAsync(cancellation));
    }

    /// <summary>
    /// Like the barrier, but passes the result to a callback, on the thread that determines it. The callback must be
    /// short, and must not use this object. Thread-safe.
    /// </summary>
    internal void Notify(Action<string?> passed)
    {
        try
        {
            if (!IsPassed())
            {
                AddWaiter(new Waiter(Commit: null, passed));
                return;
            }
        }
        catch (IOException failure)
        {
            passed(failure.Message);
            return;
        }

        passed(null);
    }

    /// <summary>
    /// Stages a large file before it is moved into a root, so that commits needn't wait for its contents. Thread-safe.
    /// </summary>
    /// <param name="target">The path that the file is about to get.</param>
    /// <param name="file">The file, which must stay open until the task completes.</param>
    /// <param name="cancellation">Stops the staging after the current slice.</param>
    /// <returns>A task that also succeeds if staging fails, because a later round then sends the file.</returns>
    internal Task StageAsync(TreePath target, ILocalFile file, CancellationToken cancellation)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Enqueue(
            new Arrival(target, file, file.CountData(0, file.Stat().Size), done, cancellation),
            _context.Roots.Contains(target.Root) && !_tracker.IsIgnored(target, isDirectory: false) ? 0 : null
        );
        return done.Task;
    }

    /// <summary>Empties the event queue, and returns whether <see cref="WorkAsync"/> is needed. Thread-safe.</summary>
    internal bool Poll()
    {
        if (CheckRoots() is not null)
        {
            return false;
        }

        bool isDue = _tracker.Poll() || IsPostponed;
        bool isPauseOver = _context.Time.GetElapsedTime(Volatile.Read(ref _lastRound)) >= RetryPause;
        _isRoundDue = _problem is null
            ? isDue || (isPauseOver && (_tracker.HasUnwatched || _round.HasYielded))
            : isPauseOver;
        return _isRoundDue
            || _round.Scanner.IsSweeping
            || _round.Scanner.Closed.IsDue
            || IsSweepDue()
            || _trash.IsExpiryDue;
    }

    /// <summary>Runs a round if one is due, and then a bounded amount of background work.</summary>
    internal async Task WorkAsync(CancellationToken cancellation)
    {
        bool isDue = _isRoundDue;
        _isRoundDue = false;
        if (isDue || HasWaiting)
        {
            await RunRoundAsync(isFlush: false, cancellation);
        }
        else
        {
            Sweep();
        }

        await (_trash.IsExpiryDue ? _trash.ExpireAsync() : default);
        await StageSliceAsync(cancellation);
    }

    /// <summary>Expires the trash if the disk is nearly full. May overlap a round, which can stage a lot.</summary>
    internal ValueTask KeepHeadroomAsync() => _trash.KeepHeadroomAsync();

    /// <summary>Sends all changes. The application must not be running.</summary>
    /// <returns>Null on success, or the reason for the failure.</returns>
    internal async Task<string?> FlushAsync(CancellationToken cancellation)
    {
        _round.VerifyPatched();
        string? failure = await RunRoundAsync(isFlush: true, cancellation);

        // A file that was renamed since the previous round is found only at its new path.
        return failure is null && _round.VerifyPatched() ? await RunRoundAsync(isFlush: true, cancellation) : failure;
    }

    /// <summary>Watches and scans the roots, before the application starts. No mirror may be running.</summary>
    /// <returns>Null on success, or the reason for the failure.</returns>
    internal async Task<string?> BeginAsync(CancellationToken cancellation)
    {
        _context.Manifest.BeginRun(_context.NowNs);
        _round.KeepsDeleted = true;
        await _trash.ExpireAsync();
        return await FlushAsync(cancellation);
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
            mayFlush &= !IsReplaced();
            string? failure = mayFlush ? await FlushAsync(cancellation) : null;
            _isComplete = mayFlush && failure is null;
            return failure;
        }
        finally
        {
            // Even a canceled flush may have published the beginning of a wipe.
            await (IsWiped() ? _trash.HoldAfterWipeAsync() : default);
            Dispose();
            _context.Manifest.EndRun(_context.NowNs, _isComplete);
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
            _waiting.ForEach(barrier => barrier.SetResult(_isComplete ? null : _stopReason));
            _waiting.Clear();
            while (_arrivals.TryDequeue(out Arrival? arrival))
            {
                arrival.Done.SetResult();
            }

            return isFirst;
        }
    }

    // The proxy can ask while the run is ending, and a disposed tracker reads no events.
    private bool IsPassed() =>
        CheckRoots() is null
        && (Planted.BarrierSkipped || _tracker.IsSettled())
        && Volatile.Read(ref _stopReason) is null;

    private void AddWaiter(Waiter barrier)
    {
        lock (_gate)
        {
            if (_stopReason is not null)
            {
                barrier.SetResult(_isComplete ? null : _stopReason);
                return;
            }

            _waiting.Add(barrier);
        }

        Wake?.Invoke();
    }

    private async Task<string?> RunRoundAsync(bool isFlush, CancellationToken cancellation)
    {
        List<Waiter> admitted = [];
        string? failure = "The run has ended.";
        try
        {
            failure = CheckRoots()
                ?? await _round.RunAsync(
                    isFlush ? null : Application,
                    () => Transfer(_waiting, admitted),
                    () => admitted.Count == 0 && !HasWaiting && _problem is null,
                    () => admitted.Find(static each => each.Commit is not null)?.Commit,
                    cancellation
                );
            _postponedSince = IsPostponed ? _postponedSince ?? _context.Time.GetTimestamp() : null;
            if (failure is null && _round.Awaited is { } database)
            {
                failure = $"{_context.Local.Describe(database)} was deleted or replaced from outside.";
                if (!isFlush && _context.Time.GetElapsedTime(_postponedSince!.Value) <= ReleaseTimeout)
                {
                    // Leaves the waiting commits to the round that the next poll starts.
                    Transfer(admitted, _waiting);
                    return failure;
                }
            }

            _problem = _round.IsRunOver ? null : failure;
            if (_round.IsRunOver && failure is not null)
            {
                Stop(failure);
            }

            return failure;
        }
        finally
        {
            Volatile.Write(ref _lastRound, _context.Time.GetTimestamp());
            admitted.ForEach(barrier => barrier.SetResult(failure));
        }
    }

    private void Transfer(List<Waiter> from, List<Waiter> to)
    {
        lock (_gate)
        {
            if (_stopReason is null)
            {
                to.AddRange(from);
                from.Clear();
            }
        }
    }

    // Schedules the slice at an offset, or with null ends the staging.
    private void Enqueue(Arrival arrival, long? offset)
    {
        lock (_gate)
        {
            if (offset is null || _stopReason is not null || arrival.Cancellation.IsCancellationRequested)
            {
                arrival.Done.SetResult();
            }
            else
            {
                _arrivals.Enqueue(arrival with { Offset = offset.Value });
            }

            if (_arrivals.Count > 0)
            {
                Wake?.Invoke();
            }
        }
    }

    private async ValueTask StageSliceAsync(CancellationToken cancellation)
    {
        Arrival? arrival;
        lock (_gate)
        {
            if (!_arrivals.TryDequeue(out arrival))
            {
                return;
            }

            _staging = arrival;
        }

        long? next = null;
        try
        {
            next = await _round.StageAheadAsync(arrival.Target, arrival.File, arrival.Offset, cancellation);
        }
        finally
        {
            lock (_gate)
            {
                _staging = null;
                Enqueue(arrival, next);
            }
        }
    }

    private long CountUnstagedBytes()
    {
        long arriving;
        lock (_gate)
        {
            arriving = _arrivals.Sum(static arrival => arrival.DataBytes) + (_staging?.DataBytes ?? 0);
        }

        // A publication during the scan resets the stored bytes, although the scan may have counted its files.
        long stored = _round.StoredBytes;
        long growth = Unpublished.MeasureGrowth();
        return Math.Max(0, arriving + growth - Math.Max(stored, _round.StoredBytes));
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

    // Returns whether an outside process has deleted or replaced a root or a database.
    private bool IsReplaced() =>
        IsWiped() || _context.Roots.Any(_context.Local.IsReplaced) || _tracker.Databases.FindReplaced() is not null;

    // Only a deletion can be the end of an rm -rf. A replacement by a rename has deleted no other files.
    private bool IsWiped()
    {
        _tracker.Refresh();
        return _context.Roots.Any(IsDeleted) || _tracker.Databases.HasDeleted;
    }

    // The former directory is still open. Its link count would be simpler, but overlayfs may report a constant one.
    private bool IsDeleted(TreePath root)
    {
        try
        {
            return _context.Local.IsReplaced(root) && _context.Local.List(root) is null or [];
        }
        catch (IOException)
        {
            return true;
        }
    }

    private bool IsSweepDue() => _context.Time.GetElapsedTime(Volatile.Read(ref _lastSweep)) >= SweepPause;

    private void Sweep()
    {
        if (!_round.Scanner.IsSweeping && IsSweepDue())
        {
            _round.Scanner.BeginSweep();
        }
        else if (!_round.Scanner.IsSweeping && _round.Scanner.Closed.IsDue)
        {
            _round.Scanner.BeginClosedSweep();
        }

        if (_round.Scanner.IsSweeping)
        {
            _round.Scanner.Sweep();
            if (_round.Scanner.IsPeriodic)
            {
                Volatile.Write(ref _lastSweep, _context.Time.GetTimestamp());
            }
        }
    }

    /// <summary>A barrier that is waiting for a round, and its transaction if the round may send that.</summary>
    private sealed record Waiter(WaitingCommit? Commit, Action<string?> SetResult);

    /// <summary>A file that is staged before it arrives in a root.</summary>
    private sealed record Arrival(
        TreePath Target,
        ILocalFile File,
        long DataBytes,
        TaskCompletionSource Done,
        CancellationToken Cancellation
    )
    {
        internal long Offset { get; init; }
    }
}
