using Graft.Consensus;
using Graft.Network;

namespace Graft.Tests;

public sealed class PendingWriteTests
{
    // Work is gathered only outside a synchronization context.
    [Fact]
    public Task A_deferred_result_without_a_caller_does_not_complete_the_next_write() =>
        Task.Run(
            static () =>
            {
                var pool = new PendingWritePool();
                PendingWrite write = pool.Rent();
                using (InlineWork.Gather())
                {
                    Assert.True(InlineWork.IsGathering);
                    write.Begin(WriteForm.Command, default, default, Instant.Never, hops: 0);
                    write.Release();
                    write.TryComplete(default);
                    write.Release();
                }

                Assert.Same(write, pool.Rent());
                write.Begin(WriteForm.Command, default, default, Instant.Never, hops: 0);
                Assert.False(write.Task.IsCompleted);
            },
            TestContext.Current.CancellationToken
        );
}
