namespace Graft.Sqlite;

/// <summary>One of Graft's internal savepoints.</summary>
/// <remarks>
/// At each savepoint statement, an FTS4 index flushes its pending data by inserting into itself. SQLite counts the
/// insert as a change and leaves the last rowid undefined. This class hides both effects from clients.
/// </remarks>
internal sealed class Savepoint
{
    private readonly WriterSession _session;
    private readonly SqliteStatement _begin;
    private readonly SqliteStatement _release;
    private readonly SqliteStatement _rollBack;

    internal Savepoint(WriterSession session, string name)
    {
        _session = session;
        _begin = session.Own($"SAVEPOINT {name}");
        _release = session.Own($"RELEASE {name}");
        _rollBack = session.Own($"ROLLBACK TO {name}");
    }

    internal void Begin() => Run(_begin);

    /// <summary>Keeps the changes made since the savepoint.</summary>
    internal void Release() => Run(_release);

    /// <summary>Rolls back to the savepoint and releases it.</summary>
    internal void Undo()
    {
        FinishIndexes();
        Run(_rollBack);
        Run(_release);
    }

    /// <summary>
    /// Flushes newly created full-text indexes before a rollback. An index whose creation is rolled back would
    /// otherwise flush later, into tables that no longer exist, and SQLite would reject the next savepoint.
    /// </summary>
    /// <returns>Whether an index was written only because of earlier entries.</returns>
    internal bool FinishIndexes()
    {
        _session.Hooks.Settings.AreStale = true;
        if (_session.Hooks.Pieces.HasNewIndex)
        {
            WriteIndexes();
        }

        return RunHidden(_session.Hooks.Merges.TurnOff);
    }

    /// <summary>
    /// Before a table is altered, makes full-text indexes load the setting that they would otherwise load at commit.
    /// </summary>
    /// <remarks>
    /// This flushes their pending data. The releases of rule sets 1 and 2 left that to the statement's own savepoint,
    /// whose insert changes the client's counters (fts3SavepointMethod in fts3.c). Those sets must keep that result.
    /// </remarks>
    /// <param name="dependsOnBatch">Whether pending data was flushed only because of earlier entries.</param>
    /// <returns>Whether the statement must report that insert as its change.</returns>
    internal unsafe bool PrepareIndexes(out bool dependsOnBatch)
    {
        (int inherited, int own) = RunHidden(_session.Hooks.Merges.LoadSetting);
        dependsOnBatch = inherited > 0;
        if (own == 0 || _session.Rules.MergesByCommand)
        {
            return false;
        }

        _session.Hooks.Uncount(-own);
        _session.Connection.Library.SetLastInsertRowId(_session.Connection.Handle, 0);
        return true;
    }

    /// <summary>
    /// Flushes the pending data of full-text indexes, which they write when a savepoint begins and at commit.
    /// </summary>
    /// <exception cref="SqliteException">An index could not be flushed.</exception>
    internal void WriteIndexes()
    {
        int before = _session.Hooks.State().TotalChanges;
        Run(_begin);
        Run(_release);
        _session.Hooks.RestoreTotalChanges(before);
    }

    /// <summary>Runs a statement that begins or ends a savepoint, either Graft's or a client's.</summary>
    /// <returns>The SQLite result code.</returns>
    internal static unsafe int Step(WriterSession session, SqliteStatement statement)
    {
        SqliteConnection connection = session.Connection;
        long last = connection.Library.LastInsertRowId(connection.Handle);
        session.Hooks.Authorizer.OwnInserts = 0;
        int code = statement.Step();
        connection.Library.SetLastInsertRowId(connection.Handle, last);
        session.Hooks.Uncount(session.Hooks.Authorizer.OwnInserts);
        return code;
    }

    // Runs internal work without changing the counters that clients see.
    private unsafe T RunHidden<T>(Func<WriterSession, T> work)
    {
        SqliteConnection connection = _session.Connection;
        EntryState before = _session.Hooks.State();
        T result = work(_session);
        _session.Hooks.SawAutomerge = before.SawAutomerge;
        _session.Hooks.RestoreTotalChanges(before.TotalChanges);
        connection.Library.SetLastInsertRowId(connection.Handle, before.LastRowId);
        return result;
    }

    private void Run(SqliteStatement statement)
    {
        int code = Step(_session, statement);
        string? error = code == ResultCode.Done ? null : _session.Connection.Message;
        statement.Reset();
        if (error is not null)
        {
            // Apart from file I/O, flushing an index is the only part of a savepoint that can fail.
            bool isAtLimit = code == ResultCode.Full && _session.Limits.Size is { IsOn: true };
            bool isOfIndex = !isAtLimit && ErrorClass.IsResult(code, _session.Vfs.SawFailure);
            throw new SqliteException(code, error) { IsOfIndex = isOfIndex };
        }
    }
}
