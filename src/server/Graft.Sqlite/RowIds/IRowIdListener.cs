namespace Graft.Sqlite;

/// <summary>Receives the rowids that log entries use, which interactive transactions must avoid.</summary>
internal interface IRowIdListener
{
    /// <summary>Records a row inserted by a log entry. The insert may be rolled back later.</summary>
    void RecordApplied(ReadOnlySpan<byte> table, long rowId);

    /// <summary>
    /// Records that a transaction from any node had a rowid conflict, which means that other clients also insert into
    /// the table.
    /// </summary>
    void RecordConflict(string table);
}
