using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Checks that the manual's table of health conditions matches the catalog.</summary>
/// <remarks>Regenerate the table with <c>GRAFT_REWRITE=1 ./test --filter-class '*HealthPageTests'</c>.</remarks>
public sealed class HealthPageTests
{
    private const string Header = "| ID | Question | Problem | Remedy |\n|---|---|---|---|\n";

    [Fact]
    public void The_table_of_conditions_is_up_to_date()
    {
        string path = Path.Combine(SourceTree.Root, "docs", "reference", "conditions.md");
        string page = File.ReadAllText(path).ReplaceLineEndings("\n");
        IEnumerable<string> rows =
            from kind in HealthReport.Catalog
            orderby kind.Question
            let texts = Relink($"{kind.Meaning} | {kind.Remedy}")
            select $"| `{kind.Id}` | {Condition.KeyOf(kind.Question)} | {texts} |\n";
        string expected = page[..page.IndexOf(Header, StringComparison.Ordinal)] + Header + string.Concat(rows);
        if (Environment.GetEnvironmentVariable("GRAFT_REWRITE") == "1" && page != expected)
        {
            File.WriteAllText(path, expected);
            Assert.Fail("The page was rewritten.");
        }

        Assert.Equal(expected, page);
        Assert.Distinct(HealthReport.Catalog.Select(static kind => kind.Id));
    }

    // The catalog's links are relative to docs/operations.
    private static string Relink(string text) =>
        text.Replace("](", "](../operations/", StringComparison.Ordinal)
            .Replace("../operations/../", "../", StringComparison.Ordinal);
}
