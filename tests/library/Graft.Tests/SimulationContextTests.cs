namespace Graft.Tests;

/// <summary>Tests that the pooled operations of a simulated node never complete on the thread pool.</summary>
public sealed class SimulationContextTests
{
    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    public void A_call_that_is_converted_to_a_task_completes_on_the_simulations_thread(string node) =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            GraftGroup group = world.Nodes[node].Group();

            int write = await ThreadOfAsync(group.WriteAsync("x"u8.ToArray(), default, CancellationToken.None));
            int read = await ThreadOfAsync(group.QueryAsync(default, default, default, CancellationToken.None));

            Assert.Equal(Environment.CurrentManagedThreadId, write);
            Assert.Equal(Environment.CurrentManagedThreadId, read);
        });

    private static Task<int> ThreadOfAsync<T>(ValueTask<T> call) =>
        call.AsTask()
            .ContinueWith(
                static _ => Environment.CurrentManagedThreadId,
                CancellationToken.None,
                TaskContinuationOptions.ExecuteSynchronously | TaskContinuationOptions.OnlyOnRanToCompletion,
                TaskScheduler.Default
            );
}
