using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Runs every command in the docs' console blocks and checks the output against the page.</summary>
/// <remarks>
/// A page that starts no nodes assumes a running cluster. These pages share one, which contains only the data that they
/// write.
/// </remarks>
public sealed class PageTests(PageTests.RunningCluster running) : IClassFixture<PageTests.RunningCluster>
{
    internal const string Embedding = "docs/library/embed-in-your-app.md";

    // Other tests run these pages: most contain programs, and one is about lost machines.
    private static readonly string[] Elsewhere =
    [
        Embedding,
        TutorialTests.Database,
        LanguageTests.Page,
        "docs/library/test-your-state-machine.md",
        "docs/operations/quorum-loss.md",
    ];

    // These pages start and stop many nodes, or wait for timeouts, so only ./test --all runs them.
    private static readonly string[] LongPages = ["docs/operations/operate-a-cluster.md", "docs/server/row-changes.md"];

    public static TheoryData<string> Pages =>
        [
            .. Directory
                .EnumerateFiles(Path.Join(SourceTree.Root, "docs"), "*.md", SearchOption.AllDirectories)
                .Append(Path.Join(SourceTree.Root, "README.md"))
                .Where(static file => CommandsOf(file).Length > 0)
                .Select(static file => Path.GetRelativePath(SourceTree.Root, file))
                .Except(Elsewhere)
                .Where(static page => TestTier.IsAll || !LongPages.Contains(page))
                .Order(StringComparer.Ordinal),
        ];

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Pages))]
    public async Task A_pages_commands_produce_the_documented_output(string page)
    {
        using CancellationTokenSource bound = HangLimit.Start();
        PageCommand[] commands = CommandsOf(Path.Join(SourceTree.Root, page));
        using var session = new PageSession();
        if (!Array.Exists(commands, static command => command.Text.Contains("graft start ", StringComparison.Ordinal)))
        {
            string address = await running.AddressAsync();
            session.Environment["GRAFT_CLUSTER"] = address;
            session.Map("127.0.0.1:8080", address);
        }

        Array.ForEach(commands, session.Type);

        await session.AssertAsync(bound.Token);
    }

    private static PageCommand[] CommandsOf(string file) =>
        [
            .. MarkdownBlock
                .Of(File.ReadAllText(file))
                .Where(static block => block.Language == "console")
                .SelectMany(PageCommand.Of),
        ];

    /// <summary>One node, started for the first page that needs it.</summary>
    public sealed class RunningCluster : IAsyncDisposable
    {
        private GraftNodes? _nodes;

        public async ValueTask DisposeAsync()
        {
            if (_nodes is not null)
            {
                await _nodes.DisposeAsync();
            }
        }

        internal async Task<string> AddressAsync()
        {
            if (_nodes is null)
            {
                _nodes = new GraftNodes();
                await _nodes.StartAsync(1);
            }

            return _nodes.Addresses[0];
        }
    }
}
