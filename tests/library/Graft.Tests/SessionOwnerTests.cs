using Graft.Consensus;
using Graft.Network;

namespace Graft.Tests;

/// <summary>Sessions and write IDs are valid only where they were issued.</summary>
public sealed class SessionOwnerTests
{
    private const ulong BoundMin = 1UL << 52;
    private const ulong JavaScriptMax = (1UL << 53) - 1;

    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Fact]
    public void A_cluster_accepts_neither_the_session_of_another_cluster_nor_a_log_index() =>
        MemoryCluster.Play(async world =>
        {
            (GraftNode first, GraftNode second) = (await world.StartAsync("a"), await world.StartAsync("b"));
            ulong foreign = await first.Group().OpenSessionAsync(Hour);
            ulong own = await second.Group().OpenSessionAsync(Hour);

            foreach (ulong session in Enumerable.Range(1, 10).Select(static each => (ulong)each).Append(foreign))
            {
                await Assert.ThrowsAsync<SessionExpiredException>(() => WriteAsync(second, session));
            }

            Assert.Equal("1:x", await WriteAsync(second, own));
            Assert.InRange(own, BoundMin, JavaScriptMax);
        });

    [Fact]
    public void Only_its_own_cluster_resolves_a_write_without_a_session() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            GraftNode leader = world.Leader;
            string[] followers = [.. world.Nodes.Keys.Where(name => world.Nodes[name] != leader)];
            GraftNode other = await world.StartAsync("d");
            for (int i = 0; i < 30; i++)
            {
                await MemoryCluster.WriteAsync(other, "other");
            }

            Array.ForEach(followers, world.Silence);
            UnknownOutcomeException lost = await Assert.ThrowsAsync<UnknownOutcomeException>(() =>
                MemoryCluster.WriteAsync(leader, "x")
            );

            UnknownOutcomeException unknown = await Assert.ThrowsAsync<UnknownOutcomeException>(async () =>
                await other.Group().ResolveAsync(lost.Write)
            );
            await Assert.ThrowsAsync<UnknownOutcomeException>(async () =>
                await other.Group().ResolveAsync(new WriteId(lost.Write.Entry, 0, 0))
            );
            Assert.Equal(lost.Write, new WriteId(lost.Write.Entry, lost.Write.Session, lost.Write.Sequence));
            Assert.True(unknown.IsForgotten);
            Assert.Equal(leader.Group().Sessions.Origin.Value, lost.Write.Origin);
        });

    [Theory]
    [InlineData(1, typeof(RejectedException))]
    [InlineData(2, typeof(UnknownOutcomeException))]
    public void Only_its_own_group_rejects_a_single_write(ulong group, Type expected) =>
        MemoryCluster.Play(async world =>
        {
            GraftNode node = await world.StartAsync("a");
            ulong drawn = WriteOrigin.Of(node.Cluster, new GroupId(group)).MarkSingle(7);
            WriteOptions single = SingleWrite.Name(drawn, Hour.Ticks / 2);

            await Assert.ThrowsAsync(expected, async () =>
                await node.Group().ResolveAsync(new WriteId(default, single.Session, single.Sequence))
            );
        });

    [Fact]
    public void A_stored_session_without_an_owner_remains_usable() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            ulong old = await world.Leader.Group().Sessions.OpenAsync(0, Hour);
            await WriteAsync(world.Leader, old);

            await RestartAsync(world, "a", "b", "c");
            ulong bound = await world.Leader.Group().OpenSessionAsync(Hour);

            Assert.InRange(old, 1UL, 100UL);
            Assert.InRange(bound, BoundMin, JavaScriptMax);
            Assert.Equal("1:x", await WriteAsync(world.Leader, old));
        });

    [Fact]
    public void The_first_session_has_an_owner_although_a_member_is_down() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            world.Configure = static (_, options) => options.JoinAs = MemberKind.Learner;
            await world.StartAsync("d", "a");
            world.Configure = null;
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));
            await MemoryCluster.WriteAsync(world.Leader, "x");
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));

            // Followers don't connect to a learner, so they must learn its features from its own connection.
            Assert.True(new PeerFeatures(world.Disks["b"]).Supports(world.Nodes["d"].Id, WireFeatures.BoundSessions));
            await world.StopAsync("d");
            await world.StopAsync("c");
            await RestartAsync(world, "a", "b");

            Assert.InRange(await world.Leader.Group().OpenSessionAsync(Hour), BoundMin, JavaScriptMax);
        });

    [Fact]
    public void A_member_that_is_down_does_not_end_the_binding() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            ulong first = await world.Leader.Group().OpenSessionAsync(Hour);
            await WriteAsync(world.Leader, first);
            foreach (GraftNode node in world.Nodes.Values)
            {
                await node.Group().WaitAsync(cancellation: CancellationToken.None);
                await node.Group().TakeSnapshotAsync();
            }

            await world.StopAsync("c");
            await RestartAsync(world, "a", "b");

            Assert.InRange(await world.Leader.Group().OpenSessionAsync(Hour), BoundMin, JavaScriptMax);
            Assert.Equal("1:x", await WriteAsync(world.Leader, first));
        });

    [Fact]
    public void An_on_disk_state_remembers_the_binding()
    {
        var context = new MachineContext(new ClusterId(1), new NodeId(1), GraftNode.DefaultGroup);
        var loaded = new SystemState();

        StateCommit commit = new StateRows(new SystemState { BindsSessions = true }, context).TakeAll(EntryId.Of(1, 1));
        new StateRows(loaded, context).Load(commit.Rows);

        Assert.True(loaded.BindsSessions);
    }

    [Fact]
    public void The_ids_of_stored_sessions_never_change()
    {
        ulong owner = WriteOrigin.Of(new ClusterId(7), new GroupId(1)).OwnerOf("ada");

        Assert.Equal(7660477559999231UL, WriteOrigin.SessionOf(owner, 12));
    }

    private static async Task RestartAsync(MemoryCluster world, params string[] names)
    {
        foreach (string name in names)
        {
            await world.StopAsync(name);
            await world.StartAsync(name);
            await Task.Delay(TimeSpan.FromSeconds(5), world.World.Time, CancellationToken.None);
        }
    }

    private static Task<string> WriteAsync(GraftNode node, ulong session) =>
        MemoryCluster.WriteAsync(node, "x", new WriteOptions { Session = session, Sequence = 1 });
}
