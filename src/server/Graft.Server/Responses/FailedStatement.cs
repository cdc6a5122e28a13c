using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Identifies the failed statement of a SQL text that has several.</summary>
/// <param name="Index">The statement's zero-based position in the text.</param>
/// <param name="Sql">The start of the statement, or null if the text is no longer known.</param>
internal sealed record FailedStatement(int Index, string? Sql)
{
    /// <summary>Returns null if the text has only one statement, or if the error followed its last one.</summary>
    /// <param name="text">The text, or null if it is no longer known.</param>
    /// <param name="index">The number of the text's results that precede the error.</param>
    internal static FailedStatement? Find(SqlStatement? text, int index)
    {
        if (text is null)
        {
            return index > 0 ? new(index, null) : null;
        }

        ReadOnlySpan<byte> rest = text.ToUtf8();
        string? sql = null;
        int count = 0;
        for (int length; !rest.IsEmpty && count <= Math.Max(index, 1); rest = rest[length..])
        {
            length = StatementEnd.Find(rest, out bool isEmpty);
            if (!isEmpty && count++ == index)
            {
                sql = SqlAnswerWriter.Excerpt(rest[..length]);
            }
        }

        return sql is not null && count > 1 ? new(index, sql) : null;
    }
}
