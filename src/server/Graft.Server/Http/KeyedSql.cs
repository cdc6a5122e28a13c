using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Decides from its keywords whether SQL needs its idempotency key. Reads ignore the key.</summary>
internal static class KeyedSql
{
    /// <summary>Returns whether repeating any statement of a text could change data.</summary>
    /// <param name="sql">The text.</param>
    /// <param name="followsWrites">Whether the text could commit the writes of an earlier request.</param>
    internal static bool MayWrite(ReadOnlySpan<byte> sql, bool followsWrites)
    {
        while (!sql.IsEmpty)
        {
            int length = StatementEnd.Find(sql, out bool isEmpty);
            if (!isEmpty && IsWrite(StatementInfo.Of(sql[..length]), followsWrites))
            {
                return true;
            }

            sql = sql[length..];
        }

        return false;
    }

    private static bool IsWrite(StatementInfo info, bool followsWrites) =>
        info.Writes || (followsWrites && info.Kind is StatementKind.Commit or StatementKind.Release);
}
