namespace Graft.Sqlite;

/// <summary>The SQL functions through which a statement observes the earlier writes of its connection.</summary>
[Flags]
internal enum CounterFunctions
{
    None = 0,
    LastRowId = 1,
    Changes = 2,
    TotalChanges = 4,
    All = LastRowId | Changes | TotalChanges,
}
