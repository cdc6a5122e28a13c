using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Graft.Consensus;

namespace Graft.Tests;

/// <summary>Tests the typed node API, on full nodes and in memory.</summary>
public sealed class RaftNodeTests
{
    [Fact]
    public void A_read_at_least_as_fresh_as_a_write_sees_it_on_another_node() =>
        MemoryCluster.Play(async world =>
        {
            world.Around = static (_, _) => new TypedStateMachine<Add, long>(new Counter(), Json<Add>(), Json<long>());
            await world.StartThreeAsync();

            WriteResult<long> written = await Of(world.Nodes["b"]).WriteAsync(new Add(5, "me"), CancellationToken.None);
            long seen = await Of(world.Nodes["c"])
                .ReadAsync(
                    static counter => counter.Total,
                    ReadConsistency.AtLeast(written.Index),
                    CancellationToken.None
                );

            Assert.Equal((5, 5), (written.Answer, seen));
            Assert.True(written.Index > LogIndex.Zero);
        });

    [Fact]
    public void A_command_whose_leader_was_cut_off_is_resolved_once_another_leads() =>
        MemoryCluster.Play(async world =>
        {
            world.Around = static (_, _) => new TypedStateMachine<Add, long>(new Counter(), Json<Add>(), Json<long>());
            await world.StartThreeAsync();
            await world.World.UntilAsync(
                () => world.Nodes.Values.Any(static node => node.Group().IsLeader),
                "somebody leads"
            );
            string name = world.Nodes.Single(static node => node.Value.Group().IsLeader).Key;
            string[] others = [.. world.Nodes.Keys.Where(other => other != name)];
            RaftNode<Counter, Add, long> leader = Of(world.Nodes[name]);
            Array.ForEach(others, other => world.Network.Cut(name, other));

            UnknownOutcomeException unknown = await Assert.ThrowsAsync<UnknownOutcomeException>(() =>
                AddAsync(leader, 5)
            );
            Array.ForEach(others, other => world.Network.Heal(name, other));
            RejectedException never = await Assert.ThrowsAsync<RejectedException>(() =>
                ResolveAsync(leader, unknown.Write)
            );

            Assert.Equal(RejectReason.Superseded, never.Reason);
            Assert.Equal(1, await AddAsync(leader, 1));
        });

    [Fact]
    public async Task A_node_that_failed_to_start_reports_the_outcome_of_a_write_as_unknown()
    {
        var hosted = new HostedNode();
        hosted.Refuse(new IOException("The disk is missing."));
        var node = new RaftNode<Counter, Add, long>(Json<Add>(), Json<long>(), hosted);
        var write = new WriteId(EntryId.Of(1, 5), 0, 0);

        UnknownOutcomeException unknown = await Assert.ThrowsAsync<UnknownOutcomeException>(() =>
            ResolveAsync(node, write)
        );

        Assert.Equal(write, unknown.Write);
    }

    [Fact]
    public async Task In_memory_a_command_takes_effect_at_once_and_is_read()
    {
        var node = new InMemoryRaftNode<Counter, Add, long>(new Counter());

        await node.ProposeAsync(new Add(5, "me"), TestContext.Current.CancellationToken);
        WriteResult<long> written = await node.WriteAsync(new Add(2, "me"), TestContext.Current.CancellationToken);

        Assert.Equal(new WriteResult<long>(new LogIndex(2), 7), written);
        Assert.Equal(7, await TotalAsync(node));
        Assert.False(node.Leadership.IsCancellationRequested);
    }

    [Fact]
    public async Task In_memory_a_command_that_JSON_would_change_is_refused_as_in_a_cluster()
    {
        var node = new InMemoryRaftNode<Counter, Add, long>(new Counter());

        await Assert.ThrowsAsync<CommandRefusedException>(() =>
            node.ProposeAsync(new Add(5, By: null!), TestContext.Current.CancellationToken).AsTask()
        );
    }

    [Fact]
    public async Task In_memory_an_injected_failure_leaves_the_state_unchanged()
    {
        var node = new InMemoryRaftNode<Counter, Add, long>(new Counter())
        {
            Failure = new UnknownOutcomeException("The leader was lost.", default),
        };

        await Assert.ThrowsAsync<UnknownOutcomeException>(() =>
            node.ProposeAsync(new Add(5, "me"), TestContext.Current.CancellationToken).AsTask()
        );

        node.Failure = null;
        Assert.Equal(0, await TotalAsync(node));
    }

    private static Task<long> AddAsync(RaftNode<Counter, Add, long> node, long amount) =>
        node.ProposeAsync(new Add(amount, "me"), CancellationToken.None).AsTask();

    private static Task<LogIndex> ResolveAsync(RaftNode<Counter, Add, long> node, WriteId write) =>
        node.ResolveAsync(write, default, CancellationToken.None).AsTask();

    private static ValueTask<long> TotalAsync(InMemoryRaftNode<Counter, Add, long> node) =>
        node.ReadAsync(static counter => counter.Total, default, TestContext.Current.CancellationToken);

    private static RaftNode<Counter, Add, long> Of(GraftNode node) =>
        new(Json<Add>(), Json<long>(), new HostedNode { Node = node });

    private static JsonTypeInfo<T> Json<T>() => (JsonTypeInfo<T>)JsonSerializerOptions.Web.GetTypeInfo(typeof(T));

    internal sealed record Add(long Amount, string By);

    internal sealed class Counter : IStateMachine<Add, long>, IDisposable
    {
        internal long Total { get; private set; }

        internal bool IsDisposed { get; private set; }

        public void Dispose() => IsDisposed = true;

        public long Apply(Add command, AppliedAt at) => Total += command.Amount;

        public void Save(Stream snapshot) => JsonSerializer.Serialize(snapshot, Total);

        public void Load(Stream snapshot) => Total = JsonSerializer.Deserialize<long>(snapshot);
    }
}
