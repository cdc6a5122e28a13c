namespace Graft.Tests.Pipeline;

/// <summary>Tests when the leader holds back writes in order to execute them together.</summary>
public sealed class LingerTests
{
    [Fact]
    public void Writes_behind_a_large_batch_wait_for_half_of_the_writers() =>
        ToyCluster.Play(async cluster =>
        {
            List<Task<string>> writes = await StallAsync(cluster, 32);
            int wakeUps = cluster.WakeUps;

            writes.AddRange(Write(cluster, 1));
            await cluster.DelayAsync(1);
            writes.AddRange(Write(cluster, 1));
            await cluster.DelayAsync(1);
            int executedEarly = cluster["a"].Executed.Count;
            writes.AddRange(Write(cluster, 30));
            await cluster.DelayAsync(1);

            Assert.Equal((32, 64, 1), (executedEarly, cluster["a"].Executed.Count, cluster.WakeUps - wakeUps));
            await FinishAsync(cluster, writes);
        });

    [Theory]
    [InlineData(8, 1)]
    [InlineData(32, 12)]
    public void A_single_write_is_executed_while_earlier_writes_are_uncommitted(int earlier, int milliseconds) =>
        ToyCluster.Play(async cluster =>
        {
            List<Task<string>> writes = await StallAsync(cluster, earlier);

            writes.AddRange(Write(cluster, 1));
            await cluster.DelayAsync(milliseconds);

            Assert.Equal(earlier + 1, cluster["a"].Executed.Count);
            await FinishAsync(cluster, writes);
        });

    [Fact]
    public void A_write_is_not_held_once_a_large_batch_has_been_applied() =>
        ToyCluster.Play(async cluster =>
        {
            await ContextTasks.WhenAllAsync(Write(cluster, 32));

            List<Task<string>> writes = Write(cluster, 1);
            await cluster.DelayAsync(1);

            Assert.Equal(33, cluster["a"].Executed.Count);
            await ContextTasks.WhenAllAsync(writes);
        });

    [Fact]
    public void A_long_execution_does_not_delay_the_writes_that_were_released_with_it() =>
        ToyCluster.Play(async cluster =>
        {
            await cluster.WriteAsync("write");
            TimeSpan start = cluster.Now;
            List<Task<string>> writes = Write(cluster, 32);
            Task<string> last = cluster.WriteAsync("slow 1000");

            await ContextTasks.WhenAllAsync(writes);

            Assert.InRange((cluster.Now - start).TotalMilliseconds, 0, 50);
            Assert.Equal("34:slow 1000", await last);
        });

    [Fact]
    public void Held_writes_are_applied_once_after_a_leadership_transfer() =>
        ToyCluster.Play(async cluster =>
        {
            List<Task<string>> writes = await StallAsync(cluster, 32);
            writes.AddRange(Write(cluster, 2));
            await cluster.DelayAsync(1);

            cluster.Isolate("a", isCut: false);
            await cluster.TransferAsync("a", "b");

            await ContextTasks.WhenAllAsync(writes);
            await cluster.AssertStateAsync(string.Join(',', Enumerable.Repeat("write", 35)));
        });

    private static List<Task<string>> Write(ToyCluster cluster, int count) =>
        [.. Enumerable.Range(0, count).Select(_ => cluster.WriteAsync("write"))];

    // Starts writes that are executed and appended, but can't be committed.
    private static async Task<List<Task<string>>> StallAsync(ToyCluster cluster, int count)
    {
        await cluster.WriteAsync("write");
        cluster["a"].Executed.Clear();
        cluster.Isolate("a");
        List<Task<string>> writes = Write(cluster, count);
        await cluster.DelayAsync(20);
        return writes;
    }

    private static async Task FinishAsync(ToyCluster cluster, List<Task<string>> writes)
    {
        cluster.Isolate("a", isCut: false);
        await ContextTasks.WhenAllAsync(writes);
    }
}
