using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Nothing may end a node while its application still has time to exit.</summary>
public sealed class ApplicationStopTests
{
    [Fact]
    public void The_process_outlasts_the_stop_timeout_and_the_waits_for_replication() =>
        Assert.True(FindTerminationTimeout("run --stop-timeout 1h --files data -- app") > TimeSpan.FromMinutes(65));

    [Fact]
    public void The_unit_template_outlasts_the_process()
    {
        string[] unit = File.ReadAllLines(Path.Join(SourceTree.Root, "deploy", "program.service"));

        Assert.True(
            Durations.TryParse(
                Read("TimeoutStopSec=").Replace("min", "m", StringComparison.Ordinal),
                out TimeSpan limit
            )
        );
        Assert.True(limit > FindTerminationTimeout(Read("ExecStart=/usr/bin/graft ")));

        string Read(string prefix) =>
            Assert.Single(unit, line => line.StartsWith(prefix, StringComparison.Ordinal))[prefix.Length..];
    }

    private static TimeSpan? FindTerminationTimeout(string typed)
    {
        Terminal terminal = new TestTerminal().Terminal;
        return GraftProgram.FindTerminationTimeout(GraftProgram.Read(typed.Split(' '), terminal).Typed, terminal);
    }
}
