using Graft.Sqlite;

namespace Graft.Cli.Tests;

/// <summary>Whether a script reported an error, and the contents of the database afterwards.</summary>
internal sealed record ScriptEffect(bool HasFailed, string Contents)
{
    /// <summary>Returns one text with the tables' definitions and each value's type and bytes.</summary>
    internal const string ContentsQuery = """
        SELECT concat_ws(
            char(10),
            (SELECT group_concat(sql, char(10) ORDER BY name) FROM sqlite_schema WHERE name IN ('t', 'rebuilt')),
            (SELECT group_concat(concat_ws(' ', id, typeof(v), hex(v), quote(d)), char(10) ORDER BY id) FROM t))
        """;

    /// <summary>Runs a script on plain SQLite, and then rolls back any transaction that is still open.</summary>
    internal static ScriptEffect OnSqlite(IEnumerable<ScriptStatement> script, ErrorRule rule)
    {
        using var plain = SqliteConnection.OpenInMemory(SqliteLibrary.Load(null));
        plain.Execute(ScriptGenerator.Reset);
        string initial = plain.Scalar(ContentsQuery)!;
        bool hasFailed = false;
        foreach (ScriptStatement statement in script)
        {
            if (hasFailed && rule == ErrorRule.StopInTransaction && IsDrop(statement))
            {
                break;
            }

            try
            {
                plain.Execute(statement.Text);
            }
            catch (SqliteException)
            {
                hasFailed = true;
                if (rule != ErrorRule.Continue && (rule != ErrorRule.StopInTransaction || !plain.IsAutocommit))
                {
                    break;
                }
            }
        }

        if (!plain.IsAutocommit)
        {
            plain.Execute("ROLLBACK");
        }

        return new ScriptEffect(
            hasFailed,
            hasFailed && rule == ErrorRule.UndoAll ? initial : plain.Scalar(ContentsQuery)!
        );
    }

    private static bool IsDrop(ScriptStatement statement) =>
        statement.Sql.StartsWith("DROP TABLE", StringComparison.Ordinal);
}
