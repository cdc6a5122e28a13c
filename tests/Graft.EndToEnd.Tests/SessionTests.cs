using System.Runtime.InteropServices;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Replays the transcripts in Sessions/ against real nodes. They cover the success and failure of every graft command
/// and flag.
/// </summary>
/// <remarks>
/// A line in brackets is a nonzero exit code. <c>SessionCoverageTests</c> reports anything that no session covers.
/// <c>GRAFT_REWRITE=1 ./test --all --filter-class '*SessionTests'</c> updates the transcripts with the actual output;
/// review the diff. <c>GRAFT_SESSION=sql</c> runs only that session.
/// </remarks>
public sealed class SessionTests
{
    // The working directory as shown in transcripts.
    private const string Home = "/home/ann";

    private static readonly string Folder = Path.Join(SourceTree.Root, "tests", "Graft.EndToEnd.Tests", "Sessions");

    // In the default tier, PageTests covers the other commands.
    private static readonly string[] DefaultTier = ["archive", "run"];

    private static readonly string? Selected = Environment.GetEnvironmentVariable("GRAFT_SESSION");

    public static TheoryData<string> Names =>
        [
            .. Directory
                .EnumerateFiles(Folder, $"{Selected ?? "*"}.txt")
                .Select(static file => Path.GetFileNameWithoutExtension(file))
                .Where(static name => TestTier.IsAll || Selected is not null || DefaultTier.Contains(name))
                .Order(StringComparer.Ordinal),
        ];

    // This session uses the system's library as its second SQLite version.
    private const string Upgrade = "upgrade";

    private static bool HasOtherSqlite { get; } = NativeLibrary.TryLoad("libsqlite3.so.0", out _);

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Names))]
    public async Task The_output_matches_the_transcript(string name)
    {
        Assert.SkipUnless(name != Upgrade || HasOtherSqlite, "This machine has no libsqlite3.so.0.");
        string file = Path.Join(Folder, $"{name}.txt");
        (PageCommand Command, string Real)[] all = await RunAsync(file);
        if (Environment.GetEnvironmentVariable("GRAFT_REWRITE") == "1")
        {
            await File.WriteAllTextAsync(
                file,
                string.Concat(
                    all.Select(static each =>
                        Show(each.Command.Text, IsAsShown(each) ? each.Command.Output : each.Real)
                    )
                ),
                TestContext.Current.CancellationToken
            );
        }

        Assert.True(
            Array.TrueForAll(all, IsAsShown),
            string.Concat(
                all.Where(static each => !IsAsShown(each))
                    .Select(static each => $"{Show(each.Command.Text, each.Real)}and not:\n{each.Command.Output}\n")
            )
        );
    }

    private static bool IsAsShown((PageCommand Command, string Real) each) =>
        PageSession.IsLike(each.Command.Output, each.Real);

    private static string Show(string text, string output) =>
        $"$ {text.Replace("\n", "\n> ", StringComparison.Ordinal)}\n{output}";

    private static string WithEnd(string output) =>
        output.Length == 0 || output.EndsWith('\n') ? output : $"{output}\n";

    private static async Task<(PageCommand, string)[]> RunAsync(string file)
    {
        using CancellationTokenSource bound = HangLimit.Start();
        string transcript = await File.ReadAllTextAsync(file, bound.Token);
        PageCommand[] commands = [.. PageCommand.Of(new MarkdownBlock("console", "", transcript))];
        using var session = new PageSession();
        Array.ForEach(commands, session.Type);
        return
        [
            .. commands.Zip(await session.RunAsync(bound.Token), (command, outcome) =>
                (
                    command,
                    WithEnd(outcome.Output.Replace(session.Root, Home, StringComparison.Ordinal))
                        + (outcome.Status == 0 || command.Text.StartsWith('#') ? "" : $"[{outcome.Status}]\n")
                )
            ),
        ];
    }
}
