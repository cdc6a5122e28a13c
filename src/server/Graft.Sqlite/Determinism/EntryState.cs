namespace Graft.Sqlite;

/// <summary>The connection state that earlier statements of an entry leave visible to the next one.</summary>
/// <param name="Random">The state of the random generator.</param>
/// <param name="TotalChanges">The value of <c>total_changes()</c>.</param>
/// <param name="LastRowId">The value of <c>last_insert_rowid()</c>.</param>
/// <param name="SawLastRowId">Whether a row with rowid 2⁶³−1 was written.</param>
/// <param name="SawAutomerge">Whether FTS4's automerge was enabled.</param>
/// <param name="Uuids">The state of the UUID generator, if the connection has one.</param>
internal readonly record struct EntryState(
    EntryRandom Random,
    int TotalChanges,
    long LastRowId,
    bool SawLastRowId,
    bool SawAutomerge,
    UuidGenerator? Uuids
);
