namespace Graft.Sqlite.Tests;

/// <summary>
/// Tests the SQL that works only under effects replication, and its errors under statement replication.
/// </summary>
public sealed class EffectsOnlySqlTests
{
    public static TheoryData<string> Statements =>
        [
            "CREATE TEMP TABLE q(a)",
            "CREATE TABLE temp.q(a)",
            "CREATE TEMPORARY VIEW q AS SELECT 1",
            "CREATE TEMP TRIGGER q AFTER INSERT ON book BEGIN SELECT 1; END",
            "CREATE TRIGGER temp.q AFTER INSERT ON book BEGIN SELECT 1; END",
            "UPDATE author SET name=pow(id, 0.5)",
            "ALTER TABLE author ALTER COLUMN name TO name BLOB",
            "EXPLAIN QUERY PLAN DELETE FROM author",
            "PRAGMA page_count",
            "PRAGMA schema_version",
            "PRAGMA writable_schema",
            "SELECT * FROM pragma_compile_options",
            "SELECT * FROM pragma_database_list",
        ];

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Statements))]
    public async Task The_statement_works_under_effects_replication(string sql)
    {
        await using TestDatabase database = await TemporaryObjectTests.OpenAsync();

        Assert.Null((await database.ExecuteAsync(sql)).FirstFailure);

        Assert.Equal("2|1", await database.RowsAsync("SELECT count(*), (SELECT count(*) FROM book) FROM author"));
    }

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Statements))]
    public async Task Under_statement_replication_the_error_names_the_switch(string sql)
    {
        await using TestDatabase database = await TemporaryObjectTests.OpenAsync(ReplicationMode.Statements);
        UInt128 before = await database.DigestAsync();

        string? error = (await database.ExecuteAsync(sql)).FirstFailure?.Message;

        Assert.Contains("graft configuration set replication=effects", error, StringComparison.Ordinal);
        Assert.Equal(before, await database.DigestAsync());
    }

    [Fact]
    public async Task Under_statement_replication_a_rebuild_without_its_copy_loses_no_rows()
    {
        await using TestDatabase database = await TemporaryObjectTests.OpenAsync(ReplicationMode.Statements);

        SqlAnswer[] answers = await database.ExecuteAsync(
            TemporaryObjectTests.Request(TemporaryObjectTests.Rebuild("name"))
        );

        Assert.StartsWith(SqlErrors.Standard.TemporaryObject, answers[0].Refusal?.Message, StringComparison.Ordinal);
        Assert.Equal("2", await database.RowsAsync("SELECT count(*) FROM author"));
    }

    [Fact]
    public async Task Math_functions_work_in_every_part_of_a_schema()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        SqlAnswer created = await database.ExecuteAsync(
            "CREATE TABLE t(a CHECK (ln(a) >= 0), b DEFAULT (exp(0)), c AS (pow(a, 2)) STORED, d AS (log2(a))); "
                + "CREATE INDEX i ON t(log10(a)) WHERE cos(a) < 2; CREATE TABLE u(x); "
                + "CREATE TRIGGER r AFTER INSERT ON t BEGIN INSERT INTO u VALUES (power(2, new.a)); END; "
                + "INSERT INTO t(a) VALUES (4)"
        );
        Assert.Null(created.FirstFailure);

        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        Assert.Equal("3", transaction.Execute("INSERT INTO t(a) VALUES (pow(2, 3)) RETURNING d"));
        Assert.Equal("2\n3", transaction.Execute("SELECT d FROM t"));
        Assert.Contains("CHECK", transaction.Execute("INSERT INTO t(a) VALUES (0.5)"), StringComparison.Ordinal);

        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal(
            "4|1|16|2\n8|1|64|3\n272\n'ok'",
            await database.RowsAsync("SELECT * FROM t; SELECT sum(x) FROM u; PRAGMA integrity_check")
        );
    }
}
