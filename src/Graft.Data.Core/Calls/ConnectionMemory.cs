using Graft.Sqlite;

namespace Graft.Data;

/// <summary>
/// The per-connection state that SQLite keeps between commands. The state survives closing the connection, because
/// Dapper and Entity Framework open and close the connection for each command. Microsoft's provider likewise keeps this
/// state in pooled connections.
/// </summary>
internal sealed class ConnectionMemory
{
    // Null means unknown.
    private long? _lastRowId;
    private long? _changes = 0;
    private bool _hasForgotten;

    /// <summary>
    /// The query that reads this state from the node that runs an open transaction. Normally the state arrives at the
    /// end of each response, but a large response may not be read completely.
    /// </summary>
    internal static SqlStatement StateQuery { get; } = new("SELECT last_insert_rowid(), changes(), total_changes()");

    /// <summary>The value of <c>last_insert_rowid()</c>.</summary>
    /// <exception cref="InvalidOperationException">
    /// The connection knows of no inserted row, so the only possible result would be a misleading 0.
    /// </exception>
    internal long LastRowId =>
        _lastRowId
        ?? throw new InvalidOperationException(
            "last_insert_rowid() is unavailable, because this GraftConnection has no record of an inserted row. "
                + "Use the connection that inserted the row, or use INSERT … RETURNING with the column name."
        );

    /// <summary>The value of <c>changes()</c>.</summary>
    /// <exception cref="InvalidOperationException">The value is unknown.</exception>
    internal long Changes => _changes ?? throw Lost("changes()");

    /// <summary>The value of <c>total_changes()</c>, or null if unknown.</summary>
    internal long? TotalChanges { get; private set; } = 0;

    /// <summary>Creates the exception for a function whose value is unknown.</summary>
    internal static InvalidOperationException Lost(string function) =>
        new(
            $"{function} is unavailable, because this connection's last transaction was lost before the value could "
                + "be read from the node."
        );

    /// <summary>Records the effect of a statement that modifies rows.</summary>
    /// <param name="rows">The number of rows changed.</param>
    /// <param name="lastRowId">The last rowid that the statement's request inserted, or zero if none.</param>
    /// <param name="inserts">Whether the statement may have inserted rows.</param>
    internal void Record(long rows, long lastRowId, bool inserts)
    {
        _changes = rows;
        TotalChanges += rows;
        _lastRowId = lastRowId != 0 ? lastRowId : _lastRowId ?? (inserts && !_hasForgotten ? 0 : null);
    }

    /// <summary>Records the result of <see cref="StateQuery"/>.</summary>
    /// <param name="response">The response.</param>
    /// <param name="totalBefore">The number of rows that the connection had changed before the transaction.</param>
    internal void Record(SqlAnswer response, long? totalBefore)
    {
        if (response.Results is [SqlRows { Count: 1 } rows, ..])
        {
            _lastRowId = rows[0][0].Integer is not 0 and var row ? row : _lastRowId;
            (_changes, TotalChanges) = (rows[0][1].Integer, totalBefore + rows[0][2].Integer);
        }
    }

    /// <summary>Marks the state as unknown.</summary>
    internal void Forget() => (_lastRowId, _changes, TotalChanges, _hasForgotten) = (null, null, null, true);
}
