using System.Globalization;
using Graft.Consensus;
using Graft.Swarm;
using Graft.Testing;

namespace Graft.Sqlite.Tests;

/// <summary>Runs random scripts on five databases and compares them (<c>ClusterEngineConfig</c>).</summary>
/// <remarks>
/// <c>GRAFT_SQL_SCRIPTS=10000 ./test --filter-class '*GeneratedScriptTests'</c> runs ten thousand scripts, and
/// <c>GRAFT_SQL_SEED=N</c> starts at seed N. A failure reports its seed and a minimized script.
/// </remarks>
[Trait("Tier", "All")]
public class GeneratedScriptTests : BothModesTests
{
    private const ulong Block = 1_000_000;

    [Fact]
    public async Task Random_scripts_give_the_same_results_on_all_databases()
    {
        ulong first = Number("GRAFT_SQL_SEED", 1);
        ulong count = Number("GRAFT_SQL_SCRIPTS", TestTier.Size(quick: 6UL, all: 14UL, soak: 25UL));
        Assert.InRange(count, 1UL, Block);
        for (ulong seed = first; seed < first + count; seed++)
        {
            await CheckAsync(seed);
        }
    }

    /// <summary>
    /// Seeds that found bugs: indexes left disconnected after a batch restarted; the change count of creating a virtual
    /// table; columns dropped without an authorizer call; foreign keys deferred late or for longer than in SQLite; an
    /// oversized result omitted from the response.
    /// </summary>
    [Theory]
    [InlineData(84)]
    [InlineData(233)]
    [InlineData(414)]
    [InlineData(553)]
    [InlineData(3057)]
    [InlineData(1002)]
    [InlineData(2434)]
    [InlineData(2444)]
    [InlineData(3196)]
    [InlineData(3775)]
    [InlineData(3908)]
    [InlineData(4606)]
    [InlineData(5336)]
    [InlineData(8930)]
    [InlineData(9398)]
    [InlineData(9898)]
    [InlineData(9914)]
    [InlineData(20173)]
    public Task Regression_seeds_give_the_same_results_on_all_databases(ulong seed) => CheckAsync(seed);

    private static ulong Number(string variable, ulong otherwise) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text
            ? ulong.Parse(text, CultureInfo.InvariantCulture)
            : otherwise;

    private async Task CheckAsync(ulong seed)
    {
        SqlRequest[] script = new ScriptDraws(new SeededRandom(seed)).Script();
        if (await FailureAsync(script, seed) is not { } failure || await DiffersInTotalsOnlyAsync(script, seed))
        {
            return;
        }

        SqlRequest[] least = await LeastAsync(script, seed);
        Assert.Fail(
            $"Seed {seed}, what is left of its {script.Length} requests:\n"
                + $"{string.Join('\n', least.Select(Agreement.Describe))}\n\n"
                + $"{await FailureAsync(least, seed) ?? failure}"
        );
    }

    // Minimizes a failing script by removing requests, then statements, until nothing more can be removed. Split points
    // depend on the script's length, so removing an unrelated request can hide the failure; the next round retries it.
    private async Task<SqlRequest[]> LeastAsync(SqlRequest[] script, ulong seed)
    {
        for (bool goesOn = true; goesOn; )
        {
            goesOn = false;
            for (int i = script.Length - 1; i >= 0; i--)
            {
                SqlRequest request = script[i];
                IEnumerable<SqlRequest[]> smaller = Enumerable
                    .Range(0, request.Statements.Count)
                    .Select(at => request with { Statements = [.. request.Statements.Where((_, each) => each != at)] })
                    .Where(static rest => rest.Statements.Count > 0)
                    .Select(rest => (SqlRequest[])[.. script[..i], rest, .. script[(i + 1)..]])
                    .Prepend([.. script[..i], .. script[(i + 1)..]]);
                foreach (SqlRequest[] tried in smaller)
                {
                    if (
                        tried.Length > 0
                        && await FailureAsync(tried, seed) is not null
                        && !await DiffersInTotalsOnlyAsync(tried, seed)
                    )
                    {
                        (script, goesOn) = (tried, true);
                        break;
                    }
                }
            }
        }

        return script;
    }

    // SQLite counts a full-text index's internal writes, at times that depend on savepoints. docs/internals/sqlite.md
    // (D5) lists where total_changes() and changes() still differ. The index's writes at the end of a transaction also
    // affect SQLite's changes(), but not Graft's. The nodes agree with each other in all cases.
    private async Task<bool> DiffersInTotalsOnlyAsync(SqlRequest[] script, ulong seed)
    {
        SqlRequest[] without =
        [
            .. script.Select(static request =>
                request with
                {
                    Statements =
                    [
                        .. request.Statements.Select(statement => new SqlStatement(
                            WithoutChanges(statement.Sql, request),
                            statement.Parameters
                        )),
                    ],
                }
            ),
        ];
        return await FailureAsync(script, seed, likePlain: false) is null && await FailureAsync(without, seed) is null;
    }

    private static string WithoutChanges(string sql, SqlRequest request)
    {
        sql = sql.Replace("total_changes()", "3", StringComparison.Ordinal);
        return request.Statements.Any(static other =>
            other.Sql.StartsWith("END", StringComparison.Ordinal)
            || other.Sql.StartsWith("COMMIT", StringComparison.Ordinal)
            || other.Sql.Contains("CREATE TRIGGER", StringComparison.Ordinal)
        )
            ? sql.Replace("changes()", "3", StringComparison.Ordinal)
            : sql;
    }

    private async Task<string?> FailureAsync(SqlRequest[] script, ulong seed, bool likePlain = true)
    {
#pragma warning disable CA1031 // Any exception counts as a failure to minimize.
        try
        {
            await Agreement.OfAsync(Mode, script, seed, likePlain);
            return null;
        }
        catch (Exception failure) when (failure is not OperationCanceledException)
        {
            return failure.ToString();
        }
#pragma warning restore CA1031
    }
}
