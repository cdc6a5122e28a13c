namespace Graft.Sqlite;

/// <summary>The result of a SQL request or query.</summary>
/// <param name="Results">
/// One result per executed statement, in order. A SQL text stops at its first error. An error in a transaction or in an
/// all-or-nothing request also ends the list, and so does a drop that is refused because of an earlier error.
/// </param>
/// <param name="Steps">
/// The number of SQLite virtual machine steps that the statements used. Normally reported as zero to an account with
/// restricted permissions.
/// </param>
/// <param name="Refusal">
/// The reason that the whole request was rejected and had no effect, or null. For a query, the limit that was exceeded.
/// Unless the result is streamed or has no space left, the same error then appears in the results instead of the
/// missing rows.
/// </param>
public sealed record SqlAnswer(IReadOnlyList<SqlResult> Results, long Steps, SqlFailure? Refusal)
{
    /// <summary>The first error, of either the whole request or a statement. Null if everything succeeded.</summary>
    public SqlFailure? FirstFailure =>
        Refusal ?? (Results is [var only] ? only as SqlFailure : Results.OfType<SqlFailure>().FirstOrDefault());

    /// <summary>
    /// If a statement failed inside a transaction of the request, the index in <see cref="Results"/> at which that
    /// transaction began. The statements from that index on were rolled back. Otherwise null, as it is for an
    /// all-or-nothing request, in which a failure rolls back all statements.
    /// </summary>
    public int? RolledBackFrom { get; internal init; }

    /// <summary>Removes the results from <see cref="RolledBackFrom"/> on.</summary>
    internal SqlAnswer WithoutRolledBack() =>
        RolledBackFrom is { } first ? this with { Results = [.. Results.Take(first)], RolledBackFrom = null } : this;

    /// <summary>
    /// The input of <see cref="ConnectionState.After"/>. Null if the request carried no state, if it was refused, or if
    /// the cluster doesn't support connection state.
    /// </summary>
    internal ConnectionState? Connection { get; init; }
}
