using Microsoft.Extensions.Logging;

namespace Graft.Server.Tests;

public sealed class WebLoggersTests
{
    private const string Requests = "Microsoft.AspNetCore.Hosting.Diagnostics";

    [Theory] // if enabled, each request creates an Activity
    [InlineData(LogLevel.Information, true)]
    [InlineData(LogLevel.Warning, false)]
    public void Requests_are_traced_only_if_each_one_is_logged(LogLevel least, bool follows)
    {
        using var log = new KeptLog { Least = least };
        using var loggers = new WebLoggers(log, log);

        Assert.Equal(follows, loggers.CreateLogger(Requests).IsEnabled(LogLevel.Critical));
        Assert.True(loggers.CreateLogger("Microsoft.AspNetCore.Server.Kestrel").IsEnabled(LogLevel.Critical));
    }

    [Fact]
    public void Web_server_messages_are_passed_to_the_log()
    {
        using var log = new KeptLog { Least = LogLevel.Warning };
        using var loggers = new WebLoggers(log, log);

        loggers
            .CreateLogger(Requests)
            .Log(LogLevel.Critical, default, "It failed.", exception: null, static (text, _) => text);

        Assert.Equal("It failed.", Assert.Single(log.Lines).Text);
    }
}
