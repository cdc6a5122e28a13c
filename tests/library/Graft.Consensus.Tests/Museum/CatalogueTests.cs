using System.Text.RegularExpressions;
using Graft.Testing;

namespace Graft.Consensus.Tests.Museum;

/// <summary>
/// Checks that each known bug is cited at its test, or listed in docs/internals/museum.md if it cannot occur in the
/// core.
/// </summary>
public sealed partial class CatalogueTests
{
    private static readonly string[] Page = File.ReadAllLines(
        Path.Combine(SourceTree.Root, "docs", "internals", "museum.md")
    );

    private static readonly string[] Sources =
    [
        .. Directory
            .EnumerateFiles(Path.Combine(SourceTree.Root, "tests"), "*.cs", SearchOption.AllDirectories)
            .Select(File.ReadAllText),
    ];

    [Fact]
    public void Every_test_that_the_page_names_exists()
    {
        string[] named =
        [
            .. Page.SelectMany(static line => TestName().Matches(line)).Select(static match => match.Value.Trim('`')),
        ];

        Assert.NotEmpty(named);
        Assert.All(named, static name => Assert.Contains(Sources, source => Has(source, name.Split('.'))));
    }

    /// <summary>The command shown on the page finds the location of each one.</summary>
    [Fact]
    [Trait("Tier", "All")]
    public void Each_exhibit_beyond_the_core_is_at_a_test_or_planted()
    {
        string list = string.Concat(Page.SkipWhile(static line => line != "## Beyond the core"));
        string[] shown = [.. Exhibit().Matches(list).Select(static match => match.Value)];
        string src = Path.Combine(SourceTree.Root, "src");
        IEnumerable<string> sources = Directory
            .EnumerateFiles(src, "*.cs", SearchOption.AllDirectories)
            .Select(File.ReadAllText)
            .Concat(Sources);
        string[] comments =
        [
            .. sources.SelectMany(static source => Comment().Matches(source)).Select(static match => match.Value),
        ];

        Assert.True(shown.Length > 30, $"Only {shown.Length} exhibits were read from the page.");
        Assert.All(shown, number => Assert.Contains(comments, comment => comment.Contains(number)));
    }

    [Theory]
    [InlineData('A', 24)]
    [InlineData('B', 14)]
    [InlineData('C', 11)]
    [InlineData('D', 26)]
    [InlineData('E', 24)]
    [InlineData('F', 7)]
    [InlineData('G', 25)]
    public void No_exhibit_of_the_protocol_is_missing(char section, int exhibits)
    {
        HashSet<string> shown =
        [
            .. Sources
                .SelectMany(static source => AtTest().Matches(source))
                .SelectMany(static match => match.Groups["number"].Captures)
                .Select(static number => number.Value),
            .. Page.Where(static line => line.StartsWith("| ", StringComparison.Ordinal))
                .Select(static line => line.Split('|')[1].Trim()),
        ];

        Assert.Empty(Enumerable.Range(1, exhibits).Select(number => $"{section}{number:00}").Except(shown));
    }

    // The name is either a class, or a class and a test method.
    private static bool Has(string source, string[] name) =>
        source.Contains($" class {name[0]}", StringComparison.Ordinal)
        && (name.Length == 1 || source.Contains($" {name[1]}(", StringComparison.Ordinal));

    [GeneratedRegex(@"\b[H-L]\d\d\b", RegexOptions.ExplicitCapture | RegexOptions.NonBacktracking)]
    private static partial Regex Exhibit();

    [GeneratedRegex(@"//.*\b[H-L]\d\d\b", RegexOptions.ExplicitCapture | RegexOptions.NonBacktracking)]
    private static partial Regex Comment();

    [GeneratedRegex("`[A-Za-z]+Tests(\\.[A-Za-z0-9_]+)?`", RegexOptions.ExplicitCapture | RegexOptions.NonBacktracking)]
    private static partial Regex TestName();

    [GeneratedRegex(
        @"\[(Fact|Theory)\] // ((?<number>[A-O]\d\d)(, )?)+",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex AtTest();
}
