namespace Graft.Network.Tests;

public sealed class AfterEventWorkTests
{
    [Fact]
    public void Application_code_occupies_at_most_four_poller_threads()
    {
        AfterEventWork[] threads = [.. Enumerable.Range(0, 5).Select(static _ => new AfterEventWork())];
        int runs = 0;
        var work = new Work(() => runs++);

        bool[] accepted = [.. threads.Select(thread => thread.TryAdd(work))];
        threads[0].Run();
        bool isAcceptedLater = threads[4].TryAdd(work);
        Array.ForEach(threads, static thread => thread.Run());

        Assert.Equal([true, true, true, true, false], accepted);
        Assert.True(isAcceptedLater);
        Assert.Equal(5, runs);
    }

    [Fact]
    public void A_thread_accepts_no_work_while_it_runs_application_code()
    {
        var thread = new AfterEventWork();
        List<string> events = [];
        var second = new Work(() => events.Add("second"));
        thread.TryAdd(
            new Work(() =>
            {
                events.Add($"inside: {thread.TryAdd(second)}");
                thread.TryLeave();
                events.Add($"after: {thread.TryAdd(second)}");
            })
        );

        thread.Run();

        Assert.Equal(["inside: False", "after: True", "second"], events);
    }

    private sealed class Work(Action action) : IThreadPoolWorkItem
    {
        public void Execute() => action();
    }
}
