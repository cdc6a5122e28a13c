using Graft.Sqlite;
using Graft.Swarm;
using Graft.Testing;

namespace Graft.Simulation.Tests;

/// <summary>
/// Compares the results of varied SQL on three nodes with those of plain SQLite. <c>./swarm --layer input</c> runs more
/// seeds.
/// </summary>
public sealed class InputTests
{
    private static readonly ulong SeedsEach = TestTier.Size(quick: 4UL, all: 8UL, soak: 40UL);

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void All_nodes_answer_any_input_as_SQLite_does_and_have_the_same_rows(ulong part)
    {
        var layer = new InputLayer();
        string? failure = null;
        var thread = new Thread(Run, layer.StackBytes);

        thread.Start();
        thread.Join();

        Assert.True(failure is null, failure);

        void Run()
        {
            ulong first = ((part - 1) * SeedsEach) + 1;
            for (ulong seed = first; seed < first + SeedsEach && failure is null; seed++)
            {
                SeedOutcome outcome = layer.Simulate(seed, trace: null);
                failure = outcome.Failure is { } found ? $"{found}\n{layer.ReplayCommand(seed)}" : null;
            }
        }
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(true)]
    [InlineData(false)]
    public void A_commit_that_violates_a_deferred_foreign_key_fails_as_in_SQLite(bool isAtomic)
    {
        const string Orphan = "INSERT INTO t VALUES (2, 3)";
        InputStep[] steps =
        [
            Write(100, "CREATE TABLE t(id INTEGER PRIMARY KEY, parent REFERENCES t DEFERRABLE INITIALLY DEFERRED)"),
            Write(200, $"INSERT INTO t VALUES (1, 1); {(isAtomic ? Orphan : $"BEGIN; {Orphan}; COMMIT")}"),
        ];
        List<string> refusals = [];

        Assert.Null(InputStory.Run(steps, refusals.Add, out _));
        Assert.Empty(refusals);

        InputStep Write(ulong number, string sql) =>
            new(InputKind.Write, [new SqlRequest([new SqlStatement(sql)]) { AllOrNothing = isAtomic }])
            {
                Number = number,
                EndsBatch = true,
            };
    }
}
