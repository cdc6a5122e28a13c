using Graft.Consensus;
using Graft.Sqlite;
using Graft.Swarm;

namespace Graft.Simulation.Tests;

/// <summary>Checks that the generated requests of the SQLite layer do what their scenarios require.</summary>
/// <remarks>
/// A simulation only requires that all nodes return the same result, so it doesn't notice a request that always fails.
/// </remarks>
public sealed class SqliteWorkloadTests : IDisposable
{
    private const int Draws = 300;

    private readonly EffectsCluster _cluster = new(new StoppedClock());
    private ulong _written;

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void Every_write_of_the_subscriber_workload_succeeds()
    {
        var random = new SeededRandom(1);
        Write(ChangeSubscribers.Schema);
        Write(ChangeSubscribers.TurnOn);

        SqlFailure?[] failures = [.. Enumerable.Range(0, Draws).Select(_ => Write(ChangeSubscribers.Draw(random)))];

        Assert.All(failures, Assert.Null);
    }

    [Fact]
    public void Large_changes_fail_only_with_the_intended_type_mismatch()
    {
        var random = new SeededRandom(1);
        var requests = new EffectsRequests(EffectsStart.Never, DrawNothing);

        SqlFailure?[] failures =
        [
            .. Enumerable
                .Range(0, Draws * 3)
                .Select(_ => requests.Draw(random))
                .Where(static command => !command.IsEmpty)
                .Select(Write),
        ];

        Assert.Equal(
            ["datatype mismatch"],
            failures.OfType<SqlFailure>().Select(static failure => failure.Message).Distinct(StringComparer.Ordinal)
        );
    }

    // If the row stayed, each later VACUUM would send 17 MB in parts of one page, and exceed the timeout of a write.
    [Fact]
    [Trait("Tier", "All")]
    public void Every_form_of_the_change_that_exceeds_the_page_cache_is_rolled_back()
    {
        ReadOnlyMemory<byte>[] forms =
        [
            .. Enumerable
                .Range(1, 30)
                .Select(static seed => DrawSpill(new SeededRandom((ulong)seed)))
                .DistinctBy(static command => SqlWire.Describe(command).Split(';').Length),
        ];

        Array.ForEach(forms, command => Write(command));

        Assert.Equal(3, forms.Length);
        Assert.InRange(_cluster.First.File().Length, 0, 1 << 20);
    }

    private static ReadOnlyMemory<byte> DrawNothing(SeededRandom _) => default;

    private static ReadOnlyMemory<byte> DrawSpill(SeededRandom random)
    {
        var requests = new EffectsRequests(EffectsStart.AtCreation, DrawNothing);
        ReadOnlyMemory<byte> command;
        do
        {
            command = requests.Draw(random);
        } while (command.Span.IndexOf("zeroblob"u8) < 0);
        return command;
    }

    private SqlFailure? Write(ReadOnlyMemory<byte> command) =>
        SqlWire.DecodeAnswer(_cluster.Write(command, ++_written)).FirstFailure;
}
