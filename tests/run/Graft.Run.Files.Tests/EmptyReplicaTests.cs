using Graft.Consensus;
using Graft.Storage;
using Graft.Tests;
using Graft.Tests.Support;

namespace Graft.Run.Files.Tests;

/// <summary>Tests that a node without stored state creates the store of rules 1 only if its log needs it.</summary>
public sealed class EmptyReplicaTests
{
    private static readonly StateCommit SystemEntry = new(
        new EntryId(new Term(1), new LogIndex(1)),
        [new StateRow("session"u8.ToArray(), "1"u8.ToArray())],
        ReplacesRows: false
    );

    private readonly MemoryDisk _disk = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public void A_new_cluster_and_the_nodes_that_join_it_have_no_files_before_the_switch() =>
        MemoryCluster.Play(static async world =>
        {
            Dictionary<string, MemoryDisk> disks = [];
            world.Around = (name, _) => new PageStateMachine(On(disks[name] = new MemoryDisk()), world.World.Time);
            await world.StartThreeAsync();
            Assert.All(disks.Values, static disk => Assert.Empty(disk.ListFiles("")));

            var log = new PageLog(new GroupPageWriter(world.Nodes["a"].Group()), world.World.Time);
            Assert.Equal(PageOutcome.Done, (await log.SwitchAsync(default)).Outcome);

            foreach ((string name, MemoryDisk disk) in disks)
            {
                await world.Nodes[name].Group().WaitAsync(cancellation: default);
                Assert.True(TreeReplica.Exists(disk), name);
            }
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_tree_is_restored_and_repaired_without_the_old_store(bool isRepair)
    {
        await using PageStateMachine leader = await OpenAsync(new MemoryDisk());
        await new DirectLog(leader).WriteAsync(PageCommand.Switch, Token);
        await using PageStateMachine machine = await OpenAsync(_disk);
        if (isRepair)
        {
            await new DirectLog(machine).WriteAsync(PageCommand.Switch, Token);
            await ((IRepairableStateMachine)machine).BeginRepairAsync();
        }

        await machine.RestoreAsync(new MemoryStream(await SaveAsync(leader)));

        // Only the old store has files at the top, and the commit would delete them.
        Assert.Empty(_disk.ListFiles(""));
        await machine.CommitAsync(SystemEntry with { ReplacesRows = true });
        Assert.Equal(await DigestAsync(leader), await DigestAsync(machine));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task The_first_command_selects_the_store_which_inherits_the_rows_of_earlier_entries(int rules)
    {
        await using (PageStateMachine machine = await OpenAsync(_disk))
        {
            await machine.CommitAsync(SystemEntry);
            await machine.CheckpointAsync();
            Assert.Equal(LogIndex.Zero, machine.Durable);

            await new DirectLog(machine, 1).WriteAsync(rules == 1 ? PageCommand.BeginRun : PageCommand.Switch, Token);
        }

        await using var reopened = new PageStateMachine(On(_disk), new VirtualTime());
        StateRow row = Assert.Single(await reopened.OpenAsync(new(new(1), new(1), GraftNode.DefaultGroup)));
        Assert.Equal("session"u8.ToArray(), row.Key.ToArray());
        Assert.Equal((rules, new LogIndex(2)), (reopened.Rules, reopened.Durable));
    }

    /// <summary>A node of release 0.6.0 starts with the old store, and compares its digests with ours.</summary>
    [Fact]
    public async Task Snapshots_and_digests_equal_those_of_an_empty_old_store_before_and_after_the_switch()
    {
        await using PageStateMachine empty = await OpenAsync(new MemoryDisk());
        using (var store = new LegacyReplica(_disk, On(_disk), static _ => default))
        {
            store.Open();
        }

        await using PageStateMachine old = await OpenAsync(_disk);
        Assert.NotEmpty(_disk.ListFiles(""));
        Assert.Equal(await SaveAsync(old), await SaveAsync(empty));
        Assert.Equal(await DigestAsync(old), await DigestAsync(empty));

        await new DirectLog(old).WriteAsync(PageCommand.Switch, Token);
        await new DirectLog(empty).WriteAsync(PageCommand.Switch, Token);

        Assert.Equal(await SaveAsync(old), await SaveAsync(empty));
        Assert.Equal(await DigestAsync(old), await DigestAsync(empty));
    }

    private static PageOptions On(IDisk disk) =>
        new()
        {
            Directory = "/",
            Disk = disk,
            Inline = true,
        };

    private static async Task<PageStateMachine> OpenAsync(IDisk disk)
    {
        var machine = new PageStateMachine(On(disk), new VirtualTime());
        await machine.OpenAsync(new MachineContext(new ClusterId(1), new NodeId(1), GraftNode.DefaultGroup));
        return machine;
    }

    private static async Task<byte[]> SaveAsync(PageStateMachine machine)
    {
        using var saved = new MemoryStream();
        using IStateImage image = await machine.CaptureAsync();
        await image.WriteAsync(saved, Token);
        return saved.ToArray();
    }

    private static async Task<UInt128> DigestAsync(PageStateMachine machine)
    {
        using IStateDigest? digest = await machine.BeginDigestAsync();
        return await digest!.ComputeAsync(Token);
    }
}
