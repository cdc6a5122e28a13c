using Graft.Consensus;
using Graft.Tests.Support;

namespace Graft.Run.Files.Tests;

public sealed class BatchSenderTests
{
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(20, 2, false)]
    [InlineData(20, 2, true)]
    [InlineData(1000, 600, false)]
    public void An_upload_keeps_the_link_busy_and_its_queue_short(int megabits, int latencyMs, bool isBuffering) =>
        WorldContext.Run(
            1,
            async world =>
            {
                var link = new SlowLink(world.Time, megabits, TimeSpan.FromMilliseconds(latencyMs));
                var run = new PageRun(new PageLog(link, world.Time), 1, CancellationToken.None);
                var sender = new BatchSender(run, world.Time) { IsBuffering = isBuffering };
                byte[] contents = new byte[12 << 20];
                new Random(1).NextBytes(contents);
                long started = world.Time.GetTimestamp();

                await sender.AddWriteAsync(TreePath.Of("a"), sender.BeginUpload(), 0, contents);
                await sender.FlushAsync();

                Assert.InRange(link.Delays.Max(), TimeSpan.Zero, TimeSpan.FromSeconds(1));
                Assert.InRange(world.Time.GetElapsedTime(started), TimeSpan.Zero, TimeSpan.FromSeconds(8));
            },
            TimeSpan.FromMinutes(1),
            clockMoves: true
        );

    private sealed class SlowLink(TimeProvider time, int megabits, TimeSpan latency) : IPageWriter
    {
        private DateTimeOffset _idleAt;

        public int CommandBytesMax => 1 << 20;

        public bool IsLeader => true;

        /// <summary>How long a commit would have waited behind each command.</summary>
        internal List<TimeSpan> Delays { get; } = [];

        public async ValueTask<WriteResult> WriteAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation)
        {
            DateTimeOffset now = time.GetUtcNow();
            _idleAt = (_idleAt > now ? _idleAt : now).AddMicroseconds(8.0 * command.Length / megabits);
            Delays.Add(_idleAt - now);
            await Task.Delay(Delays[^1] + latency, time, cancellation);
            return new WriteResult(new LogIndex(1), (byte[])[0]);
        }

        public ValueTask<WriteResult> ForwardAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation) =>
            WriteAsync(command, cancellation);
    }
}
