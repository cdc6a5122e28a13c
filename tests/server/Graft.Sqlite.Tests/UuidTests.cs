#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.
using static Graft.Sqlite.Tests.LockCluster;

namespace Graft.Sqlite.Tests;

[Trait("Tier", "All")]
public sealed class UuidTests
{
    private const string Create = "CREATE TABLE u(id PRIMARY KEY DEFAULT (uuid7()), token DEFAULT (uuid4()))";
    private const string Insert = "INSERT INTO u DEFAULT VALUES RETURNING *";

    [Fact]
    public void The_sequence_of_a_seed_never_changes()
    {
        var generator = new UuidGenerator(new UuidSeed(UInt128.One));

        Assert.Equal("32edb602-2c09-41d9-9aa3-47e9cda5dc2d", generator.NextVersion4().ToString());
        Assert.Equal(
            "017f22e2-79b0-77ca-bf1d-67ff7e867331",
            generator.NextVersion7(DateTimeOffset.FromUnixTimeMilliseconds(0x017F22E279B0)).ToString()
        );
    }

    [Theory]
    [InlineData("uuid4", '4')]
    [InlineData("gen_random_uuid", '4')]
    [InlineData("uuid7", '7')]
    public async Task A_uuid_does_not_depend_on_the_seed_of_random(string function, char version)
    {
        await using TestDatabase first = await TestDatabase.OpenAsync();
        await using TestDatabase second = await TestDatabase.OpenAsync();
        string sql = $"SELECT {function}(), random()";

        string[] rows =
        [
            TestDatabase.Text(await first.ExecuteAsync(sql)),
            TestDatabase.Text(await second.ExecuteAsync(sql)),
            TestDatabase.Text(await first.ExecuteAsync(sql)),
            await first.RowsAsync(sql),
            await first.RowsAsync(sql),
        ];

        Assert.Equal(rows[0][38..], rows[1][38..]);
        Assert.Distinct(rows.Select(static row => Guid.Parse(row.AsSpan(1, 36))));
        Assert.All(rows, row => Assert.Equal(version, row[15]));
    }

    [Theory]
    [InlineData("a", true)]
    [InlineData("a", false)]
    [InlineData("b", true)]
    [InlineData("b", false)]
    public void A_transaction_commits_the_ascending_uuids_that_it_returned(string node, bool locks) =>
        Play(
            async (_, at) =>
            {
                await WriteAsync(at("a"), Create);
                await using SqlTransaction transaction = await at(node)
                    .BeginAsync(new SqlTransactionOptions { TakesWriteLock = locks, IsOptimistic = !locks });
                var returned = new List<string>();

                for (int i = 0; i < 4; i++)
                {
                    returned.Add(await RunAsync(transaction, Insert));
                    await RunAsync(transaction, "SELECT uuid4()");
                    await transaction.ExecuteAsync(TestDatabase.Request("INSERT INTO t VALUES (1, uuid4())"));
                    await RunAsync(transaction, $"SAVEPOINT s; {Insert}; ROLLBACK TO s");
                    await (locks ? Task.CompletedTask : WriteAsync(at("a"), "INSERT INTO item(body) VALUES (uuid4())"));
                }

                await transaction.CommitAsync();

                foreach ((int i, string row) in returned.Index())
                {
                    Assert.Equal(row, await QueryAsync(at("c"), $"SELECT * FROM u ORDER BY id LIMIT 1 OFFSET {i}"));
                }
            }
        );

    [Theory]
    [InlineData(5, ReplicationMode.Effects, "unknown function")]
    [InlineData(5, ReplicationMode.Statements, "unknown function")]
    [InlineData(6, ReplicationMode.Statements, "require effects replication")]
    public async Task Writes_need_effects_replication_and_rule_set_6(int rules, ReplicationMode mode, string error)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(
            options => options with { Rules = RuleSets.All[rules - 1] },
            agrees: mode == ReplicationMode.Effects
        );
        if (mode == ReplicationMode.Statements)
        {
            await database.AgreeAsync(database.Machine.Proposal);
        }

        await database.ExecuteAsync(Create);

        SqlAnswer answer = await database.ExecuteAsync(Insert);

        Assert.Contains(error, answer.FirstFailure?.Message, StringComparison.Ordinal);
    }
}
