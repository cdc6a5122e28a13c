using Graft.Client;
using Graft.Server;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Checks that the options reference matches the option classes.</summary>
/// <remarks>
/// Regenerate the page with <c>GRAFT_REWRITE=1 ./test --filter-class '*OptionsPageTests'</c>, then review the diff.
/// </remarks>
[Trait("Tier", "All")]
public sealed class OptionsPageTests
{
    private static readonly string[] OfNodes =
    [
        "DataDirectory",
        "Advertised",
        "Name",
        "AllowAnonymousBeyondLoopback",
        "AllowNoTls",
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
                "This page lists the options for applications that embed Graft, with defaults in parentheses. If a",
                "value is invalid, startup fails with an explanatory message before anything is written. For the",
                "settings of `graft start`, see [Configuration reference](environment.md).",
                "",
                "## Hosted node: `GraftOptions`",
                "",
                "These options are bound from the configuration section that you pass to `AddGraft`. For a section",
                "named `Graft`, use `Graft:Listen` in `appsettings.json`, `--Graft:Listen` on the command line, or",
                "the environment variable `Graft__Listen`. List items are indexed, as in `Graft:Join:0`. Durations",
                "have the format `hours:minutes:seconds`, so 200 ms is `00:00:00.2`. An unknown option is an error.",
                "",
                .. OptionsTable.Of(new GraftOptions()),
                "",
                "## Standalone node: `NodeOptions`",
                "",
                "Pass these options to `GraftNode.StartAsync`. `NodeOptions` has all the options above except",
                "`ConfigureNode`, with addresses of type `NodeAddress`.",
                "The additional options are listed below. For a hosted node, you can set an additional option in the",
                "configuration section if its value is a string, number or duration, as with `Graft:Name` and",
                "`Graft:CommandBytesMax`. To set any other additional option of a hosted node, use `ConfigureNode`.",
                "",
                .. OptionsTable.Of(new NodeOptions(), without: typeof(GraftOptions)),
                "",
                "## Client: `ClientOptions`",
                "",
                .. OptionsTable.Of(new ClientOptions { Seeds = [] }),
                "",
                "## Database server: `ServerOptions`",
                "",
                "Pass these options to `GraftServer.StartAsync`. The following work as they do for a node: "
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
