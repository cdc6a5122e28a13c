namespace Graft.Sqlite;

/// <summary>A table in a database file.</summary>
/// <param name="Name">The table's name.</param>
/// <param name="Rows">The number of rows.</param>
internal sealed record DatabaseTable(string Name, long Rows);
