namespace Graft.Sqlite;

/// <summary>Properties of a statement, as observed by the authorizer.</summary>
[Flags]
internal enum StatementTraits : long
{
    None = 0,

    /// <summary>Changes the schema, which invalidates cached schema information.</summary>
    ChangesSchema = 1,

    /// <summary>Renames or alters a table, which may then have a reserved name.</summary>
    Alters = 2,

    /// <summary>Writes the statistics that SQLite's query planner uses.</summary>
    WritesStatistics = 4,

    /// <summary>Touches a virtual table, whose inner statements have step counts that differ between nodes.</summary>
    TouchesVirtual = 8,

    /// <summary>A <c>BEGIN</c> statement.</summary>
    Begins = 16,

    /// <summary>A <c>COMMIT</c> or <c>END</c> statement.</summary>
    Commits = 32,

    /// <summary>A <c>ROLLBACK</c> statement.</summary>
    RollsBack = 64,

    /// <summary>
    /// An <c>INSERT</c>, <c>UPDATE</c> or <c>DELETE</c>, or a statement that performs one as a side effect.
    /// </summary>
    ChangesRows = 128,

    /// <summary>A pragma.</summary>
    Pragma = 256,

    /// <summary>Inserts into a virtual table directly, not through a trigger.</summary>
    InsertsVirtual = 512,

    /// <summary>Gathers statistics (<c>ANALYZE</c>).</summary>
    Analyzes = 1024,

    /// <summary>Turns <c>defer_foreign_keys</c> on or off.</summary>
    DefersForeignKeys = 2048,

    /// <summary>Writes directly to a view, to be handled by the view's triggers.</summary>
    ChangesView = 4096,

    /// <summary>Sets a pragma for the rest of the request (<see cref="WriteAuthorizer.Switched"/>).</summary>
    Switch = 8192,

    /// <summary>
    /// Builds an index, alters a table or gathers statistics, so the cost depends on the existing rows.
    /// </summary>
    ReadsAllRows = 524288,

    /// <summary>Lists all tables. Internal tables are filtered out.</summary>
    ListsTables = 1048576,

    /// <summary>Describes an internal table, which must stay hidden.</summary>
    TellsOfOwn = 2097152,

    /// <summary>Creates or releases a savepoint.</summary>
    Savepoint = 4194304,

    /// <summary>Rolls back to a savepoint.</summary>
    RollsBackTo = 8388608,

    /// <summary>Calls <c>graft_id</c> to obtain rowids, which only interactive transactions may do.</summary>
    AsksForIds = 16777216,

    /// <summary>Inserts into an FTS5 table directly, not through a trigger.</summary>
    InsertsFullText = 134217728,

    /// <summary>Calls <c>fts5_locale</c>, whose result differs between nodes.</summary>
    MarksLocale = 268435456,

    /// <summary>Writes to the main schema or one of its tables, directly or through a trigger.</summary>
    WritesMain = 1L << 40,

    /// <summary>Writes to the temporary schema or one of its tables, directly or through a trigger.</summary>
    WritesTemporary = 1L << 41,

    /// <summary>Creates a temporary object, or was rejected while trying to.</summary>
    CreatesTemporary = 1L << 42,

    /// <summary>The statement drops a table or an index.</summary>
    DropsTree = 1L << 43,

    /// <summary>The statement drops an existing table of any kind, or a column.</summary>
    DropsData = 1L << 44,

    /// <summary>May delete or overwrite values in the main schema's tables, directly or through a trigger.</summary>
    OverwritesMain = 1L << 50,

    /// <summary>Any of the three statements that begin or end a transaction.</summary>
    Transaction = Begins | Commits | RollsBack,
}
