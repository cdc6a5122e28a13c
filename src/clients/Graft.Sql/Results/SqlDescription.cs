namespace Graft.Sqlite;

/// <summary>The metadata of a prepared statement, available without running it.</summary>
/// <param name="Parameters">
/// The parameter names including their prefix, such as <c>:id</c> or <c>?2</c>, in parameter number order. Null for an
/// unnamed parameter.
/// </param>
/// <param name="Columns">The result columns. Empty if the statement returns no rows.</param>
public sealed record SqlDescription(IReadOnlyList<string?> Parameters, IReadOnlyList<SqlColumn> Columns)
{
    /// <summary>Whether the statement begins with <c>EXPLAIN</c>.</summary>
    public bool IsExplain { get; init; }

    /// <summary>Whether the statement leaves the database unchanged.</summary>
    public bool IsReadOnly { get; init; }

    /// <summary>
    /// The error if SQLite can't prepare the statement, otherwise null. After an error there are no parameters or
    /// columns.
    /// </summary>
    public SqlFailure? Failure { get; init; }
}
