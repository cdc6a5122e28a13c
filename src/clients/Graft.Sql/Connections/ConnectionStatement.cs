namespace Graft.Sqlite;

/// <summary>A single statement and its classification.</summary>
internal sealed record ConnectionStatement(SqlStatement Statement, StatementInfo Info)
{
    /// <summary>Whether the statement can't share a request, because the connection itself must act on it.</summary>
    internal bool RunsAlone => Info.IsControl || ConnectionPragmas.FlagOf(Info) == PragmaFlags.QueryOnly;

    internal static ConnectionStatement Of(SqlStatement statement) => new(statement, StatementInfo.Of(statement.Sql));

    internal static ConnectionStatement Of(string sql) => Of(new SqlStatement(sql));
}
