using Graft.Consensus;
using Graft.Storage;
using Graft.Tests.Machines;

namespace Graft.Tests;

/// <summary>Tests rolling upgrades of an application's state machine.</summary>
public sealed class MachineVersionTests
{
    private static readonly TimeSpan Rounds = NodeMaintenance.Interval * 3;

    [Fact]
    public void A_version_is_activated_at_one_entry_once_the_last_member_supports_it() =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, int> versions = await StartAsync(world, 0);
            await UpgradeAsync(world, versions, "a", 3);
            await UpgradeAsync(world, versions, "b", 2);
            await MemoryCluster.WriteAsync(world.Nodes["a"], "before");
            List<NodeEvent> events = [];
            _ = EventStreamTests.CollectAsync(world.Nodes["a"], events);

            await UpgradeAsync(world, versions, "c", 3);
            await MemoryCluster.WriteAsync(world.Nodes["a"], "after");

            foreach ((string name, GraftNode node) in world.Nodes)
            {
                await MemoryCluster.ReadAsync(node);
                Assert.Equal(2, node.Group().ActiveVersion);
                Assert.Equal([0, 2], world.Machines[name].Places.Select(static at => at.Version));
            }

            Assert.Equal(2, Assert.Single(events.OfType<VersionActivatedEvent>()).Version);
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(MemberKind.Voter)]
    [InlineData(MemberKind.Learner)]
    public void A_member_that_is_down_blocks_the_activation_until_it_is_removed(MemberKind kind) =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, int> versions = await StartAsync(world, 0);
            world.Configure = (_, options) => options.JoinAs = kind;
            NodeId d = (await world.StartAsync("d", "a")).Id;
            world.Configure = null;
            foreach (string name in (string[])["a", "b", "c"])
            {
                await UpgradeAsync(world, versions, name, 1);
            }

            await world.StopAsync("d");
            await world.World.DelayAsync(Rounds);
            Assert.Equal(0, world.Leader.Group().ActiveVersion);

            await world.Leader.Group().ChangeMembersAsync(MembershipChange.None.Remove(d));
            await world.World.DelayAsync(Rounds);
            Assert.Equal(1, world.Leader.Group().ActiveVersion);
        });

    [Fact]
    public void A_witness_needs_no_version() =>
        MemoryCluster.Play(async world =>
        {
            world.TrailingEntries = 0;
            Dictionary<string, int> versions = await StartAsync(world, 1);
            await world.Leader.Group().TakeSnapshotAsync();
            world.Configure = static (name, options) =>
                options.JoinAs = name == "w" ? MemberKind.Witness : MemberKind.Voter;
            GraftNode witness = await world.StartAsync("w", "a");

            foreach (string name in (string[])["a", "b", "c"])
            {
                await UpgradeAsync(world, versions, name, 2);
            }

            Assert.Equal(2, world.Leader.Group().ActiveVersion);
            Assert.Null(witness.Group().Halted);
        });

    [Theory]
    [InlineData("log")]
    [InlineData("snapshot")]
    [InlineData("disk")]
    public void A_downgraded_node_halts_before_its_state_machine_sees_anything_newer(string source) =>
        MemoryCluster.Play(async world =>
        {
            var disk = new TestStateDisk();
            int version = 2;
            world.Around = (_, machine) =>
                source == "disk"
                    ? new VersionedDisk(new TestDiskMachine(disk), version)
                    : new Versioned(machine, version);
            GraftNode node = await world.StartAsync("a");
            await world.World.UntilAsync(() => node.Group().ActiveVersion == 2, "version 2 is active");
            await MemoryCluster.WriteAsync(node, "x");
            if (source == "snapshot")
            {
                await node.Group().TakeSnapshotAsync();
            }

            await world.StopAsync("a");
            version = 1;
            node = await world.StartAsync("a");

            await world.World.UntilAsync(() => node.Group().Halted is not null, "the node halts");
            ApplyHaltedException halted = node.Group().Halted!;
            Assert.Contains("supports only versions up to 1", halted.Message, StringComparison.Ordinal);
            Assert.Empty(world.Machines["a"].Applied);
            await Assert.ThrowsAsync<RejectedException>(() =>
                node.Group().SkipAsync(halted.Index, default, CancellationToken.None)
            );

            await world.StopAsync("a");
            version = 2;
            node = await world.StartAsync("a");
            Assert.Equal("x", await MemoryCluster.ReadAsync(node));
            Assert.Equal(2, node.Group().ActiveVersion);
        });

    [Fact]
    public void A_node_with_older_code_is_not_added_until_it_is_upgraded() =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, int> versions = await StartAsync(world, 2);
            await world.World.DelayAsync(Rounds);
            versions["d"] = 1;

            IOException refused = await Assert.ThrowsAsync<IOException>(() => world.StartAsync("d", "a"));

            Assert.Contains("supports only versions up to 1", refused.Message, StringComparison.Ordinal);
            Assert.Equal(3, world.Leader.Group().Members.Members.Length);
            versions["d"] = 2;
            GraftNode upgraded = await world.StartAsync("d", "a");
            await MemoryCluster.ReadAsync(upgraded);
            Assert.Equal(2, upgraded.Group().ActiveVersion);
        });

    [Fact]
    public void A_restored_backup_keeps_the_active_version() =>
        MemoryCluster.Play(async world =>
        {
            world.Around = static (name, machine) => new Versioned(machine, name == "a" ? 2 : 1);
            GraftNode node = await world.StartAsync("a");
            await world.World.UntilAsync(() => node.Group().ActiveVersion == 2, "version 2 is active");
            using var backup = new MemoryStream();
            BackupInfo info = await node.BackupAsync(backup, allowStale: false, CancellationToken.None);
            backup.Position = 0;
            BackupRestorer.Restore(backup, info, world.Disks["b"] = new MemoryDisk(), seed: 99, segmentBytes: 1 << 20);

            GraftGroup restored = (await world.StartAsync("b")).Group();

            await world.World.UntilAsync(() => restored.Halted is not null, "the older code halts");
            Assert.Contains("activated state machine version 2", restored.Halted!.Message, StringComparison.Ordinal);
        });

    [Fact]
    public void An_activation_for_an_outdated_configuration_is_rejected() =>
        MemoryCluster.Play(async world =>
        {
            await StartAsync(world, 0);
            GroupActor leader = world.Leader.Runtime.Find(GraftNode.DefaultGroup)!;
            byte[] command = new VersionCommand(1, leader.View.MembershipIndex).Encode();
            await world.StartAsync("d", "a");

            RejectedException rejected = await Assert.ThrowsAsync<RejectedException>(async () =>
                await leader.WriteAsync(VersionCommand.Form, command, default, CancellationToken.None)
            );

            Assert.Equal(RejectReason.MembersRefused, rejected.Reason);
        });

    [Fact]
    public void Snapshots_keep_the_released_format_until_a_version_is_active()
    {
        var state = new SystemState();
        byte[] released = state.Encode();
        state.MachineVersion = 7;
        state.Skips.Add(new LogIndex(3));

        var restored = new SystemState();
        restored.Restore(new MemoryStream(state.Encode()));

        Assert.Equal(2, released[0]);
        Assert.Equal(7, restored.MachineVersion);
        Assert.Equal(state.Encode(), restored.Encode());
    }

    [Fact]
    public void A_negative_version_fails_the_start() =>
        MemoryCluster.Play(async world =>
        {
            world.Around = static (_, machine) => new Versioned(machine, -1);

            ArgumentException invalid = await Assert.ThrowsAsync<ArgumentException>(() => world.StartAsync("a"));

            Assert.Contains("SupportedVersion", invalid.Message, StringComparison.Ordinal);
        });

    private static async Task<Dictionary<string, int>> StartAsync(MemoryCluster world, int version)
    {
        Dictionary<string, int> versions = new(StringComparer.Ordinal)
        {
            ["a"] = version,
            ["b"] = version,
            ["c"] = version,
        };
        world.Around = (name, machine) => new Versioned(machine, versions.GetValueOrDefault(name));
        await world.StartThreeAsync();
        return versions;
    }

    private static async Task UpgradeAsync(
        MemoryCluster world,
        Dictionary<string, int> versions,
        string name,
        int version
    )
    {
        await world.StopAsync(name);
        versions[name] = version;
        await world.StartAsync(name, name == "a" ? [] : ["a"]);
        await world.World.DelayAsync(Rounds);
    }

    private class Versioned(IStateMachine machine, int version) : IStateMachine, IVersionedStateMachine
    {
        public int SupportedVersion => version;

        public ValueTask ApplyAsync(CommandBatch batch) => machine.ApplyAsync(batch);

        public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
            machine.QueryAsync(query, cancellation);

        public ValueTask<IStateImage> CaptureAsync() => machine.CaptureAsync();

        public ValueTask RestoreAsync(Stream image) => machine.RestoreAsync(image);
    }

    private sealed class VersionedDisk : Versioned, IDiskStateMachine
    {
        private readonly TestDiskMachine _machine;

        internal VersionedDisk(TestDiskMachine machine, int version)
            : base(machine, version) => _machine = machine;

        public LogIndex Durable => _machine.Durable;

        public ValueTask<IReadOnlyList<StateRow>> OpenAsync(MachineContext context) => _machine.OpenAsync(context);

        public ValueTask CommitAsync(StateCommit commit) => _machine.CommitAsync(commit);

        public ValueTask CheckpointAsync() => _machine.CheckpointAsync();
    }
}
