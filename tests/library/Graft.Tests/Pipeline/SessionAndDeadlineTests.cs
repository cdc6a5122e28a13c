using Graft.Testing;

namespace Graft.Tests.Pipeline;

/// <summary>Tests sequence numbers, fences and deadlines in the leader's queue.</summary>
public sealed class SessionAndDeadlineTests
{
    [Fact]
    public void A_number_in_flight_or_used_is_not_executed_again() =>
        ToyCluster.Play(async cluster =>
        {
            WriteOptions first = await cluster.OpenSessionAsync();
            long resets = cluster.Status().Resets;

            Task<string> original = cluster.WriteAsync("slow 50", first);
            Task<string> retry = cluster.WriteAsync("slow 50", first);

            Assert.Equal(["1:slow 50", "1:slow 50"], [await original, await retry]);
            Assert.Equal("1:slow 50", await cluster.WriteAsync("slow 50", first));
            Assert.Equal(["slow 50"], cluster["a"].Executed);
            Assert.Equal(resets, cluster.Status().Resets);
        });

    [Fact]
    public void A_retry_is_executed_if_the_attempt_in_flight_is_rejected() =>
        ToyCluster.Play(async cluster =>
        {
            WriteOptions first = await cluster.OpenSessionAsync();
            cluster.OnExecute = (_, _) =>
            {
                cluster.OnExecute = null;
                throw new RejectedException(RejectReason.DiskFull, "No scratch space.");
            };

            Task<string> original = cluster.WriteAsync("one", first);
            Task<string> retry = cluster.WriteAsync("one", first);

            await ToyCluster.AssertRejectedAsync(RejectReason.DiskFull, original);
            Assert.Equal("1:one", await retry);
        });

    [Fact]
    public void A_write_behind_its_fence_is_not_executed() =>
        ToyCluster.Play(async cluster =>
        {
            WriteOptions first = await cluster.OpenSessionAsync();

            Task fence = cluster.FenceAsync(first);
            Task write = cluster.WriteAsync("late", first);

            await ToyCluster.AssertRejectedAsync(RejectReason.Fenced, fence);
            await ToyCluster.AssertRejectedAsync(RejectReason.Fenced, write);
            Assert.Empty(cluster["a"].Executed);
        });

    [Fact]
    public void A_write_of_an_expired_session_is_not_executed() =>
        ToyCluster.Play(async cluster =>
        {
            WriteOptions first = await cluster.OpenSessionAsync(lifetimeSeconds: 1);
            await cluster.DelayAsync(1500);

            await Assert.ThrowsAsync<SessionExpiredException>(() => cluster.WriteAsync("late", first));

            Assert.Empty(cluster["a"].Executed);
        });

    [Fact]
    public void A_session_that_only_looks_expired_survives_a_long_execution() =>
        ToyCluster.Play(async cluster =>
        {
            WriteOptions first = await cluster.OpenSessionAsync(lifetimeSeconds: 1);
            Task<string> slow = cluster.WriteAsync("slow 3000", first);
            await cluster.DelayAsync(700);
            Task alive = cluster.KeepAliveAsync(first);
            await cluster.DelayAsync(700);

            string second = await cluster.WriteAsync("second", first with { Sequence = 2 });

            Assert.Equal(["1:slow 3000", "2:second"], [await slow, second]);
            await alive;
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_started_write_outlives_its_deadline_and_its_fence_waits_for_it(bool isNumbered) =>
        ToyCluster.Play(async cluster =>
        {
            WriteOptions options = isNumbered ? await cluster.OpenSessionAsync() : default;
            byte[] command = "slow 1000"u8.ToArray();

            UnknownOutcomeException unknown = await Assert.ThrowsAsync<UnknownOutcomeException>(async () =>
                await cluster
                    .Group()
                    .WriteAsync(
                        command,
                        options with
                        {
                            Timeout = TimeSpan.FromMilliseconds(100),
                        },
                        CancellationToken.None
                    )
            );
            Array.Clear(command);
            string? logged = null;
            cluster["c"].OnApply = effects => logged = TestCluster.Text(effects.Command);
            WriteResult resolved = await cluster.Group("b").ResolveAsync(unknown.Write);

            Assert.Equal("1:slow 1000", TestCluster.Text(resolved.Answer));
            await cluster.AssertStateAsync("slow 1000");
            Assert.Equal("slow 1000", logged);
        });

    [Fact]
    [Trait("Tier", "All")]
    public void A_write_that_has_not_started_is_rejected_unless_its_number_is_in_flight() =>
        ToyCluster.Play(async cluster =>
        {
            WriteOptions first = await cluster.OpenSessionAsync();
            TimeSpan start = cluster.Now;
            Task<string> slow = cluster.WriteAsync("slow 1000", first);
            Task dispatched = cluster.WriteAsync("dispatched", ToyCluster.Within(100));
            Task retry = cluster.WriteAsync("slow 1000", first with { Timeout = TimeSpan.FromMilliseconds(200) });
            Task waiting = cluster.WriteAsync("waiting", ToyCluster.Within(100));

            await ToyCluster.AssertRejectedAsync(RejectReason.TimedOut, dispatched);
            await ToyCluster.AssertRejectedAsync(RejectReason.TimedOut, waiting);
            await Assert.ThrowsAsync<UnknownOutcomeException>(() => retry);

            Assert.InRange((cluster.Now - start).TotalMilliseconds, 200, 210);
            await slow;
            Assert.Equal(["slow 1000"], cluster["a"].Executed);
            Assert.Equal(0, cluster.Actor().QueuedBytes);
        });

    [Fact]
    public void A_canceled_write_that_has_not_started_is_not_executed() =>
        ToyCluster.Play(async cluster =>
        {
            using var cancellation = new CancellationTokenSource(
                TimeSpan.FromMilliseconds(50),
                cluster.Nodes.World.Time
            );
            Task<string> slow = cluster.WriteAsync("slow 100");

            await Assert.ThrowsAsync<OperationCanceledException>(async () =>
                await cluster.Group().WriteAsync(TestCluster.Encode("canceled"), default, cancellation.Token)
            );

            await slow;
            Assert.Equal("2:next", await cluster.WriteAsync("next"));
            Assert.Equal(0, cluster.Actor().QueuedBytes);
        });

    [Fact]
    public void Sessions_survive_a_long_execution_behind_which_their_keep_alives_time_out() =>
        ToyCluster.Play(async cluster =>
        {
            WriteOptions first = await cluster.OpenSessionAsync(lifetimeSeconds: 2) with
            {
                Timeout = TimeSpan.FromMilliseconds(500),
            };
            WriteOptions idle = await cluster.OpenSessionAsync(lifetimeSeconds: 2);
            await Assert.ThrowsAsync<UnknownOutcomeException>(() => cluster.WriteAsync("slow 4000", first));
            for (int i = 0; i < 6; i++)
            {
                await ToyCluster.AssertRejectedAsync(RejectReason.TimedOut, cluster.KeepAliveAsync(first));
            }

            await cluster.DelayAsync(600);

            Assert.Equal("1:slow 4000", await cluster.WriteAsync("slow 4000", first));
            await cluster.KeepAliveAsync(idle);
            await cluster.DelayAsync(2100);
            await Assert.ThrowsAsync<SessionExpiredException>(() => cluster.KeepAliveAsync(idle));
        });

    [Fact]
    public void The_next_leader_resolves_a_write_that_outlived_its_call() =>
        ToyCluster.Play(async cluster =>
        {
            // After 30 idle minutes, the next leader also depends on the keep-alive that precedes the execution.
            await cluster.DelayAsync(TestTier.Size(5_000, 31 * 60_000));
            UnknownOutcomeException unknown = await Assert.ThrowsAsync<UnknownOutcomeException>(() =>
                cluster.WriteAsync("slow 1000", ToyCluster.Within(100))
            );

            await cluster.TransferAsync("a", "b");

            await ToyCluster.AssertRejectedAsync(
                RejectReason.Fenced,
                cluster.FenceAsync(new() { Session = unknown.Write.Session, Sequence = unknown.Write.Sequence })
            );
        });

    [Fact]
    public void A_retry_of_an_applied_write_is_not_rejected_while_it_waits() =>
        ToyCluster.Play(async cluster =>
        {
            WriteOptions first = await cluster.OpenSessionAsync();
            await cluster.WriteAsync("one", first);

            // A command that needs its index keeps the later writes from being dispatched.
            Task<string>[] ahead = [cluster.WriteAsync("slow 500"), cluster.WriteAsync("index")];
            Task retry = cluster.WriteAsync("one", first with { Timeout = TimeSpan.FromMilliseconds(100) });

            await Assert.ThrowsAsync<UnknownOutcomeException>(() => retry);
            await ContextTasks.WhenAllAsync(ahead);
        });

    [Fact]
    public void A_new_leader_does_not_reject_the_retry_of_a_write_that_it_has_not_applied_yet() =>
        ToyCluster.Play(async cluster =>
        {
            WriteOptions first = await cluster.OpenSessionAsync();
            var release = new TaskCompletionSource();
            cluster["b"].BeforeApply = () => release.Task;
            await cluster.WriteAsync("one", first);
            await cluster.TransferAsync("a", "b");

            Exception? failure = await Record.ExceptionAsync(() =>
                cluster.WriteAsync("one", first with { Timeout = TimeSpan.FromMilliseconds(100) }, on: "b")
            );
            release.SetResult();

            Assert.IsType<UnknownOutcomeException>(failure);
        });

    [Fact]
    public void Writes_that_time_out_behind_a_long_execution_release_their_commands() =>
        ToyCluster.Play(async cluster =>
        {
            Task<string>[] patient = [cluster.WriteAsync("slow 1000"), cluster.WriteAsync("next")];

            for (int i = 0; i < 3; i++)
            {
                Task late = cluster.WriteAsync("late", ToyCluster.Within(100));
                await ToyCluster.AssertRejectedAsync(RejectReason.TimedOut, late);
            }

            Assert.Equal(1, cluster.Actor().JobsQueued);
            Assert.Equal(["1:slow 1000", "2:next"], await ContextTasks.WhenAllAsync(patient));
        });
}
