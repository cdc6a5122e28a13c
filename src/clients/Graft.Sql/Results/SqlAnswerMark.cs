namespace Graft.Sqlite;

/// <summary>A position between two results, to which the writer can roll back.</summary>
/// <param name="Length">The number of bytes written.</param>
/// <param name="Results">The number of results written.</param>
/// <param name="IsOverLimit">
/// Whether an earlier result was already dropped because of the size limit. Rolling back doesn't restore that result.
/// </param>
internal readonly record struct SqlAnswerMark(int Length, int Results, bool IsOverLimit);
