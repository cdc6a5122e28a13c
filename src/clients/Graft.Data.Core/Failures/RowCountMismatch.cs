namespace Graft.Data;

/// <summary>
/// Describes a statement that changed an unexpected number of rows, so that the whole command had no effect.
/// </summary>
/// <param name="Statement">The zero-based index of the statement in its command.</param>
/// <param name="Expected">The expected number of changed rows.</param>
/// <param name="Actual">The number of rows that the statement would have changed.</param>
public readonly record struct RowCountMismatch(int Statement, long Expected, long Actual);
