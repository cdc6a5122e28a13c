using Graft.Consensus;

namespace Graft.Sqlite.Tests;

/// <summary>
/// <c>substr(x, start)</c> in a write returns the same as in SQLite, regardless of the write's value size limit.
/// </summary>
public sealed class SubstringTests
{
    private static readonly string[] Values =
    [
        "'abc'",
        "''",
        "'äöü€😀z'",
        "x'616263'",
        "x''",
        "x'e4b8'",
        "12.5",
        "-7",
        "NULL",
        "CAST(x'e4bffffe61c3' AS TEXT)",
        "'a' || char(0) || 'b'",
    ];

    private static readonly string[] Starts =
    [
        "0",
        "1",
        "2",
        "3",
        "9",
        "-1",
        "-2",
        "-3",
        "-4",
        "-4000",
        "-10000",
        "-70000000",
        "-999999999",
        "-1000000001",
        "-9223372036854775808",
        "9223372036854775807",
        "NULL",
        "'2'",
        "1.9",
        "-1.9",
        "x''",
    ];

    [Fact]
    public async Task Substr_returns_the_same_results_as_sqlite()
    {
        string sql =
            "SELECT "
            + string.Join(
                ", ",
                Values.SelectMany(static value =>
                    Starts.Select(start => $"quote(substr({value}, {start})), typeof(substring({value}, {start}))")
                )
            );
        using SqliteConnection plain = SqliteConnection.Open(
            SqliteLibrary.Load(null),
            ":memory:",
            OpenFlags.ReadWrite | OpenFlags.NoMutex,
            vfs: null
        );
        using SqliteStatement statement = plain.Prepare(sql);
        Assert.True(statement.StepOrThrow());
        string expected = string.Join(
            '|',
            Enumerable.Range(0, statement.ColumnCount).Select(column => statement.Value(column))
        );
        await using TestDatabase database = await TestDatabase.OpenAsync();

        Assert.Equal(expected, TestDatabase.Text(await database.ExecuteAsync(sql)));
        Assert.Equal(expected, await database.RowsAsync(sql));
    }

    /// <summary>The limit is raised for writes with longer values.</summary>
    [Fact]
    public async Task A_substr_index_stays_consistent_across_value_limits()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            "CREATE TABLE t(a, b, c AS (substring(a, -6000))); CREATE INDEX i ON t(substr(a, -5000));"
                + " CREATE INDEX j ON t(c)"
        );

        await database.ExecuteAsync("INSERT INTO t(a) VALUES ('short')");
        await database.ExecuteAsync("INSERT INTO t(a, b) VALUES ('beside', ?)", SqlValue.FromBlob(new byte[20_000]));

        Assert.Equal("'ok'", await database.RowsAsync("PRAGMA integrity_check"));
        Assert.Equal(
            "2",
            await database.RowsAsync("SELECT count(*) FROM t WHERE substr(a, -5000) IN ('short', 'beside')")
        );
        const string Delete = "DELETE FROM t WHERE c='short' AND 'x'<>hex(zeroblob(9000))";
        Assert.Equal("changed 1 last 0", TestDatabase.Text(await database.ExecuteAsync(Delete)));
        Assert.Equal("'ok'", await database.RowsAsync("PRAGMA integrity_check"));
    }

    [Fact]
    public async Task A_rule_upgrade_rebuilds_indexes_corrupted_by_older_rules()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Rules = RuleSets.Second,
            }
        );
        await database.ExecuteAsync(
            "CREATE TABLE t(a, c AS (substr(a, -6000))); CREATE INDEX j ON t(c); INSERT INTO t VALUES ('short')"
        );
        Assert.NotEqual("'ok'", await database.RowsAsync("PRAGMA integrity_check"));

        Fingerprint next = new Engine(SqliteLibrary.Load(null), foreignKeys: true, RuleSets.Third).Fingerprint;
        await database.AgreeAsync(SqlCommandCodec.EncodeOffer(new NodeId(1), next));
        Assert.Null((await database.AgreeAsync(SqlCommandCodec.EncodeRenewal(database.InForce, next))).Refusal);

        Assert.Equal("'ok'", await database.RowsAsync("PRAGMA integrity_check"));
        SqlAnswer deleted = await database.ExecuteAsync("DELETE FROM t WHERE c='short'");
        Assert.Equal("changed 1 last 0", TestDatabase.Text(deleted));
    }
}
