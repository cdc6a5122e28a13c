namespace Graft.Sqlite;

/// <summary>The kind of a <see cref="RowChange"/>.</summary>
public enum RowChangeKind
{
    /// <summary>Not a valid kind.</summary>
    None = 0,

    /// <summary>A row was inserted.</summary>
    Insert = 1,

    /// <summary>A row was updated. The old and new values may be equal.</summary>
    Update = 2,

    /// <summary>A row was deleted, possibly by <c>REPLACE</c> or a foreign key action.</summary>
    Delete = 3,

    /// <summary>An existing row, as part of a copy (see <see cref="ChangeStreamOptions.IncludeRows"/>).</summary>
    Row = 4,

    /// <summary>A table, index, view or trigger was created, altered or dropped.</summary>
    Schema = 5,

    /// <summary>
    /// Data changed in a way that the stream doesn't list, so the subscriber must reload the schema and rows of
    /// <see cref="RowChange.Table"/>, or of all tables if that is null.
    /// </summary>
    Reset = 6,

    /// <summary>The end of a transaction, or of a copy.</summary>
    Commit = 7,
}
