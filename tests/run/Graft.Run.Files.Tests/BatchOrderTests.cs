using Graft.Consensus;
using Graft.Tests.Support;

namespace Graft.Run.Files.Tests;

public sealed class BatchOrderTests
{
    [Fact]
    public void Only_consecutive_batches_of_writes_are_in_flight_together() =>
        WorldContext.Run(
            1,
            static async world =>
            {
                var log = new HeldLog();
                var run = new PageRun(new PageLog(log, world.Time), 1, CancellationToken.None);
                (TreeBatch write, TreeBatch delete) = (run.NewBatch(), run.NewBatch());
                write.TryAddWrite(1, 0, "a"u8);
                delete.TryAddDelete(TreePath.Of("a"));
                Task<BatchOutcome>[] sent =
                [
                    .. ((TreeBatch[])[write, write, delete, write]).Select(batch => run.SendAsync(batch).AsTask()),
                ];

                List<int> inLog = [log.Held.Count];
                foreach (int next in (int[])[1, 0, 2, 3])
                {
                    log.Held[next].SetResult(new WriteResult(new LogIndex(1), (byte[])[0]));
                    await world.DelayAsync(TimeSpan.FromMilliseconds(1));
                    inLog.Add(log.Held.Count);
                }

                Assert.Equal([2, 2, 3, 4, 4], inLog);
                Assert.All(sent, static task => Assert.True(task.IsCompletedSuccessfully));
            },
            TimeSpan.FromMinutes(1),
            clockMoves: true
        );

    private sealed class HeldLog : IPageWriter
    {
        public int CommandBytesMax => 1 << 20;

        public bool IsLeader => true;

        internal List<TaskCompletionSource<WriteResult>> Held { get; } = [];

        public ValueTask<WriteResult> WriteAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation)
        {
            Held.Add(new TaskCompletionSource<WriteResult>());
            return new ValueTask<WriteResult>(Held[^1].Task);
        }

        public ValueTask<WriteResult> ForwardAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation) =>
            WriteAsync(command, cancellation);
    }
}
