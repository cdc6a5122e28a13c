namespace Graft.Sqlite;

/// <summary>
/// Tracks whether foreign keys are enforced in the current entry. <c>PRAGMA foreign_keys=OFF</c> suspends them until
/// they are turned on again or the entry ends.
/// </summary>
internal sealed class ForeignKeySwitch(WriterSession session)
{
    private bool _isOffForStatement;

    /// <summary>Whether foreign keys are currently off.</summary>
    internal bool IsOff { get; private set; }

    /// <summary>Whether the entry has turned foreign keys off at any point.</summary>
    internal bool WasOff { get; private set; }

    /// <summary>Whether a statement has run while foreign keys were off.</summary>
    internal bool RanWithout { get; private set; }

    /// <summary>
    /// Whether a first run of the entry left violations. The entry is then retried, and pre-existing violations are
    /// counted first.
    /// </summary>
    internal bool MayBeBroken { get; set; }

    /// <summary>
    /// The number of violations per pair of child and parent tables before foreign keys were turned off.
    /// </summary>
    internal Dictionary<string, long> BrokenBefore { get; set; } = [];

    /// <summary>The violating rows before foreign keys were turned off; null if they were only counted.</summary>
    internal BrokenRows? RowsBefore { get; set; }

    /// <summary>
    /// Whether the entry dropped a table while deferred violations were pending, so that SQLite's count of violations
    /// may be too high.
    /// </summary>
    internal bool IsCountStale { get; set; }

    /// <summary>Whether the entry created or renamed a table while foreign keys were off.</summary>
    internal bool MayBeRebuilding { get; set; }

    /// <summary>Resets the state for a new entry, with foreign keys on.</summary>
    internal void Begin() => IsOff = WasOff = RanWithout = IsCountStale = MayBeRebuilding = false;

    /// <summary>
    /// Turns foreign keys off until <see cref="EndStatement"/>. Unlike the pragma, this doesn't make the request atomic
    /// and causes no check at the end of the request.
    /// </summary>
    internal void SuspendForStatement()
    {
        _isOffForStatement = true;
        Configure(isOff: true);
    }

    /// <summary>Reverts <see cref="SuspendForStatement"/>, if it was called.</summary>
    internal void EndStatement()
    {
        if (_isOffForStatement)
        {
            _isOffForStatement = false;
            Configure(isOff: false);
        }
    }

    /// <summary>Called before a statement runs.</summary>
    internal void BeginStatement() => RanWithout |= IsOff;

    /// <summary>Turns foreign keys off or on.</summary>
    internal void Set(bool isOff)
    {
        IsOff = isOff;
        WasOff |= isOff;
        Configure(isOff);
    }

    /// <summary>Turns foreign keys back on if they are off.</summary>
    internal void Resume()
    {
        if (IsOff)
        {
            Set(isOff: false);
        }
    }

    private void Configure(bool isOff)
    {
        session.Connection.Library.Configure(session.Connection.Handle, WriterSession.EnableForeignKeys, isOff ? 0 : 1);

        // The change makes SQLite re-prepare all statements. A cached statement would take two more steps than a
        // freshly prepared one.
        session.Cache.Clear();
    }
}
