using Graft.Testing;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Tests a full-text index's per-connection state. Another node may have a new connection, or one that has seen
/// different rollbacks.
/// </summary>
public class IndexMemoryTests : BothModesTests
{
    private const string Make =
        "CREATE VIRTUAL TABLE f USING fts5(a); CREATE TABLE t(a UNIQUE); INSERT INTO t VALUES (1)";
    private const string Set = "INSERT INTO f(f, rank) VALUES ('usermerge', 3)";
    private const string Rebuild = "INSERT INTO f(f) VALUES ('rebuild')";

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(Set, "INSERT INTO f VALUES ('words')", Rebuild)]
    [InlineData($"{Set}; INSERT INTO t VALUES (1)", "INSERT INTO f VALUES ('words')", Rebuild)]
    [InlineData($"{Set}; INSERT INTO t VALUES (1)", Rebuild, "SELECT 1")]
    public async Task Settings_have_the_same_number_on_all_nodes(string first, string second, string third)
    {
        for (ulong seed = 1; seed < TestTier.Size(quick: 4UL, all: 7UL, soak: 20UL); seed++)
        {
            SqlRequest[] script =
            [
                .. new[] { Make, first, second, third, "SELECT 2" }.Select(static sql =>
                    TestDatabase.Request(sql) with
                    {
                        AllOrNothing = true,
                    }
                ),
            ];

            await Agreement.OfAsync(Mode, script, seed, likePlain: false);
        }
    }
}
