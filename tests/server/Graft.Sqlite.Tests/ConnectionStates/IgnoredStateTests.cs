namespace Graft.Sqlite.Tests;

/// <summary>
/// Tests a connection to nodes that ignore its state, as release 0.6.0 does before the conversion. Rule set 4 stands in
/// for those nodes.
/// </summary>
public sealed class IgnoredStateTests
{
    private const string Insert = "INSERT INTO t VALUES (1)";
    private const string Count = "SELECT count(*) FROM t";

    [Fact]
    public void A_write_reports_that_it_was_applied_without_the_state() =>
        Play(static async connection =>
        {
            string result = await RunAsync(connection, Insert);

            Assert.StartsWith("refused 1: the write was applied and must not be", result, StringComparison.Ordinal);
            Assert.Equal("1", await RunAsync(connection, Count));
            Assert.Contains(
                "was lost",
                await RunAsync(connection, "SELECT last_insert_rowid()"),
                StringComparison.Ordinal
            );
        });

    [Fact]
    public void A_transaction_is_rolled_back_at_its_first_statement() =>
        Play(static async connection =>
        {
            await RunAsync(connection, "BEGIN");

            string result = await RunAsync(connection, Insert);

            Assert.StartsWith("refused 1: the transaction was rolled back: the", result, StringComparison.Ordinal);
            Assert.Contains("rolled back", await RunAsync(connection, "COMMIT"), StringComparison.Ordinal);
            await RunAsync(connection, "ROLLBACK");
            Assert.Equal("0", await RunAsync(connection, Count));
        });

    private static void Play(Func<SqlConnection, Task> story) =>
        ClusterTests.Play(
            async (world, at, _) =>
            {
                await world.StartAsync("a");
                await LockCluster.WriteAsync(at("a"), "CREATE TABLE t(a)");
                await using SqlConnection connection = TemporaryWriteTests.Connect(at("a"), isRemote: true);
                await story(connection);
            },
            rules: RuleSets.Fourth
        );

    private static async Task<string> RunAsync(SqlConnection connection, string sql) =>
        TestDatabase.Text((await connection.ExecuteAsync([ConnectionStatement.Of(sql)], default, default)).First);
}
