namespace Graft.Cli.Tests;

public sealed class UploadProgressTests
{
    [Fact]
    public async Task Progress_shows_replication_and_then_installation()
    {
        var answer = new TaskCompletionSource();
        Queue<long> replicated = new([0, 40_000_000, 100_000_000, 154_000_000]);

        string shown = await FollowAsync(
            answer.Task,
            () => Task.FromResult<long?>(replicated.Dequeue()),
            () => answer.TrySetResult()
        );

        Assert.Contains(
            "replicating  [################----------]  65%  100 MB of 154 MB",
            shown,
            StringComparison.Ordinal
        );
        Assert.EndsWith("waiting for all nodes to verify and apply the upload ...\n", shown, StringComparison.Ordinal);
    }

    /// <summary>The load continues even if the query for its progress fails.</summary>
    [Fact]
    public async Task Nothing_is_shown_if_the_node_reports_no_progress() =>
        Assert.Equal(
            "",
            await FollowAsync(
                new TaskCompletionSource().Task,
                static () => Task.FromResult<long?>(null),
                static () => { }
            )
        );

    private static async Task<string> FollowAsync(Task answer, Func<Task<long?>> ask, Action ends)
    {
        var globals = new Globals();
        using var error = new StringWriter { NewLine = "\n" };
        Terminal terminal = new TestTerminal().Terminal with
        {
            Error = error,
            IsErrorTerminal = true,
            Time = new HastyTime(ends),
        };
        var run = new Invocation(GraftTree.Build(globals, terminal).Parse(["restore", "x.db"]), globals, terminal);
        await UploadProgress.FollowAsync(run, ask, 154_000_000, answer, TestContext.Current.CancellationToken);
        return error.ToString();
    }

    /// <summary>
    /// A clock whose timers fire immediately and advance the time. It invokes the callback after each delay of a second
    /// or more.
    /// </summary>
    private sealed class HastyTime(Action patienceEnds) : TimeProvider
    {
        private long _now;

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => _now;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            _now += dueTime.Ticks;
            callback(state);
            if (dueTime >= TimeSpan.FromSeconds(1))
            {
                patienceEnds();
            }

            return new Over();
        }
    }

    private sealed class Over : ITimer
    {
        public bool Change(TimeSpan dueTime, TimeSpan period) => false;

        public void Dispose() { }

        public ValueTask DisposeAsync() => default;
    }
}
