using Graft.Server;
using Graft.Sqlite;

namespace Graft.Cli.Tests;

/// <summary>The schedule of the structural check of an application's databases.</summary>
public sealed class ApplicationCheckTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Corruption_is_found_without_a_snapshot_and_reported_until_a_check_passes()
    {
        var time = new ManualTime();
        var log = new List<string>();
        Task<string?> result = Task.FromResult<string?>(null);
        var check = new ApplicationCheck(_ => result, log.Add, time);
        await check.PollAsync(new(1), Token);

        result = Task.FromResult<string?>("corrupt");
        await check.PollAsync(new(2), Token);
        Assert.Null(check.Damage);
        time.Now += TimeSpan.FromMinutes(10);
        await check.PollAsync(new(2), Token);
        Assert.Equal("corrupt", check.Damage);
        Assert.Equal("corrupt", Assert.Single(log));

        result = Task.FromException<string?>(new DatabaseFileException("disk I/O error"));
        await check.PollAsync(new(3), Token);
        Assert.Equal("corrupt", check.Damage);

        result = Task.FromResult<string?>(null);
        await check.PollAsync(new(3), Token);
        Assert.Null(check.Damage);
    }

    private sealed class ManualTime : TimeProvider
    {
        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        internal TimeSpan Now { get; set; }

        public override long GetTimestamp() => Now.Ticks;
    }
}
