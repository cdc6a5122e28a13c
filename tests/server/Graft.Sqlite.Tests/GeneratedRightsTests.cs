using System.Globalization;
using Graft.Consensus;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Randomized test: the results an account sees do not depend on rows it may not read. Each statement runs on two
/// databases, the second of which lacks those rows.
/// </summary>
/// <remarks>
/// <c>GRAFT_RIGHTS=1000 ./test --filter-class '*GeneratedRightsTests'</c> generates a thousand schemas. A failure
/// reports the seed and the statement.
/// </remarks>
[Trait("Tier", "All")]
public sealed class GeneratedRightsTests
{
    private const int StatementsEach = 120;

    [Fact]
    public async Task What_an_account_sees_does_not_depend_on_what_it_may_not_read()
    {
        ulong count = ulong.Parse(
            Environment.GetEnvironmentVariable("GRAFT_RIGHTS") ?? "25",
            CultureInfo.InvariantCulture
        );
        var seen = new Tally();
        for (ulong seed = 1; seed <= count; seed++)
        {
            await CompareAsync(seed, RuleSets.Newest, seen);
        }

        Assert.True(seen.Differences.Count == 0, string.Join("\n\n", seen.Differences.Values.Take(5)));

        // The test would prove nothing if every statement were rejected.
        Assert.InRange(seen.Answered * 100 / seen.Asked, 15, 85);
    }

    /// <summary>
    /// Rule set 1 trusts SQLite's authorizer reports. Finding its known leaks shows that the generator would catch a
    /// regression.
    /// </summary>
    [Fact]
    public async Task The_generator_finds_the_known_leaks_of_rule_set_1()
    {
        var seen = new Tally();
        for (ulong seed = 1; seed <= 20; seed++)
        {
            await CompareAsync(seed, RuleSets.First, seen);
        }

        foreach (
            string leak in new[]
            {
                "SELECT x FROM {0}; INSERT INTO {1} SELECT * FROM {0}",
                "SELECT 1 FROM (SELECT {2} AS x) JOIN {0} USING(x)",
                "SELECT x, y FROM (SELECT 1 AS x, 1 AS y WHERE 0) FULL JOIN {0} USING(x, y)",
                "SELECT x FROM {0} WHERE CASE WHEN x = {2} AND y < 1 THEN abs(-9223372036854775807 - 1) ELSE 1 END",
            }
        )
        {
            Assert.Contains(leak, seen.Differences.Keys);
        }
    }

    private static async Task CompareAsync(ulong seed, SqlRules rules, Tally seen)
    {
        var random = new SeededRandom(seed);
        var world = new RightsDraws(random);
        await using TestDatabase whole = await MakeAsync(world, rules, isWhole: true);
        await using TestDatabase reduced = await MakeAsync(world, rules, isWhole: false);
        for (int left = StatementsEach; left > 0; left--)
        {
            (string form, string sql) = world.Statement();
            var written = new SqlRequest([new SqlStatement(sql)]) { User = "ada" };
            var asked = new SqlQuery([new SqlStatement(sql)]) { User = "ada" };
            SqlAnswer[] expected = [(await reduced.ExecuteAsync(written))[0], await reduced.QueryAsync(asked)];
            SqlAnswer[] actual = [(await whole.ExecuteAsync(written))[0], await whole.QueryAsync(asked)];
            seen.Asked++;
            seen.Answered += expected[0].Refusal is null && expected[0].FirstFailure is null ? 1 : 0;
            for (int i = 0; i < expected.Length; i++)
            {
                if (Describe(expected[i], rules) != Describe(actual[i], rules))
                {
                    seen.Differences.TryAdd(
                        form,
                        $"Seed {seed}, {(i == 0 ? "written" : "asked")} with {world.Rights}:\n{sql}\ngave\n"
                            + $"{Describe(actual[i], rules)}\nand without the hidden rows\n"
                            + $"{Describe(expected[i], rules)}"
                    );
                    if (!form.StartsWith("SELECT", StringComparison.Ordinal))
                    {
                        // Later statements would differ for the same reason.
                        return;
                    }
                }
            }
        }
    }

    // Rule set 1 also returns step counts, which leak information about every statement, so ignore them.
    private static string Describe(SqlAnswer answer, SqlRules rules) =>
        $"{TestDatabase.Text(answer)}\n{(rules == RuleSets.First ? 0 : answer.Steps)} steps";

    private static async Task<TestDatabase> MakeAsync(RightsDraws world, SqlRules rules, bool isWhole)
    {
        TestDatabase database = await TestDatabase.OpenAsync(options => options with { Rules = rules });
        foreach (string sql in world.Schema.Concat(world.Rows(isWhole)).Concat(world.Triggers))
        {
            SqlAnswer answer = await database.ExecuteAsync(sql);
            Assert.True(answer.Refusal is null && answer.FirstFailure is null, $"{sql}: {TestDatabase.Text(answer)}");
        }

        await database.ApplyCommandsAsync(SqlWire.Encode(new AccountChange.Put(0, "ada", world.Rights, null)));
        await database.CommitAsync();
        return database;
    }

    private sealed class Tally
    {
        /// <summary>The first difference found for each statement template.</summary>
        internal Dictionary<string, string> Differences { get; } = [];

        internal int Asked { get; set; }

        internal int Answered { get; set; }
    }
}
