namespace Graft.Sqlite;

/// <summary>The readers of one generation: as many as are needed at once, up to a bound, and shared out fairly. Any thread.</summary>
/// <remarks>
/// <para>
/// One asker may have all readers while nobody else asks. As soon as others do, a quarter is kept for those that have few, and a free reader goes to the asker that has fewest. If none is free, the newest query
/// of the asker with most has to give its reader back once it has run for a second; it begins again later.
/// </para>
/// <para>Users share with each other, and the addresses of one user with each other: that is how clients without a login share.</para>
/// </remarks>
/// <param name="open">Opens one.</param>
/// <param name="max">How many there may be.</param>
/// <param name="time">The clock.</param>
/// <param name="watches">Whether to look at the time of queries from outside: one step of SQLite's may take long.</param>
internal sealed class ReaderPool(Func<Reader> open, int max, TimeProvider time, bool watches)
{
    private const int SharesKept = 64;

    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(50);

    // Others that have asked within this time are expected again.
    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly Stack<Reader> _idle = new();

    // In the order in which they began.
    private readonly List<Reader> _busy = [];
    private readonly Dictionary<Asker, ReaderShare> _shares = [];
    private readonly int _kept = max / 4;
    private readonly int _streamsMax = Math.Max(1, max / 2);
    private ITimer? _clock;
    private long _waited;
    private int _waiting;
    private bool _isHeld;
    private bool _isClosed;
    private bool _retired;
    private ReaderPool? _next;

    private bool MayAdmit => !_isHeld && !_isClosed && !_retired;

    private bool HasAllStreams_NeedsLock => _busy.Count(static reader => reader.IsStream) >= _streamsMax;

    /// <summary>Takes a reader, or waits for one. After a change of generations it's one of the new pool.</summary>
    /// <param name="asker">Whose query it's for.</param>
    /// <param name="isStream">Its answer is taken piece by piece: half of the readers are kept from streams, which may be slow.</param>
    /// <param name="cancellation">The asker gives up.</param>
    /// <exception cref="OperationCanceledException">Cancelled.</exception>
    /// <exception cref="ObjectDisposedException">The pool is retired, and no other one has taken its place.</exception>
    internal async ValueTask<(ReaderPool Pool, Reader Reader)> TakeAsync(Asker asker, bool isStream, CancellationToken cancellation)
    {
        WaitingQuery? waiting = null;
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_retired && _next is null, this);
            if (!_retired)
            {
                ReaderShare share = ShareOf(asker);
                share.AskedAt = time.GetTimestamp();
                if (MayAdmit && MayBegin_NeedsLock(share, isStream))
                {
                    return (this, Begin_NeedsLock(_idle.TryPop(out Reader? idle) ? idle : open(), share, isStream));
                }

                waiting = new WaitingQuery(asker, isStream, ++_waited);
                share.Add(waiting);
                _waiting++;
                AskBack_NeedsLock(share, isStream);
            }
        }

        if (waiting is null)
        {
            return await _next!.TakeAsync(asker, isStream, cancellation);
        }

        using CancellationTokenRegistration registration = cancellation.UnsafeRegister(
            static (state, token) => ((WaitingQuery)state!).Turn.TrySetCanceled(token), waiting);
        return await waiting.Turn.Task;
    }

    /// <summary>Gives a reader back; its transaction has ended.</summary>
    /// <param name="reader">The reader.</param>
    /// <param name="isSound">Whether it may be used again; otherwise it's closed, and whoever waits gets a new one.</param>
    internal void Return(Reader reader, bool isSound)
    {
        lock (_gate)
        {
            End_NeedsLock(reader);
            bool isKept = isSound && !_retired;
            if (isKept)
            {
                _idle.Push(reader);
            }

            Admit_NeedsLock();
            if (isKept)
            {
                return;
            }
        }

        reader.Dispose();
    }

    /// <summary>Lets no query begin until <see cref="Release"/>, and has those end that have run for a second: the WAL begins anew only while nobody reads it.</summary>
    internal void Hold()
    {
        lock (_gate)
        {
            _isHeld = true;
            foreach (Reader reader in _busy)
            {
                reader.Hooks.GiveWay();
            }
        }
    }

    /// <summary>Lets queries begin again.</summary>
    internal void Release()
    {
        lock (_gate)
        {
            _isHeld = false;
            Admit_NeedsLock();
        }
    }

    /// <summary>Has everybody end who reads, and lets nobody begin in their place: the database closes.</summary>
    internal void AskToLeave()
    {
        lock (_gate)
        {
            _isHeld = true;
            foreach (Reader reader in _busy)
            {
                reader.Hooks.Leave();
            }
        }
    }

    /// <summary>
    /// Lets no query begin any more: another generation is about to take the place of this one. New queries wait until
    /// <see cref="Retire"/>.
    /// </summary>
    internal void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
        }
    }

    /// <summary>Lets nobody in any more, and closes who is idle; the others are closed as they come back.</summary>
    /// <param name="next">Whoever waits goes on waiting there; null if there's nothing to wait for any more.</param>
    internal void Retire(ReaderPool? next)
    {
        Reader[] idle;
        WaitingQuery[] waiting;
        lock (_gate)
        {
            (_retired, _next) = (true, next);
            (idle, waiting) = ([.. _idle], [.. _shares.Values.SelectMany(static share => share.TakeAll()).OrderBy(static one => one.Number)]);
            _idle.Clear();
            _waiting = 0;
        }

        next?.Adopt(waiting);
        foreach (WaitingQuery one in next is null ? waiting : [])
        {
            one.Turn.TrySetException(new ObjectDisposedException(nameof(ReaderPool)));
        }

        foreach (Reader reader in idle)
        {
            reader.Dispose();
        }
    }

    private void Adopt(WaitingQuery[] waiting)
    {
        lock (_gate)
        {
            foreach (WaitingQuery one in waiting)
            {
                ShareOf(one.Asker).Add(one);
            }

            _waiting += waiting.Length;
            Admit_NeedsLock();
        }
    }

    private ReaderShare ShareOf(Asker asker)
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
        reader.Hooks.Welcome();
        _busy.Add(reader);
        _clock ??= watches ? time.CreateTimer(static pool => ((ReaderPool)pool!).LookAtClocks(), this, LookInterval, LookInterval) : null;
        return reader;
    }

    private void End_NeedsLock(Reader reader)
    {
        ReaderShare share = reader.Share!;
        _busy.Remove(reader);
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

        if (_kept == 0 || _busy.Count < max - _kept || share.Busy == 0)
        {
            return true;
        }

        long now = time.GetTimestamp();
        return !_shares.Values.Any(other => other != share && (!other.IsIdle || time.GetElapsedTime(other.AskedAt, now) < Memory) && HeldBeside(share, other) >= _kept);
    }

    // What counts between two users is what each has, from wherever; between two addresses of one user what each address has.
    private int HeldBeside(ReaderShare share, ReaderShare other) =>
        share.Asker.User == other.Asker.User ? share.Busy : _busy.Count(reader => reader.Share!.Asker.User == share.Asker.User);

    // The newest has done least, and is the one to begin again.
    private void AskBack_NeedsLock(ReaderShare share, bool isStream)
    {
        Reader? found = null;
        int most = 0;
        int asked = _busy.Count(static reader => reader.Hooks.IsAskedBack);

        // A stream needs the place of another one only if there are as many as may be. Otherwise any reader will do.
        bool replacesStream = isStream && HasAllStreams_NeedsLock;
        foreach (Reader reader in _busy)
        {
            int held = HeldBeside(reader.Share!, share);
            if (reader.Share != share && !reader.Hooks.IsAskedBack && (!replacesStream || reader.IsStream)
                && held >= most && held > HeldBeside(share, reader.Share!) + asked + 1)
            {
                (found, most) = (reader, held);
            }
        }

        found?.Hooks.AskBack();
    }

    // The asker with fewest gets the place, or an error if no reader can be opened: no query is left waiting for what won't come.
    private void Admit_NeedsLock()
    {
        while (_waiting > 0 && MayAdmit && FindNext_NeedsLock() is { } next)
        {
            ReaderShare share = ShareOf(next.Asker);
            share.TakeFirst(next.IsStream);
            _waiting--;
            try
            {
                Reader reader = _idle.TryPop(out Reader? idle) ? idle : open();
                Begin_NeedsLock(reader, share, next.IsStream);
                if (!next.Turn.TrySetResult((this, reader)))
                {
                    End_NeedsLock(reader);
                    _idle.Push(reader);
                }
            }
            catch (SqliteException failed)
            {
                next.Turn.TrySetException(failed);
            }
        }

        if (_waiting == 0)
        {
            foreach (Reader reader in _busy)
            {
                reader.Hooks.KeepOn();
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
                    (int, int, long) held = (_busy.Count(reader => reader.Share!.Asker.User == share.Asker.User), share.Busy, first!.Number);
                    if (held.CompareTo(least) < 0 && MayBegin_NeedsLock(share, isStream))
                    {
                        (next, least) = (first, held);
                    }
                }
            }
        }

        return next;
    }

    private void LookAtClocks()
    {
        lock (_gate)
        {
            foreach (Reader reader in _busy)
            {
                reader.Hooks.LookAtClock();
            }

            if (_busy.Count == 0)
            {
                _clock?.Dispose();
                _clock = null;
            }
        }
    }
}
