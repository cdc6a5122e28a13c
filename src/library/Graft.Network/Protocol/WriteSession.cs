namespace Graft.Network;

/// <summary>
/// The sender's side of a session, which makes retries safe. Assigns sequence numbers and tracks which have completed.
/// </summary>
/// <remarks>
/// <para>(N1) Within a session, each sequence number is assigned to one write and never reused.</para>
/// <para>
/// (N2) The outstanding sequence numbers span at most <see cref="SpanMax"/>. The group caches that many results per
/// session, so one more number would evict the lowest number's result, and that outcome would be lost.
/// </para>
/// <para>
/// (N3) A sequence number whose outcome is unknown stays outstanding, so that the group keeps the result for a later
/// query. When such a number blocks new ones, the session is retired and the next write opens another. The group keeps
/// the old session until it expires.
/// </para>
/// Thread-safe.
/// </remarks>
internal sealed class WriteSession
{
    /// <summary>
    /// The maximum size of the inclusive range from the lowest to the highest outstanding sequence number.
    /// </summary>
    public const int SpanMax = 1_024;

    private readonly Lock _gate = new();
    private readonly SharedRun<ulong?> _opening = new();
    private readonly SortedDictionary<ulong, bool> _outstanding = [];
    private ulong _session;
    private ulong _next;

    /// <summary>Gets the session id, or zero if no session is open.</summary>
    public ulong Id
    {
        get
        {
            lock (_gate)
            {
                return _session;
            }
        }
    }

    /// <summary>
    /// Whether the session has no write in flight and none whose unknown outcome may still be queried.
    /// </summary>
    public bool IsIdle
    {
        get
        {
            lock (_gate)
            {
                return _outstanding.Count == 0;
            }
        }
    }

    /// <summary>Returns the session id, opening a session if there is none.</summary>
    /// <param name="open">Requests a session from the group. Concurrent callers share one request.</param>
    /// <param name="left">The maximum time to wait.</param>
    /// <param name="time">The clock.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>The session id, or null if no session was opened in time.</returns>
    /// <exception cref="OperationCanceledException">
    /// The wait was canceled. A session may still be opened, for the next write to use. Exceptions from
    /// <paramref name="open"/> also propagate.
    /// </exception>
    public async ValueTask<ulong?> OpenAsync(
        Func<Task<ulong?>> open,
        TimeSpan left,
        TimeProvider time,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();
        if (Id is not 0 and ulong known)
        {
            return known;
        }

        if (left <= TimeSpan.Zero)
        {
            return null;
        }

        try
        {
            await _opening.JoinAsync(() => OpenOnceAsync(open)).WaitAsync(left, time, cancellation);
        }
        catch (TimeoutException)
        {
            return null;
        }

        return Id is not 0 and ulong opened ? opened : null;
    }

    /// <summary>Tries to assign the next sequence number to a write.</summary>
    /// <param name="options">The write's options.</param>
    /// <param name="numbered">The options with the session and sequence number set.</param>
    /// <returns>False if no session is open or the window of outstanding numbers is full.</returns>
    public bool TryNumber(in WriteOptions options, out WriteOptions numbered)
    {
        numbered = options;
        lock (_gate)
        {
            if (_session == 0)
            {
                return false;
            }

            if (TryGetLowest(out ulong lowest, out bool isUnresolved) && _next + 1 - lowest >= SpanMax)
            {
                if (isUnresolved)
                {
                    Retire();
                }

                return false;
            }

            _outstanding.Add(++_next, false);
            TryGetLowest(out lowest, out _);
            numbered = options with
            {
                Session = _session,
                Sequence = _next,
                AnsweredBelow = Planted.AnsweredTooMuch ? _next : lowest,
            };
            return true;
        }
    }

    /// <summary>Marks a sequence number as complete. The result will not be requested again.</summary>
    public void Answered(ulong session, ulong number)
    {
        lock (_gate)
        {
            // A number from an earlier session could match an in-flight write of the current one.
            if (_session == session)
            {
                _outstanding.Remove(number);
            }
        }
    }

    /// <summary>Marks a sequence number as having an unknown outcome that may be queried later.</summary>
    public void LeaveUnresolved(ulong session, ulong number)
    {
        lock (_gate)
        {
            if (
                _session == session
                && _outstanding.ContainsKey(number)
                && !(Planted.UnresolvedForgotten && _outstanding.Remove(number))
            )
            {
                _outstanding[number] = true;
            }
        }
    }

    /// <summary>Discards a session that the group no longer knows. The next write opens a new one.</summary>
    public void Forget(ulong session)
    {
        lock (_gate)
        {
            if (_session == session && !Planted.ExpiredSessionKept)
            {
                Retire();
            }
        }
    }

    private async Task<ulong?> OpenOnceAsync(Func<Task<ulong?>> open)
    {
        ulong? opened = await open();
        lock (_gate)
        {
            if (opened is { } id && _session == 0)
            {
                (_session, _next) = (id, 0);
            }
        }

        return opened;
    }

    private void Retire()
    {
        _session = 0;
        _outstanding.Clear();
    }

    private bool TryGetLowest(out ulong number, out bool isUnresolved)
    {
        foreach ((ulong lowest, bool hasUnknownOutcome) in _outstanding)
        {
            (number, isUnresolved) = (lowest, hasUnknownOutcome);
            return true;
        }

        (number, isUnresolved) = (0, false);
        return false;
    }
}
