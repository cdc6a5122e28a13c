using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Manages the <c>automerge</c> setting that FTS3 and FTS4 indexes cache from a row of their <c>_stat</c> table. From
/// SQL rule set 3 on, automerge is off in every Graft database (<see cref="SqlRules.MergesByCommand"/>).
/// </summary>
/// <remarks>
/// An index that has merged segments but not yet loaded the setting does so at COMMIT (fts3SyncMethod in SQLite's
/// fts3.c). If the <c>_stat</c> table is gone by then, the COMMIT fails. An index also keeps using a value that was set
/// by a rolled-back statement. Both states last as long as the connection's loaded schema, or the transaction, holds
/// the table.
/// </remarks>
internal sealed class IndexMerges
{
    private static readonly byte[][] Tables =
    [
        [.. "_segdir"u8],
        [.. "_stat"u8],
    ];

    // The FTS indexes written by this entry. They may not have read their automerge setting yet, or may have
    // cached a value that was rolled back.
    private readonly HashSet<string> _written = new(StringComparer.Ordinal);

    // The same for the batch's earlier entries. Each node forms its own batches, so these must not affect any result.
    private readonly HashSet<string> _inherited = new(StringComparer.Ordinal);

    /// <summary>Called before each attempt at an entry.</summary>
    internal void BeginEntry()
    {
        if (_written.Count > 0)
        {
            _inherited.UnionWith(_written);
            _written.Clear();
        }
    }

    /// <summary>Records an insert into any table.</summary>
    internal void RecordInsert(ReadOnlySpan<byte> table)
    {
        foreach (byte[] end in Tables)
        {
            if (table.EndsWith(end))
            {
                _written.Add(NameText.Of(table[..^end.Length]));
            }
        }
    }

    /// <summary>Called when the transaction has ended.</summary>
    internal void Forget()
    {
        _written.Clear();
        _inherited.Clear();
    }

    /// <summary>Turns automerge off in the written indexes before a rollback.</summary>
    /// <param name="session">The session that wrote them. The writes made here must be rolled back too.</param>
    /// <returns>Whether an index was written only because of earlier entries.</returns>
    internal bool TurnOff(WriterSession session)
    {
        int inherited = SendToInherited(session, "automerge=0");
        SendCommand(session, _written, "automerge=0");
        return inherited > 0;
    }

    /// <summary>
    /// Makes the written indexes load the setting before SQLite discards the schema for an <c>ALTER TABLE</c>. The
    /// indexes also flush their pending data, which <c>ALTER TABLE</c> would cause anyway.
    /// </summary>
    /// <param name="session">The session that wrote them.</param>
    /// <returns>
    /// The number of changes that SQLite has counted for the indexes that had pending data, separately for the indexes
    /// that were flushed only because of earlier entries.
    /// </returns>
    internal (int Inherited, int Own) LoadSetting(WriterSession session) =>
        (SendToInherited(session, "flush"), SendCommand(session, _written, "flush"));

    /// <summary>Turns automerge off in a database created by another program or under an older rule set.</summary>
    /// <param name="connection">A writable connection to the database.</param>
    internal static void TurnOff(SqliteConnection connection)
    {
        foreach (SchemaObject schemaObject in SchemaObject.ReadAll(connection))
        {
            string index = NameText.Of(schemaObject.Name);
            string table = TableShape.Quoted($"{index}_stat");
            if (
                schemaObject.IsVirtual
                && Modules.CanAutoMerge(Encoding.UTF8.GetString(schemaObject.Sql))
                && Run(connection, $"SELECT 1 FROM {table} WHERE id=2 AND value<>0") == ResultCode.Row
            )
            {
                Run(connection, Command(index, "automerge=0"));
            }
        }
    }

    private int SendToInherited(WriterSession session, string command)
    {
        _inherited.ExceptWith(_written);
        return SendCommand(session, _inherited, command);
    }

    private static int SendCommand(WriterSession session, HashSet<string> names, string command)
    {
        if (names.Count == 0)
        {
            return 0;
        }

        // Copy the set, because the commands below record the same indexes again.
        string[] indexes = [.. names.Where(session.Hooks.Authorizer.CanAutoMerge)];
        var skipped = new List<string>();
        int changes = 0;
        foreach (string index in indexes)
        {
            // An FTS3 index has a _stat table only after a merge command. Skip an index without one, because the
            // command would create the table.
            string table = TableShape.Quoted($"{index}_stat");
            if (Run(session.Connection, $"SELECT 1 FROM {table}") is ResultCode.Row or ResultCode.Done)
            {
                // Not every SQLite version supports 'flush'. Versions without that command load the setting when a
                // savepoint begins.
                int before = session.Hooks.State().TotalChanges;
                Run(session.Connection, Command(index, command));

                // The command itself counts as one change, even if it writes nothing.
                int counted = unchecked(session.Hooks.State().TotalChanges - before);
                changes += counted > 1 ? counted : 0;
            }
            else
            {
                skipped.Add(index);
            }
        }

        names.Clear();
        names.UnionWith(skipped);
        return changes;
    }

    private static string Command(string index, string command)
    {
        string name = TableShape.Quoted(index);
        return $"INSERT INTO main.{name}({name}) VALUES ('{command}')";
    }

    private static int Run(SqliteConnection connection, string sql)
    {
        int code = connection.TryPrepare(NameText.Bytes(sql), keep: false, out SqliteStatement? statement, out _);
        using (statement)
        {
            return statement?.Step() ?? code;
        }
    }
}
