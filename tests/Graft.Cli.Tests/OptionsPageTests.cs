using Graft.Client;
using Graft.Server;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Checks that the options reference matches the option classes.</summary>
/// <remarks>
/// Regenerate the page with <c>GRAFT_REWRITE=1 ./test --filter-class '*OptionsPageTests'</c>, then review the diff.
/// </remarks>
public sealed class OptionsPageTests
{
    private static readonly string[] OfNodes =
    [
        "DataDirectory",
        "Advertised",
        "Name",
        "Found",
        "Join",
        "JoinAs",
        "ConfigureNode",
    ];

    [Fact]
    public void The_options_reference_is_up_to_date()
    {
        string page = string.Join(
            "\n",
            [
                "# Options",
                "",
                "The options for programs that embed Graft, with their defaults in parentheses. If a value isn't",
                "allowed, the start fails with a sentence that says why, and nothing is written. For `graft start`",
                "see [Settings](environment.md).",
                "",
                "## A node in a host: `GraftOptions`",
                "",
                "These come from the configuration section that you give to `AddGraft`, here `Graft`: "
                    + "`Graft:Listen` in `appsettings.json`,",
                "`--Graft:Listen` on the command line, `Graft__Listen` in the environment. Lists have numbers: "
                    + "`Graft:Join:0`. Times are",
                "`hours:minutes:seconds`, so 200 ms is `00:00:00.2`. An unknown name is an error.",
                "",
                .. OptionsTable.Of(new GraftOptions()),
                "",
                "## A node in code: `NodeOptions`",
                "",
                "For `GraftNode.StartAsync`. It has all options above but `ConfigureNode`, with addresses as "
                    + "`NodeAddress`, and to create a",
                "cluster you set `Found`. In addition it has the options below. "
                    + "A configuration section can set those of them that",
                "are a text or a number or a time, too: `Graft:Name`, `Graft:CommandBytesMax`. "
                    + "For the others there is `ConfigureNode`.",
                "",
                .. OptionsTable.Of(new NodeOptions(), without: typeof(GraftOptions)),
                "",
                "## A client: `ClientOptions`",
                "",
                .. OptionsTable.Of(new ClientOptions { Seeds = [] }),
                "",
                "## A server with a database: `ServerOptions`",
                "",
                "For `GraftServer.StartAsync`. As for a node are "
                    + $"{string.Join(", ", OfNodes.Select(static name => $"`{name}`"))}.",
                "",
                .. OptionsTable.Of(new ServerOptions(), known: OfNodes),
                "",
            ]
        );
        string path = Path.Combine(SourceTree.Root, "docs", "reference", "options.md");
        if (
            Environment.GetEnvironmentVariable("GRAFT_REWRITE") == "1"
            && (!File.Exists(path) || File.ReadAllText(path) != page)
        )
        {
            // Fail, so that a rewrite cannot be mistaken for a passing run.
            File.WriteAllText(path, page);
            Assert.Fail("The page was rewritten.");
        }

        Assert.Equal(page, File.ReadAllText(path), ignoreLineEndingDifferences: true);
    }

    [Fact]
    public void An_option_is_listed_with_its_default_unit_and_remarks()
    {
        string[] rows = [.. OptionsTable.Of(new GraftOptions())];

        Assert.Contains(rows, static row =>
            row.StartsWith("- `ElectionTimeout` (500 ms): How long a node waits", StringComparison.Ordinal)
            && row.Contains("ten heartbeats", StringComparison.Ordinal)
        );
        Assert.Contains(rows, static row =>
            row.StartsWith("- `SnapshotLogBytes` (64 MiB): ", StringComparison.Ordinal)
        );
        Assert.DoesNotContain(rows, static row => row.EndsWith(": ", StringComparison.Ordinal));
        Assert.Equal(typeof(GraftOptions).GetProperties().Length, rows.Length);
    }

    [Theory]
    [InlineData(
        "<summary>A <see cref=\"P:Graft.NodeOptions.Join\"/> of <c>x</c>,\n   or\n <see langword=\"null\"/>.</summary>",
        "A `Join` of `x`, or `null`."
    )]
    [InlineData(
        "<summary>One <see cref=\"M:Graft.GraftNode.StartAsync(System.String)\"/>.</summary><remarks>Why.</remarks>",
        "One `StartAsync`. Why."
    )]
    public void A_docstring_reads_as_text(string xml, string expected) =>
        Assert.Equal(expected, OptionsTable.TextOf(System.Xml.Linq.XElement.Parse($"<member>{xml}</member>")));
}
