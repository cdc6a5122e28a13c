namespace Graft.Sqlite;

/// <summary>A column of a result.</summary>
/// <param name="Name">The column name that SQLite reports: the alias, or the expression's text.</param>
/// <param name="DeclaredType">The type declared in the table definition, or empty for an expression.</param>
/// <param name="Table">The source table, or empty for an expression.</param>
public sealed record SqlColumn(string Name, string DeclaredType, string Table);
