namespace Graft.Run.Supervisor.Tests;

/// <summary>Tests the command lines of nodes that keep running while their package is upgraded.</summary>
public sealed class SupervisorOptionsTests
{
    private const string Start = "--node /node --run 7 --home /home";

    [Fact]
    public void Every_option_of_release_0_6_0_is_accepted()
    {
        string line =
            $"{Start} --protocol 2 --rules 1 --replicated /a.db --database /a.db --files site=/site --exclude *.log "
            + "--keep-wal --track-writes --stop-signal 2 -- app --files";

        SupervisorOptions options = SupervisorOptions.Parse(line.Split(' '));

        Assert.Equal((1, true, true, 2), (options.Rules, options.TracksWrites, options.KeepsWal, options.StopSignal));
        Assert.Equal(["app", "--files"], options.Command);
    }

    [Theory]
    [InlineData("--whole --database /a.db -- app --protocol 2")]
    [InlineData("--protocol 2 --rules 2 --files site=/site -- app --track-writes")]
    [InlineData("--protocol 3 --rules 2 --database /a.db -- app")]
    public void A_node_that_needs_other_messages_is_refused(string rest)
    {
        FormatException refusal = Assert.Throws<FormatException>(() =>
            SupervisorOptions.Parse($"{Start} {rest}".Split(' '))
        );

        Assert.Contains("Restart graft run", refusal.Message, StringComparison.Ordinal);
    }
}
