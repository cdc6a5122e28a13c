using System.Text;
using Graft.Consensus;
using Graft.Simulation.Nodes;
using Graft.Testing;
using Shards;

namespace Graft.Guide.Tests;

/// <summary>Checks that docs/library shows code that compiles, and runs the samples that need no real node.</summary>
public sealed class GuideTests
{
    private static readonly string[] SourceFolders = ["tests/library/Graft.Guide.Tests", "examples/Shards"];

    // The end-to-end tests and the simulator's tests run the code of the tutorials.
    private static readonly string[] Tutorials = ["embed-in-your-app.md", "test-your-state-machine.md"];

    public static TheoryData<string> Pages =>
        [
            .. Directory
                .GetFiles(Path.Join(SourceTree.Root, "docs", "library"))
                .Select(page => Path.GetFileName(page))
                .Except(Tutorials),
        ];

    [Theory]
    [MemberData(nameof(Pages))]
    public void Every_csharp_block_is_an_excerpt_of_a_compiled_file(string page)
    {
        string[] sources =
        [
            .. from folder in SourceFolders
            from file in Directory.GetFiles(Path.Join(SourceTree.Root, folder), "*.cs", SearchOption.AllDirectories)
            select ReadWithoutIndentation(file),
        ];

        string[] blocks =
        [
            .. ReadWithoutIndentation(Path.Join(SourceTree.Root, "docs", "library", page))
                .Split("```csharp\n")
                .Skip(1)
                .Select(rest => rest.Split("```")[0]),
        ];

        Assert.NotEmpty(blocks);
        Assert.All(blocks, block => Assert.True(sources.Any(source => source.Contains(block)), block));
    }

    [Fact]
    public async Task A_withdrawal_cannot_overdraw_an_account()
    {
        var node = new InMemoryRaftNode<Bank, BankCommand, Receipt>(new Bank());
        await node.ProposeAsync(new Deposit("ada", 10));

        Receipt receipt = await node.ProposeAsync(new Withdraw("ada", 11));

        Assert.False(receipt.Accepted);
        Assert.Equal(10, receipt.Balance);
    }

    [Fact]
    public void The_commands_are_compatible_with_a_stored_contract()
    {
        string path = Path.GetTempFileName();
        try
        {
            File.WriteAllText(path, ReleaseContract.Of<BankCommand>().ToString());

            var released = ReleaseContract.Parse(File.ReadAllText(path));
            ReleaseContract.Of<BankCommand>().VerifyUpgradeFrom(released);

            Assert.Throws<CheckFailedException>(() => ReleaseContract.Of<Add>().VerifyUpgradeFrom(released));
        }
        finally
        {
            File.Delete(path);
        }
    }

    [Fact]
    public void The_releases_in_the_versioning_guide_are_compatible_only_one_after_another()
    {
        ReleaseContract.Of<Release2.Order>().VerifyUpgradeFrom(ReleaseContract.Of<Release1.Order>());
        ReleaseContract.Of<Release3.Order>().VerifyUpgradeFrom(ReleaseContract.Of<Release2.Order>());

        Assert.Throws<CheckFailedException>(static () =>
            ReleaseContract.Of<Release3.Order>().VerifyUpgradeFrom(ReleaseContract.Of<Release1.Order>())
        );
    }

    [Fact]
    public async Task A_write_in_a_session_returns_its_result()
    {
        var node = new InMemoryRaftNode<Counter, Add, long>(new Counter());

        WriteResult<long> written = await Requests.RetryAsync(node);

        Assert.Equal(5, written.Answer);
    }

    [Fact]
    public async Task The_capped_counter_changes_its_behavior_with_the_active_version()
    {
        InMemoryRaftNode<CappedCounter, Add, long> node = Upgrades.BeforeUpgrade();

        long before = await node.ProposeAsync(new Add(-5));
        node.ActiveVersion = 1;
        long after = await node.ProposeAsync(new Add(-5));

        Assert.Equal((-5, 0), (before, after));
    }

    [Fact]
    public void The_core_host_commits_the_configuration_the_no_op_and_the_command() =>
        Assert.Equal(new LogIndex(3), CoreHost.CommitOneEntry().CommitIndex);

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_shard_is_linearizable_under_faults()
    {
        var simulation = new MachineSimulation(
            machine: () => new Shard(),
            command: random => Shard.Put($"key {random.Next(0, 20)}", $"value {random.Next(0, 1000)}")
        )
        {
            Query = random => Encoding.UTF8.GetBytes($"key {random.Next(0, 20)}"),
        };

        SimulationReport report = simulation.Run(seeds: 2);

        Assert.True(report.IsLinearizable, report.ToString());
        await simulation.VerifySnapshotsAsync(seeds: 10);
    }

    private static string ReadWithoutIndentation(string path) =>
        string.Concat(File.ReadLines(path).Select(line => line.TrimStart() + "\n"));
}
