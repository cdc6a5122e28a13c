namespace Graft.Sqlite;

/// <summary>Reports that a statement's row count differed from <see cref="SqlStatement.ExpectedRowCount"/>.</summary>
/// <param name="Expected">The expected number of rows.</param>
/// <param name="Actual">
/// The number of rows that the statement changed or, for a statement that returns rows, returned.
/// </param>
public sealed record SqlRowCountMismatch(long Expected, long Actual);
