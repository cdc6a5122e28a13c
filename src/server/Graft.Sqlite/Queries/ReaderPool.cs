namespace Graft.Sqlite;

/// <summary>
/// A bounded pool of readers for one database generation, opened on demand and shared fairly between principals.
/// Thread-safe.
/// </summary>
/// <remarks>
/// <para>
/// One principal may use all readers while no other principal is active. Otherwise a quarter of the readers is reserved
/// for principals that have few, and a free reader goes to the principal that has the fewest. If no reader is free, the
/// newest query of the principal with the most readers is preempted after running for a second, and restarts later.
/// </para>
/// <para>
/// Readers are shared between users first, and then between the addresses of one user. Unauthenticated clients are
/// therefore distinguished by address.
/// </para>
/// </remarks>
/// <param name="open">Opens a reader.</param>
/// <param name="max">The maximum number of readers.</param>
/// <param name="time">The clock.</param>
/// <param name="watches">Whether a timer also checks query deadlines, because a single SQLite step can be slow.</param>
internal sealed class ReaderPool(Func<Reader> open, int max, TimeProvider time, bool watches) : IThreadPoolWorkItem
{
    private const int SharesKept = 64;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(50);

    // A principal that sent a query within this time counts as active.
    private static readonly TimeSpan ActivityWindow = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();

    // The most recently used reader is last.
    private readonly List<(Reader Reader, long Since)> _idle = [];

    // In the order in which their queries began.
    private readonly List<Reader> _busy = [];
    private readonly Dictionary<QueryPrincipal, ReaderShare> _shares = [];
    private readonly int _reserved = max / 4;
    private readonly int _streamsMax = Math.Max(1, max / 2);
    private ITimer? _deadlineTimer;
    private IdleTimer? _idleTimer;
    private long _waited;
    private int _waiting;
    private bool _awaitsSlot;
    private bool _isHeld;
    private bool _isClosed;
    private bool _retired;
    private ReaderPool? _next;
    private WorkSlots.Share? _slots;

    /// <summary>Whether a reader may serve more than one query. If not, it takes its snapshot when opened.</summary>
    internal bool ReusesReaders { get; init; } = true;

    /// <summary>The budget that the readers are charged to; null if there is none.</summary>
    internal SqliteMemory? Memory { get; init; }

    /// <summary>The node's limits for running queries and idle readers; null unless the database is named.</summary>
    internal (WorkSlots Queries, IdleConnections Idle)? Shared { get; init; }

    private bool ClosesIdleReaders => Shared is not null;

    private bool MayAdmit => !_isHeld && !_isClosed && !_retired;

    private bool HasAllStreams_NeedsLock =>
        _busy.Count >= _streamsMax && _busy.Count(static reader => reader.IsStream) >= _streamsMax;

    /// <summary>
    /// Acquires a reader, waiting if necessary. After a change of generation, the reader comes from the new pool.
    /// </summary>
    /// <param name="asker">The principal that sent the query.</param>
    /// <param name="isStream">
    /// Whether the result is streamed. Streams can be slow, so they get at most half of the readers.
    /// </param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    /// <exception cref="ObjectDisposedException">The pool is retired and has no successor.</exception>
    internal async ValueTask<(ReaderPool Pool, Reader Reader)> TakeAsync(
        QueryPrincipal asker,
        bool isStream,
        CancellationToken cancellation
    )
    {
        WaitingQuery? waiting = null;
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_retired && _next is null, this);
            if (!_retired)
            {
                ReaderShare share = ShareOf(asker);
                share.LastQueryAt = time.GetTimestamp();
                if (MayAdmit && MayBegin_NeedsLock(share, isStream) && !_awaitsSlot && TryTakeSlot_NeedsLock())
                {
                    return (this, Begin_NeedsLock(TakeIdleOrOpen_NeedsLock(), share, isStream));
                }

                waiting = new WaitingQuery(asker, isStream, ++_waited);
                share.Add(waiting);
                _waiting++;
                Preempt_NeedsLock(share, isStream);
            }
        }

        if (waiting is null)
        {
            return await _next!.TakeAsync(asker, isStream, cancellation);
        }

        using CancellationTokenRegistration registration = cancellation.UnsafeRegister(
            static (state, token) => ((WaitingQuery)state!).Fail(new OperationCanceledException(token)),
            waiting
        );
        return await waiting.WaitAsync();
    }

    /// <summary>Returns a reader whose transaction has ended.</summary>
    /// <param name="reader">The reader.</param>
    /// <param name="isSound">
    /// Whether the reader can be reused. If not, it is closed and a waiting query gets a new one.
    /// </param>
    internal void Return(Reader reader, bool isSound)
    {
        Reader? closed = reader;
        lock (_gate)
        {
            End_NeedsLock(reader);
            if (isSound && !_retired && TryKeep_NeedsLock(reader))
            {
                closed = null;

                // Occasional queries postpone the timer, but must not keep all the readers of an earlier burst.
                if (ClosesIdleReaders && time.GetElapsedTime(_idle[0].Since) > IdleTimer.Interval)
                {
                    closed = _idle[0].Reader;
                    _idle.RemoveAt(0);
                    Shared?.Idle.Release();
                }
            }

            Admit_NeedsLock();
        }

        closed?.Dispose();
    }

    /// <summary>
    /// Blocks new queries until <see cref="Release"/>, and stops running queries once they have run for a second. The
    /// WAL can be reset only while no reader is active.
    /// </summary>
    internal void Hold()
    {
        lock (_gate)
        {
            _isHeld = true;
            foreach (Reader reader in _busy)
            {
                reader.Hooks.YieldToCheckpoint();
            }
        }
    }

    /// <summary>Allows new queries again.</summary>
    internal void Release()
    {
        lock (_gate)
        {
            _isHeld = false;
            Admit_NeedsLock();
        }
    }

    /// <summary>Stops all running queries and blocks new ones, because the database is closing.</summary>
    internal void AbortAll()
    {
        lock (_gate)
        {
            _isHeld = true;
            foreach (Reader reader in _busy)
            {
                reader.Hooks.AbortForClose();
            }
        }
    }

    /// <summary>
    /// Blocks new queries because another generation is about to replace this one. The queries wait until
    /// <see cref="Retire"/>.
    /// </summary>
    internal void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
        }
    }

    /// <summary>
    /// Stops admitting queries and closes the idle readers. Busy readers are closed when they are returned.
    /// </summary>
    /// <param name="next">The pool to which waiting queries move; null to fail them.</param>
    internal void Retire(ReaderPool? next)
    {
        Reader[] idle;
        WaitingQuery[] waiting;
        lock (_gate)
        {
            (_retired, _next) = (true, next);
            (idle, waiting) = (
                [.. _idle.Select(static each => each.Reader)],
                [.. _shares.Values.SelectMany(static share => share.TakeAll()).OrderBy(static query => query.Number)]
            );
            Shared?.Idle.Release(_idle.Count);
            _idle.Clear();
            _waiting = 0;
            _slots?.Withdraw();
        }

        next?.Adopt(waiting);
        foreach (WaitingQuery query in next is null ? waiting : [])
        {
            query.Fail(new ObjectDisposedException(nameof(ReaderPool)));
        }

        foreach (Reader reader in idle)
        {
            reader.Dispose();
        }
    }

    // Runs when the node has reserved a slot.
    void IThreadPoolWorkItem.Execute()
    {
        lock (_gate)
        {
            Admit_NeedsLock();
        }
    }

    private bool TryTakeSlot_NeedsLock()
    {
#pragma warning disable RS0030 // A simulation has no slots. Opening a reader may block.
        _slots ??= Shared is { Queries: var slots }
            ? new(slots, () => ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false))
            : null;
#pragma warning restore RS0030
        _awaitsSlot = _slots?.TryTake() == false;
        return !_awaitsSlot;
    }

    private bool TryKeep_NeedsLock(Reader reader)
    {
        if (!ReusesReaders || Shared?.Idle.TryKeep(isFirst: _idle.Count == 0) == false)
        {
            return false;
        }

        _idle.Add((reader, ClosesIdleReaders ? time.GetTimestamp() : 0));
        _idleTimer ??= ClosesIdleReaders ? new IdleTimer(time, CloseIdleReaders) : null;
        _idleTimer?.RecordUse();
        return true;
    }

    // The caller has taken a slot for the reader.
    private Reader TakeIdleOrOpen_NeedsLock()
    {
        if (_idle is not [.., var last])
        {
            try
            {
                return Open();
            }
            catch
            {
                _slots?.Release();
                throw;
            }
        }

        Shared?.Idle.Release();
        _idle.RemoveAt(_idle.Count - 1);
        return last.Reader;
    }

    private void CloseIdleReaders()
    {
        Reader[] idle;
        lock (_gate)
        {
            idle = [.. _idle.Select(static each => each.Reader)];
            Shared?.Idle.Release(_idle.Count);
            _idle.Clear();
        }

        Array.ForEach(idle, static reader => reader.Dispose());
    }

    // Each connection has its own copy of the schema, which may be large.
    private Reader Open()
    {
        Reader reader;
        using (MemoryScope.Enter(Memory))
        {
            MemoryScope.GrantConnection();
            reader = open();
        }

        try
        {
            if (Memory is { } memory)
            {
                reader.Connection.Execute($"PRAGMA cache_size=-{memory.Shares.ReaderCache >> 10}");
            }

            return reader;
        }
        catch
        {
            reader.Dispose();
            throw;
        }
    }

    private void Adopt(WaitingQuery[] waiting)
    {
        lock (_gate)
        {
            foreach (WaitingQuery query in waiting)
            {
                ShareOf(query.Asker).Add(query);
            }

            _waiting += waiting.Length;
            Admit_NeedsLock();
        }
    }

    private ReaderShare ShareOf(QueryPrincipal asker)
    {
        if (!_shares.TryGetValue(asker, out ReaderShare? share))
        {
            _shares[asker] = share = new ReaderShare(asker);
        }

        return share;
    }

    private Reader Begin_NeedsLock(Reader reader, ReaderShare share, bool isStream)
    {
        share.Busy++;
        (reader.Share, reader.IsStream) = (share, isStream);
        reader.Hooks.ResetFlags();
        _busy.Add(reader);
        _deadlineTimer ??= watches
            ? time.CreateTimer(static pool => ((ReaderPool)pool!).CheckDeadlines(), this, CheckInterval, CheckInterval)
            : null;
        return reader;
    }

    private void End_NeedsLock(Reader reader)
    {
        ReaderShare share = reader.Share!;
        _busy.Remove(reader);
        _slots?.Release();
        share.Busy--;
        reader.Share = null;
        if (share.IsIdle && _shares.Count > SharesKept)
        {
            _shares.Remove(share.Asker);
        }
    }

    private bool MayBegin_NeedsLock(ReaderShare share, bool isStream)
    {
        if ((_idle.Count == 0 && _busy.Count >= max) || (isStream && HasAllStreams_NeedsLock))
        {
            return false;
        }

        if (_reserved == 0 || _busy.Count < max - _reserved || share.Busy == 0)
        {
            return true;
        }

        long now = time.GetTimestamp();
        return !_shares.Values.Any(other =>
            other != share
            && (!other.IsIdle || time.GetElapsedTime(other.LastQueryAt, now) < ActivityWindow)
            && HeldRelativeTo(share, other) >= _reserved
        );
    }

    // Between different users, compare each user's total over all addresses. Between two addresses of one user, compare
    // per address.
    private int HeldRelativeTo(ReaderShare share, ReaderShare other) =>
        share.Asker.User == other.Asker.User
            ? share.Busy
            : _busy.Count(reader => reader.Share!.Asker.User == share.Asker.User);

    // Preempts the newest query of the principal with the most readers, because that query has done the least work.
    private void Preempt_NeedsLock(ReaderShare share, bool isStream)
    {
        Reader? victim = null;
        int most = 0;
        int pendingPreemptions = _busy.Count(static reader => reader.Hooks.IsPreemptRequested);

        // A stream must replace another stream only if the stream limit is reached. Otherwise any reader will do.
        bool replacesStream = isStream && HasAllStreams_NeedsLock;
        foreach (Reader reader in _busy)
        {
            int held = HeldRelativeTo(reader.Share!, share);
            if (
                reader.Share != share
                && !reader.Hooks.IsPreemptRequested
                && (!replacesStream || reader.IsStream)
                && held >= most
                && held > HeldRelativeTo(share, reader.Share!) + pendingPreemptions + 1
            )
            {
                (victim, most) = (reader, held);
            }
        }

        victim?.Hooks.Preempt();
    }

    // Serves the principal with the fewest readers. If no reader can be opened, the query fails instead of waiting
    // forever.
    private void Admit_NeedsLock()
    {
        while (_waiting > 0 && MayAdmit && FindNext_NeedsLock() is { } next)
        {
            if (!TryTakeSlot_NeedsLock())
            {
                return;
            }

            ReaderShare share = ShareOf(next.Asker);
            share.TakeFirst(next.IsStream);
            _waiting--;
            try
            {
                Reader reader = TakeIdleOrOpen_NeedsLock();
                Begin_NeedsLock(reader, share, next.IsStream);
                if (!next.TryAdmit(this, reader))
                {
                    End_NeedsLock(reader);
                    if (!TryKeep_NeedsLock(reader))
                    {
                        reader.Dispose();
                    }
                }
            }
            catch (Exception exception) when (exception is SqliteException or OutOfMemoryException)
            {
                next.Fail(exception);
            }
        }

        if (_awaitsSlot)
        {
            _awaitsSlot = false;
            _slots!.Withdraw();
        }

        if (_waiting == 0)
        {
            foreach (Reader reader in _busy)
            {
                reader.Hooks.CancelPreempt();
            }
        }
    }

    private WaitingQuery? FindNext_NeedsLock()
    {
        if (_idle.Count == 0 && _busy.Count >= max)
        {
            return null;
        }

        WaitingQuery? next = null;
        (int OfUser, int OfPlace, long Number) least = (int.MaxValue, 0, 0);
        foreach (ReaderShare share in _shares.Values)
        {
            for (int kind = 0; kind < 2; kind++)
            {
                bool isStream = kind == 1;
                if (share.TryPeek(isStream, out WaitingQuery? first))
                {
                    (int, int, long) held = (
                        _busy.Count(reader => reader.Share!.Asker.User == share.Asker.User),
                        share.Busy,
                        first!.Number
                    );
                    if (held.CompareTo(least) < 0 && MayBegin_NeedsLock(share, isStream))
                    {
                        (next, least) = (first, held);
                    }
                }
            }
        }

        return next;
    }

    private void CheckDeadlines()
    {
        lock (_gate)
        {
            foreach (Reader reader in _busy)
            {
                reader.Hooks.InterruptIfDue();
            }

            if (_busy.Count == 0)
            {
                _deadlineTimer?.Dispose();
                _deadlineTimer = null;
            }
        }
    }
}
