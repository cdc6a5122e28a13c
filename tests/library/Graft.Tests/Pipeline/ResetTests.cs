using Graft.Consensus;
using Graft.Tests.Machines;

namespace Graft.Tests.Pipeline;

/// <summary>Tests how the leader recovers when executions are not applied, and how it sends large effects.</summary>
public sealed class ResetTests
{
    // 40 parts of 120 KiB.
    private const string Large = "large 5000000";

    [Fact]
    public void Void_writes_are_executed_again_in_order_on_the_applied_state() =>
        ToyCluster.Play(async cluster =>
        {
            WriteOptions first = await cluster.OpenSessionAsync();
            await cluster.WriteAsync("zero");

            Task closing = cluster.CloseSessionAsync(first);
            Task dropped = cluster.WriteAsync("dropped", first);
            Task<string>[] writes =
            [
                cluster.WriteAsync("one"),
                cluster.WriteAsync("two"),
                cluster.WriteAsync("slow 100"),
            ];

            await closing;
            await Assert.ThrowsAsync<SessionExpiredException>(() => dropped);
            Assert.Equal(["2:one", "3:two", "4:slow 100"], await ContextTasks.WhenAllAsync(writes));
            await cluster.AssertStateAsync("zero,one,two,slow 100");
            Assert.Equal(2, cluster.Status().VoidEntries);
            Assert.Equal(0, cluster.Actor().QueuedBytes);
        });

    [Fact]
    public void A_new_leader_that_has_not_applied_the_switch_executes_its_void_commands() =>
        ToyCluster.Play(
            async cluster =>
            {
                await cluster.WriteAsync(ToyExecutingMachine.Switch);
                var release = new TaskCompletionSource();
                await cluster.Nodes.StopAsync("b");
                Func<string, TestMachine, IStateMachine> create = cluster.Nodes.Around;
                cluster.Nodes.Around = (name, unused) =>
                {
                    IStateMachine machine = create(name, unused);
                    cluster[name].BeforeApply = () => release.Task;
                    return machine;
                };
                await cluster.Nodes.StartAsync("b");
                await cluster.DelayAsync(100);
                await cluster.TransferAsync("a", "b");

                Task<string>[] writes = [cluster.WriteAsync("one", on: "b"), cluster.WriteAsync("two", on: "b")];
                await cluster.DelayAsync(50);
                release.SetResult();

                Assert.Equal(["1:one", "2:two"], await ContextTasks.WhenAllAsync(writes));
                Assert.Equal(2, cluster.Status("b").VoidEntries);
                await cluster.AssertStateAsync("one,two");
            },
            isSwitched: false
        );

    [Fact]
    public void A_transfer_stops_the_execution_and_the_new_leader_executes_the_queue() =>
        ToyCluster.Play(async cluster =>
        {
            Task<string>[] writes =
            [
                cluster.WriteAsync("one"),
                cluster.WriteAsync("slow 500"),
                cluster.WriteAsync("slow 500"),
            ];
            await cluster.DelayAsync(50);

            await cluster.TransferAsync("a", "b");

            await ContextTasks.WhenAllAsync(writes);
            Assert.Equal(["one", "slow 500"], cluster["a"].Executed);
            Assert.Equal(["slow 500", "slow 500"], cluster["b"].Executed);
            Assert.Null(cluster["a"].Executor);
            await cluster.AssertStateAsync("one,slow 500,slow 500");
        });

    [Fact]
    public void A_deposed_leader_returns_the_result_of_an_entry_that_its_successor_commits() =>
        ToyCluster.Play(async cluster =>
        {
            var release = new TaskCompletionSource();
            cluster["a"].BeforeApply = () => release.Task;
            Task<string> write = cluster.WriteAsync("one");
            await cluster.DelayAsync(50);

            await cluster.TransferAsync("a", "b");
            release.SetResult();

            Assert.Equal("1:one", await write);
            await cluster.AssertStateAsync("one");
        });

    [Fact]
    public void A_reelected_leader_has_forgotten_its_uncommitted_executions() =>
        ToyCluster.Play(async cluster =>
        {
            cluster.Isolate("a");
            Task lost = cluster.WriteAsync("lost");
            await cluster.UntilAsync(() => cluster.Leader is "b" or "c");
            string successor = cluster.Leader!;
            await cluster.WriteAsync("one", on: successor);
            cluster.Isolate("a", isCut: false);
            await ToyCluster.AssertRejectedAsync(RejectReason.Superseded, lost);

            await cluster.TransferAsync(successor, "a");

            Assert.Equal("2:two", await cluster.WriteAsync("two"));
            Assert.Equal(["lost", "two"], cluster["a"].Executed);
        });

    [Fact]
    [Trait("Tier", "All")]
    public void Parts_are_read_only_as_fast_as_they_are_applied() =>
        ToyCluster.Play(async cluster =>
        {
            ObservedParts? parts = null;
            int aheadMax = 0;
            cluster["a"].Amend = (_, execution) =>
                execution with
                {
                    Parts = execution.Parts is null ? null : parts = new ObservedParts(execution.Parts),
                };
            cluster["a"].OnStage = number => aheadMax = Math.Max(aheadMax, parts!.Count - number);
            cluster["a"].BeforeApply = () => cluster.DelayAsync(100);
            Term term = cluster.Actor().View.Term;

            Task<string> large = cluster.WriteAsync(Large);
            Task<string> next = cluster.WriteAsync("next");

            Assert.Equal([$"1:{Large}", "2:next"], [await large, await next]);
            Assert.Equal(41, parts!.Count);
            Assert.InRange(aheadMax, 8, 12);
            Assert.Equal(term, cluster.Actor().View.Term);
            await cluster.AssertStateAsync($"{Large},next");
        });

    [Fact]
    public void A_transfer_that_fails_is_aborted_on_all_nodes() =>
        ToyCluster.Play(async cluster =>
        {
            cluster["a"].Amend = (_, execution) =>
                execution with
                {
                    Parts = new ObservedParts(execution.Parts!, failsAt: 20),
                };

            await ToyCluster.AssertRejectedAsync(RejectReason.DiskFull, cluster.WriteAsync(Large));

            await cluster.DelayAsync(100);
            await cluster.AssertStateAsync("");
            cluster["a"].Amend = null;
            Assert.Equal("1:next", await cluster.WriteAsync("next"));
        });

    [Fact]
    [Trait("Tier", "All")]
    public void A_write_whose_transfer_is_interrupted_takes_effect_once_on_the_next_leader() =>
        ToyCluster.Play(async cluster =>
        {
            cluster["a"].BeforeApply = () => cluster.DelayAsync(10);
            Task<string> large = cluster.WriteAsync(Large);
            await cluster.UntilAsync(() => cluster["b"].StagedParts > 10);

            await cluster.TransferAsync("a", "b");

            Assert.Equal($"1:{Large}", await large);
            Assert.Equal([Large], cluster["b"].Executed);
            await cluster.AssertStateAsync(Large);
        });

    private sealed class ObservedParts(IEffectsParts parts, int failsAt = -1) : IEffectsParts
    {
        public long BytesMax => parts.BytesMax;

        internal int Count { get; private set; }

        public int Read(Span<byte> part) =>
            Count++ == failsAt
                ? throw new RejectedException(RejectReason.DiskFull, "No scratch space.")
                : parts.Read(part);
    }
}
