namespace Graft.Data.Tests;

/// <summary>Tests client-side parsing of SQL text.</summary>
public sealed class StatementTextTests
{
    [Theory]
    [InlineData("SELECT 1", "Read")]
    [InlineData("VALUES (1)", "Read")]
    [InlineData("/* INSERT */ -- DELETE\n select 1;;", "Read")]
    [InlineData("WITH a AS (SELECT 1) SELECT replace('a', 'b', 'c') FROM a", "Read")]
    [InlineData("WITH a AS (SELECT 1), b(x) AS (VALUES (2)) INSERT INTO t SELECT * FROM a", "Write")]
    [InlineData("with a as (select 1) delete from t where x in a returning *", "Write")]
    [InlineData("EXPLAIN INSERT INTO t VALUES (1)", "Read")]
    [InlineData("EXPLAIN QUERY PLAN DELETE FROM t", "Read")]
    [InlineData("REPLACE INTO t VALUES (1)", "Write")]
    [InlineData("PRAGMA user_version = 1", "Pragma")]
    [InlineData("VACUUM", "Vacuum")]
    [InlineData("BEGIN IMMEDIATE TRANSACTION", "Begin")]
    [InlineData("END", "Commit")]
    [InlineData("ROLLBACK TRANSACTION", "Rollback")]
    [InlineData("ROLLBACK TO SAVEPOINT a", "RollbackTo")]
    [InlineData("SELECT ';'; INSERT INTO t VALUES (\";\")", "Read Write")]
    [InlineData(
        "CREATE TRIGGER a AFTER INSERT ON t BEGIN DELETE FROM u; SELECT CASE 1 WHEN 1 THEN 2 END; END; SELECT 1",
        "Write Read"
    )]
    [InlineData("CREATE TEMP TRIGGER a AFTER INSERT ON t BEGIN DELETE FROM u; END", "Write")]
    [InlineData("CREATE TABLE begin_end(a); SELECT 1", "Write Read")]
    [InlineData("", "")]
    [InlineData(" ; -- nothing", "")]
    [InlineData("SELECT 'open", "Read")]
    public void Statements_are_split_and_classified(string sql, string kinds) =>
        Assert.Equal(kinds, string.Join(' ', StatementText.Split(sql).Select(static each => each.Info.Kind)));

    [Fact]
    public void Texts_that_share_a_cache_slot_keep_their_own_statements()
    {
        string[] texts = [.. Enumerable.Range(0, 2000).Select(static number => $"SELECT {number}")];

        string[] twice = [.. texts.Concat(texts).Select(static sql => Assert.Single(StatementText.Split(sql)).Sql)];

        Assert.Equal([.. texts, .. texts], twice);
    }

    [Fact]
    public void Statements_that_differ_in_the_names_of_parameters_become_the_same_text()
    {
        IReadOnlyList<StatementText> statements = StatementText.Split(
            """
            INSERT INTO t VALUES (@p0, '@p1', @p1, @p0) RETURNING 1;
            INSERT INTO t VALUES (@p2, '@p1', @p3, @p2) RETURNING 1;
            """
        );

        Assert.Equal("INSERT INTO t VALUES (?1, '@p1', ?2, ?1) RETURNING 1", statements[0].Sql);
        Assert.Equal(statements[0].Sql, statements[1].Sql);
        Assert.Equal(["@p2", "@p3"], statements[1].Parameters);
    }

    [Theory]
    [InlineData("INSERT INTO t VALUES (*, @p1) RETURNING a", true)]
    [InlineData("INSERT INTO t SELECT *, @p1", true)]
    [InlineData("SELECT a FROM t WHERE a IN (*, @p1)", true)]
    [InlineData("WITH s AS (SELECT 1) SELECT (SELECT a FROM s) FROM t WHERE a IN (*, @p1)", true)]
    [InlineData("SELECT @p1 FROM t WHERE a IN (*)", false)]
    [InlineData("SELECT (SELECT a FROM t), a IS DISTINCT FROM @p1 FROM t WHERE a IN (*)", false)]
    [InlineData("SELECT b FROM (SELECT a IN (*) FROM t)", false)]
    [InlineData("DELETE FROM t WHERE a IN (*) RETURNING @p1", false)]
    [InlineData("DELETE FROM t WHERE a IN (*, ?1)", false)]
    [InlineData("INSERT INTO t SELECT \"@p1\" FROM (SELECT *)", false)]
    public void Many_parameters_become_positional_unless_a_column_could_be_named_after_one(string sql, bool isRewritten)
    {
        string named = WithList(string.Join(", ", Enumerable.Range(0, 300).Select(static i => $"@p{i}")));
        string positional = WithList(string.Join(", ", Enumerable.Repeat("?", 300)));

        StatementText statement = Assert.Single(StatementText.Split(named));

        Assert.Equal(isRewritten ? positional.Replace("@p1", "?2", StringComparison.Ordinal) : named, statement.Sql);

        string WithList(string list) => sql.Replace("*", list, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("PRAGMA foreign_keys = ON", true)]
    [InlineData("pragma main.\"foreign_keys\"(0)", false)]
    [InlineData("PRAGMA foreign_keys='off'", false)]
    [InlineData("PRAGMA foreign_keys", null)]
    [InlineData("PRAGMA foreign_key_list(t)", null)]
    public void The_foreign_keys_pragma_is_detected(string sql, bool? areOn) =>
        Assert.Equal(areOn, Assert.Single(StatementText.Split(sql)).Info.ForeignKeys);
}
