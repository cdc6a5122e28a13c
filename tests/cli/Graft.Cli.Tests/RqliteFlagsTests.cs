namespace Graft.Cli.Tests;

/// <summary>Tests that rqlite's flags are rejected with a pointer to Graft's equivalent.</summary>
public sealed class RqliteFlagsTests
{
    /// <summary>The advice must not name a flag that does not exist.</summary>
    [Fact]
    public void Every_suggested_flag_exists_on_start()
    {
        System.CommandLine.RootCommand root = GraftTree.Build(new Globals(), new TestTerminal().Terminal);
        string[] known =
        [
            .. root
                .Subcommands.Single(static command => command.Name == "start")
                .Options.Concat(root.Options)
                .SelectMany(static option => option.Aliases.Append(option.Name)),
        ];

        Assert.All(
            RqliteFlags
                .All.Values.Select(static advice => advice.Split(' ')[0])
                .Where(static word => word.StartsWith('-')),
            word => Assert.Contains(word, known)
        );
    }

    [Theory]
    [InlineData(
        "unknown flag '-http-addr' for graft start rqlite flag -http-addr; graft equivalent: graft start HOST:PORT",
        "start",
        "-http-addr",
        "localhost:4001"
    )]
    [InlineData(
        "rqlite flag -raft-addr; graft equivalent: graft start HOST:PORT",
        "start",
        "-http-addr",
        "localhost:4001",
        "-raft-addr",
        "localhost:4002",
        "node.1"
    )]
    [InlineData("rqlite flag --node-id; graft equivalent: --name NAME", "start", "--node-id=1", "node.1")]
    [InlineData("try: graft help from-rqlite", "start", "-fk")]
    [InlineData("unknown flag '-data' for graft start use two hyphens: --data", "start", "-data", "node.1")]
    [InlineData(
        "unknown flag '-cluster' for graft status use two hyphens: --cluster",
        "status",
        "-cluster",
        "127.0.0.1:1"
    )]
    [InlineData(
        "unknown flag '-host' for graft status flags longer than one letter must start with two hyphens",
        "status",
        "-host"
    )]
    public async Task An_rqlite_style_flag_is_rejected_with_its_equivalent(string expected, params string[] typed)
    {
        TestTerminal graft = await new TestTerminal().ExpectAsync(2, typed);

        Assert.Contains(expected, graft.Talk, StringComparison.Ordinal);
        Assert.Empty(graft.Out);
    }

    [Fact]
    public async Task Attached_short_flag_values_and_hyphenated_values_are_accepted()
    {
        Assert.Contains(
            "\"code\":\"usage\"",
            (await new TestTerminal().ExpectAsync(2, "statu", "-ojson")).Error,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "the file '-http' does not exist",
            (await new TestTerminal().ExpectAsync(2, "command", "-f", "-http")).Error,
            StringComparison.Ordinal
        );
    }
}
