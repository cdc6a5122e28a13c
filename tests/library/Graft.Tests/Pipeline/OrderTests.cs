using Graft.Consensus;
using Graft.Tests.Machines;

namespace Graft.Tests.Pipeline;

/// <summary>Tests the switch, and the order and batching of the leader's executions.</summary>
public sealed class OrderTests
{
    [Fact]
    public void An_unswitched_group_opens_no_executor() =>
        ToyCluster.Play(
            async cluster =>
            {
                Assert.Equal("1:one", await cluster.WriteAsync("one"));

                Assert.Equal(0, cluster["a"].ExecutorsOpened);
                Assert.Equal(new ExecutionStatus(), (await cluster.Group().StatusAsync()).Execution);
            },
            isSwitched: false
        );

    [Fact]
    public void The_switch_keeps_its_place_among_concurrent_writes() =>
        ToyCluster.Play(
            async cluster =>
            {
                Task<string> before = cluster.WriteAsync("before");
                Task<string> change = cluster.WriteAsync(ToyExecutingMachine.Switch);
                Task<string> after = cluster.WriteAsync("after");

                Assert.Equal(["1:before", "1:switch", "2:after"], [await before, await change, await after]);
                Assert.Equal(["switch", "after"], cluster["a"].Executed);
                await cluster.AssertStateAsync("before,after");
            },
            isSwitched: false
        );

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void After_a_failed_switch_the_group_replicates_commands(bool isFault) =>
        ToyCluster.Play(
            async cluster =>
            {
                cluster.OnExecute = (_, _) =>
                    throw (isFault ? new IOException("bad sector") : new RejectedException(RejectReason.DiskFull, ""));

                Task<string> change = cluster.WriteAsync(ToyExecutingMachine.Switch);
                Task<string> after = cluster.WriteAsync("after");

                await ToyCluster.AssertRejectedAsync(
                    isFault ? RejectReason.ApplyHalted : RejectReason.DiskFull,
                    change
                );
                Assert.Equal("1:after", await after);
                Assert.False(cluster.Status().ReplicatesEffects);
                Assert.Null(cluster["a"].Executor);
                Assert.Equal("a", cluster.Leader);
            },
            isSwitched: false
        );

    [Fact]
    public void Only_the_leader_executes_a_command() =>
        ToyCluster.Play(async cluster =>
        {
            ExecutionStatus before = cluster.Status();

            Assert.Equal("1:one", await cluster.WriteAsync("one"));
            Assert.Equal("2:slow 30", await cluster.WriteAsync("slow 30", on: "b"));

            await cluster.AssertStateAsync("one,slow 30");
            Assert.Equal(["one", "slow 30"], cluster["a"].Executed);
            Assert.Empty(cluster["b"].Executed);
            ExecutionStatus status = (await cluster.Group().StatusAsync()).Execution!;
            Assert.Equal(2, status.Executions - before.Executions);
            Assert.Equal("0:one".Length + "1:slow 30".Length, status.EffectBytes - before.EffectBytes);
            Assert.InRange(status.ExecutionTime.TotalMilliseconds, 30, 35);
            Assert.Equal((0, 0L, before.Resets), (status.QueueLength, status.VoidEntries, status.Resets));
        });

    [Fact]
    public void A_short_write_does_not_wait_for_a_later_long_one() =>
        ToyCluster.Play(async cluster =>
        {
            TimeSpan start = cluster.Now;
            Task<string> first = cluster.WriteAsync("slow 20");
            Task<string> second = cluster.WriteAsync("short");
            Task<string> last = cluster.WriteAsync("slow 1000");

            Assert.Equal(["1:slow 20", "2:short"], [await first, await second]);

            Assert.InRange((cluster.Now - start).TotalMilliseconds, 20, 50);
            Assert.Equal("slow 20,short", await MemoryCluster.ReadAsync(cluster.Nodes.Leader));
            Assert.Equal(1, cluster.Status().QueueLength);
            Assert.Equal("3:slow 1000", await last);
        });

    [Fact]
    public void A_burst_of_writes_shares_one_wake_up_and_one_batch() =>
        ToyCluster.Play(async cluster =>
        {
            await cluster.WriteAsync("first");
            int wakeUps = cluster.WakeUps;
            HashSet<LogIndex> commits = [];
            cluster["a"].OnApply = _ => commits.Add(cluster.Actor().Commit);

            await ContextTasks.WhenAllAsync(Enumerable.Range(0, 200).Select(i => cluster.WriteAsync($"{i}")));

            Assert.Equal(1, cluster.WakeUps - wakeUps);
            Assert.Single(commits);
            await cluster.AssertStateAsync($"first,{string.Join(',', Enumerable.Range(0, 200))}");
        });

    [Fact]
    [Trait("Tier", "All")]
    public void Batches_are_larger_while_many_writes_wait_for_the_executor() =>
        ToyCluster.Play(async cluster =>
        {
            List<LogIndex> commits = [];
            cluster["a"].OnApply = _ => commits.Add(cluster.Actor().Commit);

            await ContextTasks.WhenAllAsync(Enumerable.Range(0, 300).Select(_ => cluster.WriteAsync("slow 1")));

            (int withBacklog, int without) = (commits[..100].Distinct().Count(), commits[^100..].Distinct().Count());
            Assert.InRange(withBacklog, 10, without * 2 / 3);
        });

    [Fact]
    public void A_lone_write_sets_no_timer_to_collect_its_result() =>
        ToyCluster.Play(async cluster =>
        {
            await cluster.WriteAsync("first");
            await cluster.DelayAsync(7);
            Instant deadline = default;
            Instant collection = Instant.Never;
            cluster.OnExecute = (name, _) =>
            {
                deadline = ((IDeadline)cluster.Actor()).PostponedTo;
                collection = cluster.Nodes.Nodes[name].Runtime.Clock.Now + TimeSpan.FromMilliseconds(1);
            };

            await cluster.WriteAsync("second");

            Assert.True(deadline > collection, $"The next turn is due at {deadline}.");
        });

    [Fact]
    public void Execution_pauses_at_the_speculation_limit_and_no_result_escapes() =>
        ToyCluster.Play(async cluster =>
        {
            cluster["a"].Amend = (_, execution) => execution with { HeldBytes = ExecutorRunner.HeldBytesMax / 2 };
            cluster.Nodes.Network.Cut("a", "b");
            cluster.Nodes.Network.Cut("a", "c");

            Task<string>[] writes = [.. Enumerable.Range(0, 5).Select(i => cluster.WriteAsync($"{i}"))];
            await cluster.DelayAsync(100);

            Assert.Equal(["0", "1"], cluster["a"].Executed);
            Assert.DoesNotContain(writes, static write => write.IsCompleted);
            cluster.Isolate("a", isCut: false);
            Assert.Equal(["1:0", "2:1", "3:2", "4:3", "5:4"], await ContextTasks.WhenAllAsync(writes));
        });

    [Theory]
    [InlineData(false, 1000)]
    [InlineData(true, 200_000)]
    [InlineData(true, 300_000)]
    public void The_caller_receives_the_whole_result(bool isNumbered, int size) =>
        ToyCluster.Play(async cluster =>
        {
            WriteOptions options = isNumbered ? await cluster.OpenSessionAsync() : default;

            string result = await cluster.WriteAsync($"result {size}", options);

            Assert.Equal($"1:result {size}".PadRight(size), result);
            await cluster.AssertStateAsync($"result {size}");
        });

    [Fact]
    public void Sessions_keep_no_more_large_results_than_the_memory_allows() =>
        ToyCluster.Play(
            async cluster =>
            {
                const string Command = "result 200000";
                WriteOptions first = await cluster.OpenSessionAsync();
                WriteOptions last = first with { Sequence = 8 };
                for (ulong sequence = 1; sequence <= last.Sequence; sequence++)
                {
                    Assert.Equal(
                        200_000,
                        (await cluster.WriteAsync(Command, first with { Sequence = sequence })).Length
                    );
                }

                Assert.Equal(200_000, (await cluster.WriteAsync(Command, first)).Length);
                await Assert.ThrowsAnyAsync<GraftException>(() => cluster.WriteAsync(Command, last));
                Assert.Equal(8, cluster["a"].Executed.Count);
            },
            prepare: static nodes => nodes.Configure += static (_, options) => options.EntryMemoryMax = 1 << 20
        );

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_command_that_needs_its_index_gets_the_index_of_its_entry(bool hasParts) =>
        ToyCluster.Play(async cluster =>
        {
            cluster["a"].Amend = (command, execution) =>
                hasParts && command == "index" ? execution with { Result = new byte[200_000] } : execution;
            WriteOptions session = await cluster.OpenSessionAsync();

            Task<string> ahead = cluster.WriteAsync("large 300000");
            WriteResult result = await cluster
                .Group()
                .WriteAsync(TestCluster.Encode("index"), session, CancellationToken.None);

            await ahead;
            Assert.Equal(hasParts ? 3 : 2, cluster["a"].Executed.Count);
            await cluster.AssertStateAsync($"large 300000,index@{result.Index.Value}");
        });

    [Fact]
    public void A_command_runs_again_if_a_membership_entry_takes_its_index() =>
        ToyCluster.Play(async cluster =>
        {
            cluster.OnExecute = (_, _) =>
            {
                cluster.OnExecute = null;
                cluster.Nodes.World.Block(
                    cluster.Group().ChangeMembersAsync(MembershipChange.None.Remove(cluster.Nodes.Nodes["c"].Id))
                );
            };

            WriteResult result = await cluster
                .Group()
                .WriteAsync(TestCluster.Encode("index"), default, CancellationToken.None);

            Assert.Equal(["index", "index"], cluster["a"].Executed);
            Assert.Equal($"index@{result.Index.Value}", await MemoryCluster.ReadAsync(cluster.Nodes.Nodes["b"]));
        });

    [Fact]
    public void Nothing_executes_on_top_of_an_unapplied_replacement() =>
        ToyCluster.Play(async cluster =>
        {
            await cluster.WriteAsync("old");
            List<string> states = [];
            cluster.OnExecute = (name, _) => states.Add(cluster[name].Text);

            Task<string> replacement = cluster.WriteAsync("replace");
            Task<string> next = cluster.WriteAsync("next");

            Assert.Equal(["1:replace", "2:next"], [await replacement, await next]);
            Assert.Equal(["old", "replace"], states);
        });
}
