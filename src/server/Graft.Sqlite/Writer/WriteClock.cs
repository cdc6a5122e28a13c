namespace Graft.Sqlite;

/// <summary>
/// The time that a writer session's statements see, which it keeps in commit order (docs/internals/sqlite.md, D1).
/// </summary>
/// <remarks>
/// The database stores the latest time that a write has used. Forks, later leaders and the second execution of an undo
/// therefore all have the same lower bound. Times are in milliseconds since 1970.
/// </remarks>
internal sealed class WriteClock : TimeProvider
{
    /// <summary>The name of the row in <c>_graft_setting</c>.</summary>
    internal const string Setting = "latest time";

    private readonly WriterSession _session;
#pragma warning disable CA2213 // The session disposes its own statements.
    private readonly SqliteStatement? _read;
#pragma warning restore CA2213
    private long _latest;
    private CallTime _current;
    private long _uuidTime;

    // The last time that a write has read, or any statement under the lock, whose client may then bind that time.
    private CallTime? _used;
    private CallTime? _kept;

    internal WriteClock(WriterSession session)
    {
        _session = session;
        if (session.ReplicatesEffects && session.Rules.OrdersTimes)
        {
            _read = session.Own($"SELECT value FROM main._graft_setting WHERE name='{Setting}'");
            Reload();
        }
    }

    /// <summary>Whether a write of the entry has used a time that must not precede the stored one, but does.</summary>
    internal bool IsOutOfOrder { get; private set; }

    // Otherwise a transaction keeps the time at which it began.
    private bool OrdersTimes => _read is not null;

    /// <summary>Returns the time of a UUID, which must not go back when the leader's clock takes over.</summary>
    public override DateTimeOffset GetUtcNow()
    {
        _session.Vfs.WasTimeRead = true;
        _uuidTime = Math.Max(_uuidTime, _current.Milliseconds);
        return DateTimeOffset.FromUnixTimeMilliseconds(_uuidTime);
    }

    /// <summary>Reads the stored time, which another connection may have changed.</summary>
    /// <exception cref="SqliteException">The database cannot be read.</exception>
    internal void Reload()
    {
        try
        {
            _latest = _read?.StepOrThrow() == true ? _read.Integer(0) : 0;
        }
        finally
        {
            _read?.Reset();
        }
    }

    /// <summary>Begins an attempt at a request, or at a transaction whose calls then set their own times.</summary>
    internal void BeginEntry(DateTimeOffset time, bool isInteractive)
    {
        (_uuidTime, _used, IsOutOfOrder) = (0, null, false);
        var given = new CallTime(time, TimeOrder.None);
        Set(isInteractive ? given : Choose(given) ?? given);
    }

    /// <summary>Returns the time for a new call or request; null if calls have no times of their own.</summary>
    /// <param name="now">The current time, which may be behind the times that have been used.</param>
    internal CallTime? Choose(CallTime now)
    {
        long own = _used is { Order: TimeOrder.Required } used ? used.Milliseconds : 0;
        long time = Math.Max(Math.Max(now.Milliseconds, FloorAt(now.Milliseconds)), own);

        // The correction of a clock must not cause a conflict.
        bool isCorrection = now.Order == TimeOrder.Required && time < _latest;
        return OrdersTimes ? new CallTime(time, isCorrection ? TimeOrder.None : now.Order) : null;
    }

    /// <summary>Returns the time with which a commit replays a call.</summary>
    internal CallTime? Adjust(CallTime? recorded, DateTimeOffset committed)
    {
        long now = committed.ToUnixTimeMilliseconds();
        return recorded is { Order: TimeOrder.Adjusted } time
            ? new CallTime(Math.Max(now, FloorAt(now)), time.Order)
            : recorded;
    }

    /// <summary>Sets the time of the following statements.</summary>
    internal void Set(CallTime time)
    {
        _current = time;
        _session.Vfs.SetTime(DateTimeOffset.FromUnixTimeMilliseconds(time.Milliseconds));
    }

    internal void BeginStatement() => _session.Vfs.WasTimeRead = false;

    /// <summary>Records whether the statement has used the time.</summary>
    /// <remarks>
    /// SQLite asks the VFS once in each run of a statement that needs the time (sqlite3StmtCurrentTime in vdbeapi.c).
    /// </remarks>
    internal void EndStatement(bool isWrite)
    {
        if (OrdersTimes && _session.Vfs.WasTimeRead)
        {
            _used = isWrite || _current.Order == TimeOrder.Required ? _current : _used;
            IsOutOfOrder |= isWrite && _current.Order == TimeOrder.Required && _current.Milliseconds < _latest;
        }
    }

    /// <summary>Called when the entry's changes are kept.</summary>
    internal void Keep() => _kept = _used;

    /// <summary>Stores the time that the last command has used, in a transaction of its own.</summary>
    /// <param name="committed">The command's timestamp.</param>
    /// <param name="hasChanged">Whether the command has changed a page. If not, it must remain without effects.</param>
    /// <exception cref="SqliteException">The database cannot be written.</exception>
    internal void Store(DateTimeOffset committed, bool hasChanged)
    {
        (CallTime? kept, _kept) = (_kept, null);
        if (kept is not { } used || !hasChanged)
        {
            return;
        }

        // A follower's clock must not move the time of other writes ahead.
        long now = committed.ToUnixTimeMilliseconds();
        long time = used.Order == TimeOrder.Required ? used.Milliseconds : Math.Min(used.Milliseconds, now);
        time = Math.Max(time, FloorAt(now));
        if (time != _latest)
        {
            _session.SetSetting(Setting, time);
            _session.ThrowIfFileFailed();
            _latest = time;
        }
    }

    // As in the log, a time that is far ahead came from a clock that has been corrected since.
    private long FloorAt(long now) => _latest - now > LogClock.CorrectionMin.TotalMilliseconds ? 0 : _latest;
}
