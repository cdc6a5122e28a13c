namespace Graft.Sqlite.Tests;

/// <summary>
/// Tests functions whose results may differ between nodes, used in the queries of an interactive transaction.
/// </summary>
public class ToldResultTests : BothModesTests
{
    private const string Items =
        "CREATE TABLE item(id INTEGER PRIMARY KEY, name, x);"
        + " INSERT INTO item VALUES (1, 'a1', 2.0), (2, 'b', 3), (3, 'a2', NULL)";

    [Theory]
    [InlineData("SELECT count(*) FROM item WHERE name REGEXP '^a'", "2")]
    [InlineData("SELECT id, pow(x, 2), log(x) IS NULL FROM item ORDER BY id", "1|4|0\n2|9|0\n3|NULL|1")]
    [InlineData("SELECT sum(exp(x) > 0), 'x' REGEXP NULL, sqrt(4), round(sin(0)) FROM item", "2|NULL|2|0")]
    [InlineData("SELECT 'a' REGEXP '('", "error")]
    public async Task A_query_may_use_node_dependent_functions_and_commit(string sql, string rows)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync(Items);
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);

        Assert.StartsWith(rows, transaction.Execute(sql), StringComparison.Ordinal);
        transaction.Execute("INSERT INTO item VALUES (4, 'new', NULL)");
        Assert.StartsWith(rows.Split('|')[0], transaction.Execute(sql), StringComparison.Ordinal);

        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal("4", await database.RowsAsync("SELECT count(*) FROM item"));
    }

    /// <summary>A longer value causes earlier calls to be rerun, and they reuse their recorded results.</summary>
    [Fact]
    public async Task Rerun_calls_use_the_recorded_results()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync(Items);
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        Assert.Equal("9", transaction.Execute("SELECT pow(x, 2) FROM item WHERE id=2"));
        transaction.Execute("UPDATE item SET name=hex(zeroblob(20000)) WHERE id=1");
        Assert.Equal("0", transaction.Execute("SELECT name REGEXP 'a' FROM item WHERE id=1"));

        Assert.Equal("", await transaction.CommitAsync());
    }

    /// <summary>
    /// The recorded function results would give the same answer, although the true result has changed.
    /// </summary>
    [Fact]
    public async Task AnotherArgumentIsAConflictAsync()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync(Items);
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        Assert.Equal("1", transaction.Execute("SELECT count(*) FROM item WHERE pow(x, 2) > 5"));
        transaction.Execute("INSERT INTO item VALUES (4, 'new', 1)");
        await database.ExecuteAsync("UPDATE item SET x=1 WHERE id=2");

        Assert.StartsWith("517: conflict", await transaction.CommitAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("UPDATE item SET x=pow(x, 2)")]
    [InlineData("DELETE FROM item WHERE name REGEXP '^a'")]
    [InlineData("INSERT INTO item(x) SELECT sin(x) FROM item")]
    [InlineData("INSERT INTO item(x) VALUES (1) RETURNING pow(x, 2)")]
    public async Task Writes_cannot_use_node_dependent_functions(string sql)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        await database.ExecuteAsync(Items);
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        Assert.Equal("4", transaction.Execute("SELECT pow(2, 2)"));

        Assert.Contains("isn't allowed in a write", transaction.Execute(sql), StringComparison.Ordinal);

        transaction.Execute("INSERT INTO item VALUES (4, 'new', 1)");
        Assert.Equal("", await transaction.CommitAsync());
        Assert.Contains(
            "isn't allowed in a write",
            TestDatabase.Text(await database.ExecuteAsync(sql)),
            StringComparison.Ordinal
        );
    }
}
