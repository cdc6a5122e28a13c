using Graft.Consensus;
using Microsoft.Extensions.Logging;

namespace Graft.Tests;

public sealed class NamingLoggerTests : ILogger
{
    private string _line = "";

    [Fact]
    public void A_message_names_the_databases_that_the_node_knows()
    {
        GroupId shop = new((1UL << 52) + 1);
        GroupId dropped = new(shop.Value + 1);
        var logger = new NamingLogger(this) { FindDatabase = id => id == shop ? "shop" : null };

        logger.Log(LogLevel.Warning, default, $"{shop}, {dropped} and g1", null, static (text, _) => text);

        Assert.Equal($"database shop, {dropped} and g1", _line);
    }

    [Theory]
    [InlineData("Delete /data/sqlite/ID.")]
    [InlineData(@"Delete C:\data\sqlite\ID.")]
    [InlineData("Delete ID/store, and wrong-ID.")]
    [InlineData("Run graft log inspect DIRECTORY --group ID")]
    public void Paths_and_commands_keep_the_ID(string pattern)
    {
        string message = pattern.Replace("ID", $"{new GroupId((1UL << 52) + 1)}", StringComparison.Ordinal);
        var logger = new NamingLogger(this) { FindDatabase = static _ => "shop" };

        logger.Log(LogLevel.Warning, default, message, null, static (text, _) => text);

        Assert.Equal(message, _line);
    }

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    void ILogger.Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    ) => _line = formatter(state, exception);
}
