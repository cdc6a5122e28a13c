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

            // A group's first command isn't appended until the leader's contract is committed.
            await AddAsync(leader, 0);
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

    [Fact]
    public void A_command_that_is_repeated_in_a_session_on_another_node_is_applied_once() =>
        MemoryCluster.Play(async world =>
        {
            world.Around = static (_, _) => new TypedStateMachine<Add, long>(new Counter(), Json<Add>(), Json<long>());
            await world.StartThreeAsync();

            await AssertAppliedOnceAsync(Of(world.Nodes["b"]), Of(world.Nodes["c"]));
        });

    [Fact]
    public async Task In_memory_a_command_that_is_repeated_in_a_session_is_applied_once()
    {
        var node = new InMemoryRaftNode<Counter, Add, long>(new Counter());
        var unknown = new WriteOptions { Session = 99, Sequence = 1 };

        await AssertAppliedOnceAsync(node, node);

        await Assert.ThrowsAsync<SessionExpiredException>(() =>
            node.WriteAsync(new Add(5, "me"), unknown, TestContext.Current.CancellationToken).AsTask()
        );
    }

    [Fact]
    public void A_call_ends_at_its_own_timeout() =>
        MemoryCluster.Play(async world =>
        {
            world.Around = static (_, _) => new TypedStateMachine<Add, long>(new Counter(), Json<Add>(), Json<long>());
            await world.StartThreeAsync();
            RaftNode<Counter, Add, long> node = Of(world.Nodes["a"]);
            await AddAsync(node, 0);
            NodeClock clock = node.Node.Runtime.Clock;
            var options = new WriteOptions { Timeout = TimeSpan.FromMilliseconds(20) };
            world.Network.Cut("a", "b");
            world.Network.Cut("a", "c");
            Instant start = clock.Now;

            await Assert.ThrowsAsync<UnknownOutcomeException>(async () =>
                await node.WriteAsync(new Add(5, "me"), options, CancellationToken.None)
            );
            await Assert.ThrowsAsync<ReadFailedException>(async () =>
                await node.ReadAsync(static counter => counter.Total, default, options.Timeout, CancellationToken.None)
            );

            Assert.InRange(clock.Now - start, options.Timeout * 2, TimeSpan.FromMilliseconds(250));
        });

    [Fact]
    public async Task An_implementation_without_sessions_compiles_and_never_ignores_one()
    {
        IRaftNode<Counter, Add, long> node = new FirstInterface();
        CancellationToken cancellation = TestContext.Current.CancellationToken;

        WriteResult<long> written = await node.WriteAsync(new Add(5, "me"), options: default, cancellation);

        Assert.Equal(5, written.Answer);
        await Assert.ThrowsAsync<NotSupportedException>(async () =>
            await node.WriteAsync(new Add(5, "me"), new WriteOptions { Session = 1, Sequence = 1 }, cancellation)
        );
    }

    [Fact]
    public void A_failed_Load_is_reported_as_a_failure_to_load_a_snapshot() =>
        MemoryCluster.Play(async world =>
        {
            GraftNode node = await world.StartAsync("a");
            await MemoryCluster.WriteAsync(node, "text that a counter can't load");
            await node.Group().TakeSnapshotAsync();
            await world.StopAsync("a");
            world.Around = static (_, _) => new TypedStateMachine<Add, long>(new Counter(), Json<Add>(), Json<long>());

            node = await world.StartAsync("a");
            await world.World.UntilAsync(() => node.Group().Halted is not null, "the node halts");

            Assert.Contains("failed to load the snapshot", node.Group().Halted!.Message, StringComparison.Ordinal);
        });

    private static async Task AssertAppliedOnceAsync(
        IRaftNode<Counter, Add, long> first,
        IRaftNode<Counter, Add, long> second
    )
    {
        ulong session = await first.OpenSessionAsync(TimeSpan.FromMinutes(1), CancellationToken.None);
        var once = new WriteOptions { Session = session, Sequence = 1 };
        var add = new Add(5, "me");

        WriteResult<long> written = await first.WriteAsync(add, once, CancellationToken.None);
        WriteResult<long> repeated = await second.WriteAsync(add, once, CancellationToken.None);
        WriteResult<long> next = await second.WriteAsync(add, once with { Sequence = 2 }, CancellationToken.None);

        Assert.Equal(written, repeated);
        Assert.Equal((5, 10), (written.Answer, next.Answer));
    }

    private static Task<long> AddAsync(RaftNode<Counter, Add, long> node, long amount) =>
        node.ProposeAsync(new Add(amount, "me"), CancellationToken.None).AsTask();

    private static Task<LogIndex> ResolveAsync(RaftNode<Counter, Add, long> node, WriteId write) =>
        node.ResolveAsync(write, default, CancellationToken.None).AsTask();

    private static ValueTask<long> TotalAsync(InMemoryRaftNode<Counter, Add, long> node) =>
        node.ReadAsync(static counter => counter.Total, default, TestContext.Current.CancellationToken);

    private static RaftNode<Counter, Add, long> Of(GraftNode node) =>
        new(Json<Add>(), Json<long>(), new HostedNode { Node = node });

    private static JsonTypeInfo<T> Json<T>() => JsonSerializerOptions.Web.GetTypeInfo<T>();

    internal sealed record Add(long Amount, string By);

    // Implements only the members of release 0.5.0.
    private sealed class FirstInterface : IRaftNode<Counter, Add, long>
    {
        public CancellationToken Leadership => default;

        public ValueTask<long> ProposeAsync(Add command, CancellationToken cancellation = default) =>
            new(command.Amount);

        public ValueTask<WriteResult<long>> WriteAsync(Add command, CancellationToken cancellation = default) =>
            new(new WriteResult<long>(LogIndex.Zero, command.Amount));

        public ValueTask<LogIndex> ResolveAsync(
            WriteId write,
            TimeSpan timeout = default,
            CancellationToken cancellation = default
        ) => default;

        public ValueTask<T> ReadAsync<T>(
            Func<Counter, T> read,
            ReadConsistency consistency = default,
            CancellationToken cancellation = default
        ) => default;
    }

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
