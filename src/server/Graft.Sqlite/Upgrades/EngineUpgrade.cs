namespace Graft.Sqlite;

/// <summary>
/// Copies the database for a new engine, and checks that the engine can use the copy (docs/internals/sqlite.md, E4 and
/// E5).
/// </summary>
/// <param name="session">The current database.</param>
/// <param name="current">The current engine.</param>
/// <param name="files">The directory in which the copy becomes the incoming state.</param>
/// <param name="open">Creates a connection factory for an engine.</param>
internal sealed class EngineUpgrade(
    WriterSession session,
    Engine current,
    Generations files,
    Func<Engine, ConnectionFactory> open
)
{
    /// <summary>The file that receives the copy.</summary>
    internal IncomingFile Incoming { get; init; } = IncomingFile.StateOf(files);

    /// <summary>
    /// Prepares the incoming state, the copy that will replace the database. No transaction may be open, because SQLite
    /// cannot copy a database during a write transaction.
    /// </summary>
    /// <param name="next">The new engine.</param>
    /// <param name="fingerprint">The new engine's fingerprint.</param>
    /// <returns>
    /// The reason for rejecting the change, which is the same on every node; null if the state is ready for the commit
    /// to install.
    /// </returns>
    /// <exception cref="SqliteException">An error local to this node.</exception>
    internal string? Prepare(Engine next, Fingerprint fingerprint)
    {
        Incoming.Clear();
        List<string> uses;
        using (ConnectionFactory factory = open(current))
        using (SqliteConnection copy = factory.OpenSuccessor(Incoming.Path))
        {
            DatabaseCopy.Copy(session.Connection, copy, CancellationToken.None);
            copy.Execute("PRAGMA journal_mode=DELETE");
            uses = [.. Uses(copy).Where(sql => CodeOf(copy, sql) == ResultCode.Ok)];
            ThrowIfFailed(factory);
        }

        string? reason;
        using (ConnectionFactory successor = open(next))
        using (SqliteConnection copy = successor.OpenSuccessor(Incoming.Path))
        {
            reason = uses.Find(sql => CodeOf(copy, sql) != ResultCode.Ok) is { } failingSql
                ? session.Errors.EngineIncompatible(
                    session.Connection.Library.Version,
                    next.Library.Version,
                    failingSql,
                    copy.Message
                )
                : null;
            if (reason is null)
            {
                copy.Execute("PRAGMA synchronous=OFF");
                reason = StaleIndexes.Rebuild(copy, current.Rules, next.Rules);
            }

            if (reason is null)
            {
                ExtensionChange.Upgrade(copy, next.Rules);
                ClusterEngineConfig.Write(copy, fingerprint);
            }

            ThrowIfFailed(successor);
        }

        if (reason is not null)
        {
            Incoming.Clear();
        }

        return reason;
    }

    // SQLite loads a schema that uses unknown functions, and fails only when an affected table is used. So build a read
    // and a write for each table and view. Preparing each statement recompiles views and triggers, which could take
    // hours in total, so stop at the step budget.
    private List<string> Uses(SqliteConnection copy)
    {
        var uses = new List<string>();
        long work = 0;
        foreach (
            string name in TableShape.Column(
                copy,
                "SELECT name FROM sqlite_master WHERE type IN ('table', 'view') AND name NOT LIKE '\\_graft\\_%' "
                    + "ESCAPE '\\' AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\' ORDER BY type, name"
            )
        )
        {
            byte[] bytes = NameText.Bytes(name);
            work += session.Costs.Of(bytes).Work + session.Costs.OfTriggers(bytes).Work;
            if (work > SqlRequest.StepBudgetMax)
            {
                break;
            }

            uses.Add($"SELECT * FROM {TableShape.Quoted(name)}");
            uses.Add($"INSERT INTO {TableShape.Quoted(name)} DEFAULT VALUES");
        }

        return uses;
    }

    // A full-text index may report an I/O error as an ordinary SQL error, and then only this node would reject the
    // change.
    private static void ThrowIfFailed(ConnectionFactory factory)
    {
        if (factory.SawFailure)
        {
            throw new SqliteException(
                ResultCode.InputOutput,
                "I/O error while copying the database for a different SQLite library."
            );
        }
    }

    private static int CodeOf(SqliteConnection connection, string sql)
    {
        int code = connection.TryPrepare(NameText.Bytes(sql), keep: false, out SqliteStatement? statement, out _);
        statement?.Dispose();
        return code != ResultCode.Ok && ErrorClass.IsNodeLocal(code) ? throw connection.Failed(code) : code;
    }
}
