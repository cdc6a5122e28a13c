namespace Graft.Sqlite;

/// <summary>
/// The kind of a record of row changes (docs/internals/row-changes.md). The values are stored in the database.
/// </summary>
internal enum ChangeRecordKind : byte
{
    /// <summary>Names the table of the following records, and its columns.</summary>
    Table = 0,

    Insert = 1,
    Update = 2,
    Delete = 3,
    Row = 4,
    Schema = 5,

    /// <summary>Resets the current table.</summary>
    Reset = 6,

    /// <summary>Resets all tables.</summary>
    ResetAll = 7,

    /// <summary>Gives the former or the new name of the current table. A node never sends this record.</summary>
    Renamed = 8,

    /// <summary>Contains the next bytes of records that are split over several parts.</summary>
    Fragment = 9,
}
