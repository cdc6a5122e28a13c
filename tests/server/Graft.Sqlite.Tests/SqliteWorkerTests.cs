using Graft.Testing;

namespace Graft.Sqlite.Tests;

/// <summary>Tests on which thread short work runs.</summary>
public sealed class SqliteWorkerTests
{
    [Fact]
    public async Task Short_work_runs_on_the_callers_thread_even_after_an_exception()
    {
        using var worker = new SqliteWorker("test", inline: false);
        await Assert.ThrowsAsync<IOException>(async () =>
            await worker.RunShortAsync<int, int>(static _ => throw new IOException(), 0)
        );

        bool isSame = await worker.RunShortAsync(static caller => caller == Thread.CurrentThread, Thread.CurrentThread);

        Assert.True(isSame);
    }

    [Fact]
    public async Task Short_work_waits_for_an_earlier_job()
    {
        using var worker = new SqliteWorker("test", inline: false);
        using var release = new ManualResetEventSlim();
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        Task earlier = worker.RunAsync(() => release.Wait(cancellation));

        ValueTask<bool> later = worker.RunShortAsync(static earlier => earlier.IsCompleted, earlier);
        release.Set();

        Assert.True(await later);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task A_job_waits_until_a_thread_can_start(bool beginsOnCaller, bool disposes)
    {
        using CancellationTokenSource limit = HangLimit.Start();
        int starts = 0;
        using var worker = new SqliteWorker("test", inline: false, isOnDemand: true)
        {
            InjectFault = () =>
            {
                if (++starts < 3)
                {
#pragma warning disable MA0012 // Imitates the runtime, when it cannot start a thread.
                    throw new InsufficientMemoryException();
#pragma warning restore MA0012
                }
            },
        };

        Task job = beginsOnCaller
            ? worker.RunAsync(static () => false, static () => { })
            : worker.RunAsync(static () => { });
        if (disposes)
        {
            worker.Dispose();
            Assert.True(job.IsCompleted);
        }

        await job.WaitAsync(limit.Token);
        Assert.Equal(3, starts);
    }
}
