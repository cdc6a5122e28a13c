using Graft.Simulation.Nodes;
using Graft.Sqlite;
using Graft.Swarm;

namespace Graft.Simulation.Tests;

/// <summary>Seeded cluster simulations with interactive transactions.</summary>
/// <remarks><c>./swarm --layer sqlite</c> runs more seeds.</remarks>
public sealed class OpenTransactionTests
{
    // Seeds with few nodes, which crash several times a second.
    private static readonly ulong[] Eventful = [742, 2181, 3780, 4598];

    [Fact]
    [Trait("Tier", "All")]
    public void Transactions_are_strictly_serializable_while_leaders_change_and_crash()
    {
        var all = new List<OpenTransactions>();
        foreach (ulong seed in Eventful)
        {
            all.Add(new OpenTransactions());
            NodeSeedReport report = NodeWorld.Run(
                seed,
                new NodeRunSettings { Seconds = 3, Subject = SqliteSubject.Make(all[^1]) }
            );
            Assert.True(report.Failure is null, $"seed {seed}\n{report.Options}\n{report.Failure}\n{report.Where}");
        }

        (int committed, int conflicts) = (all.Sum(static one => one.Committed), all.Sum(static one => one.Conflicts));
        Assert.True(committed > 50 && conflicts > 10, $"{committed} were committed, and {conflicts} in conflict");
    }

    [Fact]
    [Trait("Tier", "All")]
    public void The_write_lock_keeps_its_rules_while_leaders_change_and_crash() =>
        NodeScenario.AssertPasses(
            Eventful[0],
            static () => new() { Seconds = 2, Subject = SqliteSubject.Make(new OpenTransactions { UsesLock = true }) },
            nameof(ExecutionEvent.HolderCommitted)
        );

    [Fact]
    public void The_model_finds_an_answer_that_is_out_of_date()
    {
        var written = (new ModelStep(StepKind.WriteRegister, 1, 7), (SqlResult)new SqlChange(0, 1, 0));
        ModelState state = new ModelState().Run([written], out string? wrong);
        Assert.Null(wrong);

        state.Run([(new ModelStep(StepKind.ReadRegister, 1), Value(7))], out wrong);
        Assert.Null(wrong);
        state.Run([(new ModelStep(StepKind.ReadRegister, 1), Value(0))], out wrong);
        Assert.EndsWith("returned '0', but '7' was expected", wrong, StringComparison.Ordinal);
    }

    [Fact]
    public void The_model_finds_a_rowid_that_two_rows_were_given()
    {
        var added = (new ModelStep(StepKind.AddParent, 1), (SqlResult)new SqlChange(0, 1, 5));

        new ModelState().Run([added, added], out string? wrong);

        Assert.EndsWith("returned 'row 5', but 'an unused rowid' was expected", wrong, StringComparison.Ordinal);
    }

    private static SqlRows Value(long value) =>
        new(0, [new SqlColumn("value", "", "")], new[] { SqlValue.FromInteger(value) }, 0, 0);
}
