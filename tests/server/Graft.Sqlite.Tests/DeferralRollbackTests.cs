namespace Graft.Sqlite.Tests;

/// <summary>Tests that <c>PRAGMA defer_foreign_keys</c> has no effect after its transaction was rolled back.</summary>
[Trait("Tier", "All")]
public sealed class DeferralRollbackTests
{
    private const string Schema =
        "CREATE TABLE parent(id INTEGER PRIMARY KEY); INSERT INTO parent VALUES (1); "
        + "CREATE TABLE child(parent REFERENCES parent)";

    private const string Defer = "PRAGMA defer_foreign_keys=ON";
    private const string Count = "SELECT count(*) FROM child";

    [Fact]
    public async Task No_node_stores_an_orphan_after_a_request_that_exceeded_its_budget()
    {
        const string Endless =
            "WITH n(i) AS (SELECT 2 UNION ALL SELECT i + 1 FROM n) INSERT INTO parent SELECT i FROM n";

        string[] results = await Agreement.OfAsync(
            ReplicationMode.Statements,
            [
                TestDatabase.Request(Schema),
                new([new("BEGIN"), new(Defer), Insert(1), new(Endless)]) { StepBudget = 100_000 },
                new([Insert(9)]),
                TestDatabase.Request(Count),
            ],
            likePlain: false
        );

        Assert.Contains("too expensive", results[1], StringComparison.Ordinal);
        Assert.Contains("FOREIGN KEY", results[2], StringComparison.Ordinal);
        Assert.Equal("0", results[3]);
    }

    [Fact]
    public async Task The_next_transaction_on_a_fork_stores_no_orphan()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Schema);
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute(Defer);
        transaction.Execute(new SqlRequest([Insert(1)]));

        transaction.BeginAgain();

        Assert.Contains("FOREIGN KEY", transaction.Execute(new SqlRequest([Insert(9)])), StringComparison.Ordinal);
        Assert.Equal("0", transaction.Execute(Count));
    }

    private static SqlStatement Insert(long parent) =>
        TestDatabase.Statement("INSERT INTO child VALUES (?)", SqlValue.FromInteger(parent));
}
