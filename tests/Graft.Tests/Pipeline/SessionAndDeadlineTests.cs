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
}
