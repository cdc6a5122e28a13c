namespace Graft.Sqlite;

/// <summary>A value for a statement's parameter.</summary>
/// <param name="Name">
/// The name without the prefix character: <c>id</c> binds to <c>:id</c>, <c>$id</c> and <c>@id</c>. Null for a
/// positional parameter. Positional parameters are consumed from left to right across all statements in the SQL text.
/// </param>
/// <param name="Value">The value to bind.</param>
public readonly record struct SqlParameter(string? Name, SqlValue Value);
