namespace Graft.Sqlite;

/// <summary>The header of a query.</summary>
/// <param name="BindStrictly">Whether an unused parameter is an error.</param>
/// <param name="TimeMax">The time limit. Always positive.</param>
/// <param name="RowsMax">The row limit. Always positive, and <see cref="int.MaxValue"/> means unlimited.</param>
/// <param name="AnswerBytesMax">
/// The result size limit, at least <see cref="SqlFormat.AnswerBytesMin"/>. For a streamed result,
/// <see cref="int.MaxValue"/> means unlimited.
/// </param>
internal readonly record struct SqlQueryHead(bool BindStrictly, TimeSpan TimeMax, int RowsMax, int AnswerBytesMax)
{
    /// <summary>Whether a row count exceeds the limit.</summary>
    internal bool IsTooMany(long rows) => rows > RowsMax && RowsMax != int.MaxValue;
}
