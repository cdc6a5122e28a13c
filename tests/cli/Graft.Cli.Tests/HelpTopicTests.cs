using System.CommandLine;

namespace Graft.Cli.Tests;

/// <summary>Tests how the pages in docs/ are rendered in a terminal.</summary>
public sealed class HelpTopicTests
{
    [Fact]
    public void Every_page_fits_a_terminal_and_has_no_markup_left()
    {
        Assert.Contains("quorum-loss", HelpTopics.Names);
        foreach (string name in HelpTopics.Names)
        {
            string text = HelpTopics.Find(name)!;

            // Words, commands and code listings may exceed the line width, because they are never cut.
            Assert.All(text.Split('\n').Where(static line => line.Length > 80), static line =>
                Assert.True(line.StartsWith("    ", StringComparison.Ordinal), line)
            );
            Assert.DoesNotContain("](", text, StringComparison.Ordinal);
            Assert.DoesNotContain("<!--", text, StringComparison.Ordinal);
            Assert.DoesNotContain("|---", text, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Every_released_topic_name_still_opens_a_page()
    {
        const string Released = """
            agreement backups cache compare connect-from-your-language continuous-backup crash-loop
            database-in-your-app dictionary different-data drill embed-in-your-app environment event-ids exit-codes
            external-machines failures first-cluster frameworks from-ef-core-sqlite from-microsoft-data-sqlite
            from-rqlite from-sqlite glossary grpc http-api install keys-and-settings kubernetes leader-election
            library limits locks metrics monitoring move-a-cluster no-quorum operate-a-cluster options outcomes
            platforms proof proxy questions quorum-loss reads recovery replace-a-machine rqlite-compatibility
            same-everywhere schedule security settings slow test-your-state-machine three-machines transactions
            troubleshooting unchanged-program upgrade when-not work-on-one-node
            """;

        Assert.All(Released.Split([' ', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries), static name =>
            Assert.Contains(name, HelpTopics.Names)
        );
    }

    [Fact]
    public void No_topic_is_shadowed_by_a_command()
    {
        RootCommand root = GraftTree.Build(new Globals(), new TestTerminal().Terminal);

        Assert.Empty(HelpTopics.Names.Intersect(root.Subcommands.Select(static command => command.Name)));
    }

    [Fact]
    public async Task Recovery_is_the_page_on_a_lost_quorum()
    {
        string page = (await new TestTerminal().ExpectAsync(0, "help", "recovery")).Out;

        Assert.Equal(page, (await new TestTerminal().ExpectAsync(0, "help", "quorum-loss")).Out);
        Assert.Contains(
            "  6. On the chosen node, print the recovery plan:\n\n       $ graft member force-remove",
            page,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("HTTP", "authentication", "required")]
    [InlineData("A node doesn't start", "didn't prove THAT it knows")]
    public async Task A_message_finds_the_pages_that_speak_of_it(string heading, params string[] words)
    {
        string found = (await new TestTerminal().ExpectAsync(0, ["help", .. words])).Out;

        Assert.Matches($"(?m)^  troubleshooting +{heading}$", found);
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("latency", "benchmarks")]
    [InlineData("throughput", "benchmarks")]
    [InlineData("authentication", "security")]
    [InlineData("point-in-time", "continuous-backup")]
    [InlineData("PITR", "continuous-backup")]
    [InlineData("split brain", "questions")]
    [InlineData("rolling upgrade", "upgrade")]
    [InlineData("isolation level", "transactions")]
    [InlineData("mTLS", "security")]
    [InlineData("environment variable", "environment")]
    [InlineData("disaster recovery", "drill")]
    [InlineData("fencing token", "locks")]
    [InlineData("exactly once", "outcomes")]
    [InlineData("retention", "continuous-backup")]
    [InlineData("network partition", "agreement")]
    [InlineData("replication lag", "metrics")]
    [InlineData("embeddings", "vector-search")]
    [InlineData("embedding", "vector-search")]
    [InlineData("quickstart", "first-cluster")]
    [InlineData("rotate certificate", "security")]
    [InlineData("high availability", "failures")]
    [InlineData("read replica", "operate-a-cluster")]
    [InlineData("consensus", "agreement")]
    [InlineData("failover", "failures")]
    public async Task A_common_search_lists_the_right_page_first(string search, string topic)
    {
        string found = (await new TestTerminal().ExpectAsync(0, ["help", .. search.Split(' ')])).Out;

        Assert.StartsWith($"  {topic} ", found.Split('\n')[2], StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_library_topic_is_the_index_of_the_guide_and_names_its_pages()
    {
        string index = (await new TestTerminal().ExpectAsync(0, "help", "library")).Out;
        string page = (await new TestTerminal().ExpectAsync(0, "help", "library", "reads")).Out;

        Assert.StartsWith("Raft library guide\n", index, StringComparison.Ordinal);
        Assert.Contains("library-reads)", index, StringComparison.Ordinal);
        Assert.Equal(HelpTopics.Find("library-reads"), page);
        Assert.NotEqual(HelpTopics.Find("reads"), page);
    }

    [Fact]
    public async Task A_short_search_term_matches_page_names_but_not_substrings()
    {
        string page = (await new TestTerminal().ExpectAsync(0, "help", "ef")).Out;
        string places = (await new TestTerminal().ExpectAsync(0, "help", "ef", "migrations")).Out;

        Assert.Equal(HelpTopics.Find("from-ef-core-sqlite"), page);
        Assert.Matches("^There is no topic .*\n\n  from-0.6 [^\n]+\n  from-ef-core-sqlite [^\n]+\n\n", places);
    }

    [Fact]
    public async Task A_guessed_topic_name_is_searched_for_as_words()
    {
        TestTerminal graft = await new TestTerminal().ExpectAsync(0, "help", "connection-string");

        Assert.Contains("from-microsoft-data-sqlite", graft.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Words_that_no_page_has_are_an_error()
    {
        TestTerminal graft = await new TestTerminal().ExpectAsync(2, "help", "unheard", "of");

        Assert.Contains("no help found for 'unheard of'", graft.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("quorum-loss.md", "quorum-loss")]
    [InlineData("../operations/backup.md#restore", "backups")]
    [InlineData("../reference/events.md", "event-ids")]
    [InlineData("../reference/archive.md#epochs", "archives")]
    [InlineData("../releases/from-0.6.md", "from-0.6")]
    [InlineData("../releases/older-data.md#two-ways-to-upgrade", "older-data")]
    [InlineData("../library/README.md#packages", "library")]
    [InlineData("../library/reads.md", "library-reads")]
    [InlineData("../library/embed-in-your-app.md", "embed-in-your-app")]
    [InlineData("../run/run-files.md", "run-files")]
    [InlineData("../internals/benchmarks.md#failover", "benchmarks")]
    [InlineData("../internals/security.md", null)]
    [InlineData("../../deploy/alerts.yaml", null)]
    [InlineData("#restore", null)]
    public void A_link_names_the_topic_that_it_leads_to(string target, string? topic)
    {
        Assert.Equal(topic, HelpTopics.OfLink(target));
        Assert.Equal(
            $"  See this{(topic is null ? "" : $" (graft help {topic})")}.\n",
            MarkdownText.Of($"See [this]({target}).")
        );
    }

    [Fact]
    public void A_last_column_that_does_not_fit_moves_below_its_row() =>
        Assert.Equal(
            $"""
              {new string('a', 50)}  one
                  what to do: two
              b  three

            """.ReplaceLineEndings("\n"),
            MarkdownText.Of(
                $"| id | says | what to do |\n|---|---|---|\n| {new string('a', 50)} | one | two |\n| b | three | |"
            )
        );

    [Fact]
    public void Every_exit_code_is_on_its_page()
    {
        string page = HelpTopics.Find("exit-codes")!;

        Assert.All(Enum.GetValues<FailureCode>(), code => Assert.Matches($"(?m)^ +{(int)code} ", page));
    }

    [Fact]
    public void Paragraphs_lists_tables_and_listings_keep_their_shape() =>
        Assert.Equal(
            """
            Title

              Some code and words, and a page.

              - one
              - two that goes on

              a   what it is
              bb  2 * 3 * 4

                $ graft status

            """.ReplaceLineEndings("\n"),
            MarkdownText.Of(
                """
                # Title

                ![a picture](picture.svg)

                Some `code` and **words**,
                and [a page](page.md).

                - one
                - two that
                  goes on

                | a | what it is |
                |---|--:|
                | *bb* | 2 * 3 * 4 |

                ```console
                $ graft status
                ```
                """
            )
        );
}
