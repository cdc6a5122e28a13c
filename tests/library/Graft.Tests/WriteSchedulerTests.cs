using Graft.Network;
using Graft.Tests.Pipeline;

namespace Graft.Tests;

public sealed class WriteSchedulerTests
{
    /// <summary>
    /// Otherwise a client with a short timeout could get one expensive command after another applied.
    /// </summary>
    [Fact]
    public void A_turn_ends_once_the_command_is_applied_and_a_retry_needs_none() => TestCluster.Play(1, async cluster =>
        {
            await cluster.StartAllAsync();
            GroupActor group = cluster.Leader.Actor;
            var turns = new OneTurn();
            var desk = new WriteScheduler(turns);
            byte[] lifetime = BitConverter.GetBytes(TimeSpan.FromHours(1).Ticks);
            WriteResult opened = await group.WriteAsync(
                WriteForm.OpenSession,
                lifetime,
                default,
                CancellationToken.None
            );
            var options = new WriteOptions
            {
                Session = opened.Index.Value,
                Sequence = 1,
                Timeout = TimeSpan.FromSeconds(1),
            };
            var slow = new TaskCompletionSource();
            cluster.Leader.Machine.Gate = slow.Task;

            await Assert.ThrowsAsync<UnknownOutcomeException>(WriteAsync);
            Assert.Equal((1, 0), (turns.Entered, turns.Left));
            Task<string> again = WriteAsync();
            slow.SetResult();

            Assert.Equal("1:long", await again);
            await cluster.UntilAsync(() => turns.Left == 1);
            Assert.Equal(1, turns.Entered);

            async Task<string> WriteAsync()
            {
                ReadOnlyMemory<byte> command = TestCluster.Encode("long");
                WriteResult written = await desk.WriteAsync(
                    group,
                    command,
                    options,
                    null,
                    hops: 0,
                    CancellationToken.None
                );
                return TestCluster.Text(written.Answer);
            }
        });

    /// <summary>
    /// It would delay other writes for nothing, and its chunks are sent under the same sequence number.
    /// </summary>
    [Fact]
    public void A_command_that_is_too_large_takes_no_turn() => TestCluster.Play(1, async cluster =>
        {
            await cluster.StartAllAsync();
            GroupActor group = cluster.Leader.Actor;
            var turns = new OneTurn();
            var scheduler = new WriteScheduler(turns);
            byte[] command = new byte[group.CommandBytesMax + 1];

            RejectedException refused = await Assert.ThrowsAsync<RejectedException>(async () =>
                await scheduler.WriteAsync(group, command, default, caller: null, hops: 0, CancellationToken.None)
            );

            Assert.Equal((RejectReason.TooLarge, 0), (refused.Reason, turns.Entered));
        });

    [Fact]
    public void A_turn_lasts_until_an_execution_that_outlives_its_call_is_applied() =>
        ToyCluster.Play(async cluster =>
        {
            var turns = new OneTurn();
            var scheduler = new WriteScheduler(turns);

            await Assert.ThrowsAsync<UnknownOutcomeException>(async () =>
                await scheduler.WriteAsync(
                    cluster.Actor(),
                    TestCluster.Encode("slow 1000"),
                    ToyCluster.Within(100),
                    caller: null,
                    hops: 0,
                    CancellationToken.None
                )
            );

            await cluster.UntilAsync(() => turns.Left == 1);
            await cluster.AssertStateAsync("slow 1000");
        });

    private sealed class OneTurn : IWriteTurns
    {
        internal int Entered { get; private set; }

        internal int Left { get; private set; }

        public bool Needs(ReadOnlyMemory<byte> command) => true;

        public ValueTask<IDisposable> EnterAsync(
            ReadOnlyMemory<byte> command,
            Hello? caller,
            TimeSpan timeout,
            CancellationToken cancellation
        )
        {
            Entered++;
            return ValueTask.FromResult<IDisposable>(new Turn(this));
        }

        private sealed class Turn(OneTurn owner) : IDisposable
        {
            public void Dispose() => owner.Left++;
        }
    }
}
