using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Graft.Consensus;

namespace Graft.Tests;

/// <summary>A release that adds an optional property is deployed and rolled back without halting a node.</summary>
public sealed class MemberContractTests
{
    private static readonly string[] All = ["a", "b", "c"];

    private readonly HashSet<string> _upgraded = new(StringComparer.Ordinal);

    // While this is pending, the state machine of node a doesn't load its snapshot.
    private Task _loading = Task.CompletedTask;

    [Fact]
    public void An_unset_property_works_under_any_leader_and_after_a_complete_rollback() =>
        Play(async world =>
        {
            foreach (bool isUpgrade in (bool[])[true, false])
            {
                foreach (string name in All)
                {
                    await DeployAsync(world, name, isUpgrade);
                    foreach (string leader in All)
                    {
                        await LeadAsync(world, leader);
                        await (
                            isUpgrade ? SendAsync(world, name, new NewPut("k")) : SendAsync(world, name, new Put("k"))
                        );
                    }
                }
            }

            await RequireHealthyAsync(world);
        });

    [Fact]
    public void A_set_property_is_accepted_only_while_every_member_can_read_it() =>
        Play(async world =>
        {
            await DeployAsync(world, "a", isUpgrade: true);
            await DeployAsync(world, "b", isUpgrade: true);
            foreach (string leader in All)
            {
                await LeadAsync(world, leader);
                await RequireRejectedAsync(world, world.Nodes["c"].Id);
            }

            await DeployAsync(world, "c", isUpgrade: true);
            await DeployAsync(world, "c", isUpgrade: false);
            await LeadAsync(world, "a");
            string message = await RequireRejectedAsync(world, world.Nodes["c"].Id);
            Assert.DoesNotContain("graft member remove", message, StringComparison.Ordinal);

            await DeployAsync(world, "c", isUpgrade: true);
            await SendAsync(world, "b", new NewPut("k", "noted"));
            await RequireHealthyAsync(world);
        });

    [Fact]
    public void A_member_that_is_down_restricts_commands_until_it_is_removed() =>
        Play(async world =>
        {
            NodeId lost = world.Nodes["c"].Id;
            await DeployAsync(world, "a", isUpgrade: true);
            await DeployAsync(world, "b", isUpgrade: true);
            await LeadAsync(world, "a");
            await world.StopAsync("c");
            await world.World.DelayAsync(TimeSpan.FromSeconds(6));

            Assert.Contains("graft member remove", await RequireRejectedAsync(world, lost), StringComparison.Ordinal);
            await world
                .Nodes["a"]
                .ChangeMembersAsync(new(MembershipChange.None.Remove(lost)), cancellation: CancellationToken.None);
            await SendAsync(world, "a", new NewPut("k", "noted"));
        });

    [Fact]
    public void A_leader_that_is_still_loading_its_snapshot_waits_for_the_contracts() =>
        Play(async world =>
        {
            await DeployAsync(world, "a", isUpgrade: true);
            await DeployAsync(world, "b", isUpgrade: true);
            await LeadAsync(world, "a");
            await world.Nodes["a"].Group().TakeSnapshotAsync();
            NodeId old = world.Nodes["c"].Id;

            // Only a has the last entry, so only a can be elected.
            await world.StopAsync("c");
            await SendAsync(world, "a", new NewPut("k"));
            await world.StopAsync("b");
            await world.StopAsync("a");
            var loaded = new TaskCompletionSource();
            _loading = loaded.Task;
            await world.StartAsync("c");
            await world.StartAsync("a");
            await world.World.UntilAsync(() => IsLeading(world, "a"), "a leads");

            Task<string> rejected = RequireRejectedAsync(world, old);
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(200));
            loaded.SetResult();
            await rejected;
        });

    [Fact]
    public void A_leader_holds_commands_until_it_has_applied_a_record() =>
        Play(async world =>
        {
            world.FlushTime = static _ => TimeSpan.FromMilliseconds(50);
            foreach (string name in All)
            {
                await DeployAsync(world, name, isUpgrade: true);
            }

            await LeadAsync(world, "a");
            NodeId old = world.Nodes["b"].Id;
            GroupActor leader = world.Nodes["a"].Runtime.Find(GraftNode.DefaultGroup)!;
            byte[] record = new ContractCommand(old, new CommandCodec<Put>(Json<Put>()).Contract.Encoded).Encode();

            Task recorded = leader.WriteAsync(ContractCommand.Form, record, default, CancellationToken.None).AsTask();
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(30));

            Assert.False(recorded.IsCompleted);
            await RequireRejectedAsync(world, old);
            await recorded;
        });

    [Fact]
    public void A_rollback_past_a_set_property_halts_the_node_until_it_is_rolled_forward() =>
        Play(async world =>
        {
            foreach (string name in All)
            {
                await DeployAsync(world, name, isUpgrade: true);
            }

            await SendAsync(world, "c", new NewPut("k", "noted"));
            await world.StopAsync("c");
            _upgraded.Remove("c");
            GraftNode node = await world.StartAsync("c");

            await world.World.UntilAsync(() => node.Group().Halted is not null, "the node halts");
            Assert.Contains("roll forward", node.Group().Halted!.Message, StringComparison.Ordinal);
            await DeployAsync(world, "c", isUpgrade: true);
            await RequireHealthyAsync(world);
        });

    [Fact]
    public void A_witness_restricts_nothing() =>
        Play(async world =>
        {
            world.Configure = static (_, options) => options.JoinAs = MemberKind.Witness;
            await world.StartAsync("d", "a");
            world.Configure = null;
            foreach (string name in All)
            {
                await DeployAsync(world, name, isUpgrade: true);
            }

            await SendAsync(world, "a", new NewPut("k", "noted"));
        });

    [Fact]
    public void The_first_contracts_are_recorded_although_a_member_is_down() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await world.StopAsync("c");

            world.Around = (name, _) => CreateMachine(name);
            await DeployAsync(world, "a", isUpgrade: false);
            await DeployAsync(world, "b", isUpgrade: false);

            await world.World.UntilAsync(() => IsRecorded(world, "a") && IsRecorded(world, "b"), "both have recorded");
        });

    [Fact]
    public void A_clients_command_is_validated_by_a_node_that_is_elected_after_receiving_it() =>
        Play(async world =>
        {
            // Only a has the last entry, so only a can be elected.
            await LeadAsync(world, "a");
            await world.StopAsync("c");
            await SendAsync(world, "a", new Put("k"));
            await world.StopAsync("b");
            await world.StopAsync("a");
            GraftGroup group = (await world.StartAsync("a")).Group();
            var options = new WriteOptions { Timeout = TimeSpan.FromSeconds(30) };
            Task valid = group.WriteAsync("""{"key":"k"}"""u8.ToArray(), options, CancellationToken.None).AsTask();
            Task unknown = group
                .WriteAsync("""{"key":"k","note":"n"}"""u8.ToArray(), options, CancellationToken.None)
                .AsTask();
            Task marked = group
                .WriteAsync("{\"key\":\"k\",\"note\":\t\r\"n\"}\t\n"u8.ToArray(), options, CancellationToken.None)
                .AsTask();
            await world.StartAsync("c");

            await valid;
            Assert.Equal(RejectReason.Malformed, (await Assert.ThrowsAsync<RejectedException>(() => unknown)).Reason);
            Assert.Equal(RejectReason.Malformed, (await Assert.ThrowsAsync<RejectedException>(() => marked)).Reason);
        });

    [Fact]
    public void A_refused_record_is_retried_less_and_less_often() =>
        MemoryCluster.Play(async world =>
        {
            // The leader's state machine has no contract, so it refuses all records.
            await world.StartThreeAsync();
            await LeadAsync(world, "a");
            world.Around = (name, _) => CreateMachine(name);
            await DeployAsync(world, "c", isUpgrade: false);
            GroupActor group = world.Nodes["c"].Runtime.Find(GraftNode.DefaultGroup)!;
            await world.World.DelayAsync(TimeSpan.FromSeconds(20));
            await group.Contracts.RecordAsync(CancellationToken.None);

            await world.World.DelayAsync(TimeSpan.FromSeconds(10));
            Assert.False(group.Contracts.IsDue(group.View, group.Processed));

            await DeployAsync(world, "a", isUpgrade: false);
            await LeadAsync(world, "a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(35));
            Assert.True(IsRecorded(world, "c"));
        });

    private static bool IsRecorded(MemoryCluster world, string name) =>
        world.Nodes[name].Runtime.Find(GraftNode.DefaultGroup) is { View.Leader: not null } group
        && !group.Contracts.IsOutdated(group.View);

    private static bool IsLeading(MemoryCluster world, string name) =>
        world.Nodes[name].Runtime.Find(GraftNode.DefaultGroup)!.View.Role == Role.Leader;

    private static async Task SendAsync<T>(MemoryCluster world, string name, T command) =>
        await world
            .Nodes[name]
            .Group()
            .WriteCheckedAsync(new CommandCodec<T>(Json<T>()).Write(command), default, CancellationToken.None);

    private static async Task<string> RequireRejectedAsync(MemoryCluster world, NodeId member)
    {
        RejectedException rejected = await Assert.ThrowsAsync<RejectedException>(() =>
            SendAsync(world, "a", new NewPut("k", "noted"))
        );

        Assert.Equal(RejectReason.Malformed, rejected.Reason);
        Assert.Contains(
            world.Nodes["a"].Runtime.Names.In($"application on {member} doesn't know the property 'note'"),
            rejected.Message,
            StringComparison.Ordinal
        );
        return rejected.Message;
    }

    private static async Task RequireHealthyAsync(MemoryCluster world)
    {
        foreach (GraftNode node in world.Nodes.Values)
        {
            await node.Group().VisitAsync(static _ => { }, default, default, CancellationToken.None);
        }
    }

    private static async Task LeadAsync(MemoryCluster world, string name)
    {
        await world.World.UntilAsync(
            () => world.Nodes.Values.Any(static node => node.Group().IsLeader),
            "a node leads"
        );
        if (!world.Nodes[name].Group().IsLeader)
        {
            await world.Leader.Group().TransferLeadershipAsync(world.Nodes[name].Id, default, CancellationToken.None);
            await world.World.UntilAsync(() => world.Nodes[name].Group().IsLeader, "it leads");
        }
    }

    private static async Task UntilReadyAsync(MemoryCluster world, string name)
    {
        for (int polls = 0; !(await world.Nodes[name].StatusAsync()).IsReady; polls++)
        {
            Assert.InRange(polls, 0, 3000);
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(10));
        }
    }

    private static JsonTypeInfo<T> Json<T>() => JsonSerializerOptions.Web.GetTypeInfo<T>();

    private void Play(Func<MemoryCluster, Task> story) =>
        MemoryCluster.Play(async world =>
        {
            world.Around = (name, _) => CreateMachine(name);
            await world.StartThreeAsync();
            foreach (string name in All)
            {
                await UntilReadyAsync(world, name);
            }

            await story(world);
        });

    private async Task DeployAsync(MemoryCluster world, string name, bool isUpgrade)
    {
        await world.StopAsync(name);
        _ = isUpgrade ? _upgraded.Add(name) : _upgraded.Remove(name);
        await world.StartAsync(name);
        await UntilReadyAsync(world, name);
    }

    private IStateMachine CreateMachine(string name) =>
        !_upgraded.Contains(name) ? new TypedStateMachine<Put, int>(new Sink<Put>(), Json<Put>(), Json<int>())
        : name == "a" && !_loading.IsCompleted ? new SlowLoader(CreateUpgraded(), _loading)
        : CreateUpgraded();

    private static TypedStateMachine<NewPut, int> CreateUpgraded() =>
        new(new Sink<NewPut>(), Json<NewPut>(), Json<int>());

    internal sealed record Put(string Key);

    internal sealed record NewPut(string Key, string? Note = null);

    private sealed class Sink<T> : IStateMachine<T, int>
    {
        public int Apply(T command, AppliedAt at) => 0;

        public void Save(Stream snapshot) { }

        public void Load(Stream snapshot) { }
    }

    // Starting precedes every other call, including the restore of the system state.
    private sealed class SlowLoader(TypedStateMachine<NewPut, int> inner, Task loading)
        : IStateMachine,
            IMachineStart,
            IContractSource
    {
        public CommandContract? Contract => inner.Contract;

        public async ValueTask StartAsync(MachineContext context) => await loading;

        public ValueTask ApplyAsync(CommandBatch batch) => inner.ApplyAsync(batch);

        public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
            inner.QueryAsync(query, cancellation);

        public ValueTask<IStateImage> CaptureAsync() => inner.CaptureAsync();

        public ValueTask RestoreAsync(Stream image) => inner.RestoreAsync(image);
    }
}
