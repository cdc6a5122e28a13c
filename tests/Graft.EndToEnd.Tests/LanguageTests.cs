using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Runs the programs from the languages page verbatim, each against a node started with the page's commands.
/// </summary>
[Trait("Tier", "All")]
public sealed class LanguageTests
{
    internal const string Page = "docs/server/connect-from-your-language.md";

    [Theory]
    [InlineData("js", "node")]
    [InlineData("csharp", "dotnet")]
    public async Task A_program_writes_and_reads_with_its_standard_library(string language, string tool)
    {
        Prerequisite.RequireProgram(tool);
        using CancellationTokenSource bound = HangLimit.Start();
        using var session = new PageSession();
        session.ForbidNewBuildServers();

        await AssertAsync(session, block => block.Language == language, bound.Token);
    }

    [Fact]
    [Trait("Needs", "LibsqlJs")]
    public async Task A_program_writes_and_reads_with_a_client_of_libSQL()
    {
        const string Package = "@libsql/client";
        using CancellationTokenSource bound = HangLimit.Start();
        using var session = new PageSession();

        // The page tells readers to install the latest version.
        Assert.Contains($"$ npm install {Package}\n", await ReadPageAsync(bound.Token), StringComparison.Ordinal);
        new NpmProject(session.Root).CopyFrom("LibsqlJs");

        await AssertAsync(
            session,
            static block => block.Text.Contains($"from \"{Package}\"", StringComparison.Ordinal),
            bound.Token
        );
    }

    private static Task<string> ReadPageAsync(CancellationToken cancellation) =>
        File.ReadAllTextAsync(Path.Join(SourceTree.Root, Page), cancellation);

    private static async Task AssertAsync(
        PageSession session,
        Predicate<MarkdownBlock> isProgram,
        CancellationToken cancellation
    )
    {
        MarkdownBlock[] blocks = [.. MarkdownBlock.Of(await ReadPageAsync(cancellation))];
        int at = Array.FindIndex(blocks, isProgram);

        // The commands before the first program are the setup for all programs.
        Array.ForEach(
            [.. blocks.TakeWhile(static block => block.Language == "console").SelectMany(PageCommand.Of)],
            session.Type
        );
        PageCommand run = Assert.Single(PageCommand.Of(blocks[at + 1]));
        session.Write(run.Text.Split(' ')[^1], blocks[at].Text);
        session.Type(run);

        await session.AssertAsync(cancellation);
    }
}
