using System.Text.RegularExpressions;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Runs the tutorials that contain programs. Each csharp block is written to the file named in the preceding line.
/// </summary>
[Trait("Tier", "All")]
public sealed partial class TutorialTests
{
    internal const string Database = "docs/server/database-in-your-app.md";

    [Fact]
    public Task The_database_tutorial_works_as_documented() => AssertAsync(Database);

    [Fact]
    public Task The_embedding_tutorial_works_as_documented() => AssertAsync(PageTests.Embedding);

    /// <summary>
    /// Queues a page's commands, each transformed by <paramref name="change"/>, and writes its files.
    /// </summary>
    /// <param name="session">The session.</param>
    /// <param name="page">The page's path.</param>
    /// <param name="change">Transforms a command.</param>
    /// <param name="until">The beginning of the last command, or null for all commands.</param>
    internal static void Type(PageSession session, string page, Func<string, string> change, string? until = null)
    {
        foreach (MarkdownBlock block in MarkdownBlock.Of(File.ReadAllText(Path.Join(SourceTree.Root, page))))
        {
            if (block.Language == "csharp")
            {
                string file = FileName().Match(block.Before).Groups["file"].Value;
                Assert.NotEmpty(file);
                session.Write(file, block.Text);
                continue;
            }

            Assert.Equal("console", block.Language);
            foreach (PageCommand command in PageCommand.Of(block))
            {
                session.Type(command with { Text = change(command.Text) });
                if (until is not null && command.Text.StartsWith(until, StringComparison.Ordinal))
                {
                    return;
                }
            }
        }
    }

    /// <summary>Runs a page's commands, up to the one that begins with <paramref name="until"/>, if any.</summary>
    internal static Task RunAsync(PageSession session, string page, string? until, CancellationToken cancellation)
    {
        session.ForbidNewBuildServers();

        // The repository is already built, and other tests use its output.
        session.Environment["BuildProjectReferences"] = "false";

        // Building the packages takes a minute and NuGetPackageTests covers it, so use project references here.
        Type(
            session,
            page,
            static text => Package().Replace(text, static add => Reference(add.Groups["name"].Value)),
            until
        );
        return session.AssertAsync(cancellation);

        static string Reference(string name) => $"add reference $GRAFT/{SourceTree.FolderOf(name)}/{name}.csproj";
    }

    private static async Task AssertAsync(string page)
    {
        using CancellationTokenSource bound = HangLimit.Start();
        using var session = new PageSession();
        await RunAsync(session, page, until: null, bound.Token);
    }

    [GeneratedRegex(
        @"\badd package (?<name>Graft[\w.]*)",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex Package();

    [GeneratedRegex(@"`(?<file>[\w.]+)`:$", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex FileName();
}
