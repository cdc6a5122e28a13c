using Graft.Consensus;
using Microsoft.Extensions.DependencyInjection;
using static Graft.Tests.RaftNodeTests;

namespace Graft.Tests;

/// <summary>Tests the typed and run-time groups of a host.</summary>
public sealed class RaftGroupsTests
{
    private static readonly GroupId Declared = new(2);
    private static readonly GroupId Untyped = new(100);
    private static readonly GroupId Tenant = new(200);

    private static CancellationToken Token => CancellationToken.None;

    [Fact]
    public void Each_typed_group_has_its_own_state_from_its_creation_to_its_deletion() =>
        MemoryCluster.Play(async world =>
        {
            (HostedNode first, HostedNode second) = (new(), new());
            await using ServiceProvider host = Build(first);
            await using ServiceProvider other = Build(second);
            world.Others = (_, id) => MachinesOf(host).New(id, []);
            await world.StartThreeAsync();
            (first.Node, second.Node) = (world.Nodes["a"], world.Nodes["c"]);
            RaftNode<Counter, Add, long> tenant = GroupsOf(other).Get(Tenant);
            await AssertMissingAsync(tenant);

            await first.Node.CreateGroupAsync(Untyped, default, Token);
            await (await GroupsOf(host).CreateAsync(Declared, Token)).ProposeAsync(new Add(1, "me"), Token);
            await (await GroupsOf(host).CreateAsync(Tenant, Token)).ProposeAsync(new Add(5, "me"), Token);

            Assert.Equal(5, await tenant.ReadAsync(static counter => counter.Total, default, Token));
            Assert.Equal([Declared, Tenant], await GroupsOf(other).ListAsync(Token));
            Counter machine = await tenant.ReadAsync(static counter => counter, default, Token);
            await GroupsOf(other).DeleteAsync(Tenant, Token);
            await world.World.UntilAsync(() => machine.IsDisposed, "the state machine is disposed");
            await AssertMissingAsync(tenant);
            Assert.Equal([Declared], await GroupsOf(host).ListAsync(Token));
        });

    [Fact]
    public void A_set_never_takes_a_reserved_group_or_one_of_another_type()
    {
        using ServiceProvider host = Build(new HostedNode());

        Assert.Equal([Declared], MachinesOf(host).Groups);
        Assert.IsType<TestMachine>(MachinesOf(host).New(Untyped, []));
        Assert.All([GraftNode.DefaultGroup, HostedGroup.Reserved, Untyped], id =>
            Assert.Throws<ArgumentException>(() => GroupsOf(host).Get(id))
        );
    }

    private static async Task AssertMissingAsync(RaftNode<Counter, Add, long> group)
    {
        RejectedException rejected = await Assert.ThrowsAsync<RejectedException>(async () =>
            await group.ProposeAsync(new Add(1, "me"), Token)
        );
        Assert.Equal(RejectReason.NoSuchGroup, rejected.Reason);
    }

    private static ServiceProvider Build(HostedNode node) =>
        new ServiceCollection()
            .AddSingleton(node)
            .AddGraftGroups(static id => id.Value <= Untyped.Value, static (_, _) => new TestMachine())
            .AddGraftGroups<Counter, Add, long>(static _ => true)
            .AddGraftGroup<Counter, Add, long>(Declared)
            .BuildServiceProvider();

    private static HostedMachines MachinesOf(ServiceProvider host) =>
        new(host, static (_, _) => new NoStateMachine(), host.GetServices<HostedGroup>());

    private static RaftGroups<Counter, Add, long> GroupsOf(ServiceProvider host) =>
        host.GetRequiredService<RaftGroups<Counter, Add, long>>();
}
