using System.Text.RegularExpressions;

namespace Graft.Architecture.Tests;

/// <summary>Checks the pages that list features together with the tests that verify them.</summary>
public sealed partial class FeaturesPageTests
{
    private static readonly string[] Rows = [.. RowsOf("reference/features.md").Skip(1)];

    [Fact]
    public void Every_test_that_is_named_exists()
    {
        HashSet<string> known = [];
        foreach (string source in Repository.Sources("tests", ".cs").Select(File.ReadAllText))
        {
            if (ClassName().Match(source) is not { Success: true } found)
            {
                continue;
            }

            known.Add(found.Groups["name"].Value);
            known.UnionWith(
                TestMethod()
                    .Matches(source)
                    .Select(method => $"{found.Groups["name"].Value}.{method.Groups["name"].Value}")
            );
        }

        IEnumerable<string> rows = Rows.Concat(RowsOf("reference/frameworks.md")).Concat(RowsOf("proof.md"));
        string[] named =
        [
            .. rows.SelectMany(static row => TestName().Matches(row.Split('|')[^2]))
                .Select(static match => match.Groups["name"].Value),
        ];

        Assert.True(named.Length > 40, $"Only {named.Length} tests are named.");
        Repository.AssertNone(named.Where(name => !known.Contains(name)));
    }

    [Fact]
    public void Whatever_has_no_test_is_said_not_to_be_there() =>
        Repository.AssertNone(
            Rows.Where(static row =>
                !TestName().IsMatch(row.Split('|')[^2]) && !row.Contains("**", StringComparison.Ordinal)
            )
        );

    private static IEnumerable<string> RowsOf(string page) =>
        File.ReadLines(Path.Combine(Repository.Root, "docs", page))
            .Where(static line => line.StartsWith("| ", StringComparison.Ordinal));

    [GeneratedRegex(@"\bclass (?<name>[A-Z]\w+)", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex ClassName();

    [GeneratedRegex(
        @"\[(Fact|Theory)\b.*?public (async )?(void|Task|ValueTask) (?<name>\w+)\(",
        RegexOptions.ExplicitCapture | RegexOptions.Singleline,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex TestMethod();

    [GeneratedRegex(@"`(?<name>[A-Z]\w+(\.\w+)?)`", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex TestName();
}
