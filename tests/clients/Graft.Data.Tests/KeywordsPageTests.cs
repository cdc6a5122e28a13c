using Graft.Testing;

namespace Graft.Data.Tests;

/// <summary>Checks that the reference of connection string keywords matches the code.</summary>
/// <remarks>Regenerate the table with <c>GRAFT_REWRITE=1 ./test --filter-class '*KeywordsPageTests'</c>.</remarks>
public sealed class KeywordsPageTests
{
    private const string Header = "| Keyword | Meaning | Values | Default | Aliases |\n|---|---|---|---|---|\n";

    [Fact]
    public void The_keyword_reference_is_up_to_date()
    {
        string path = Path.Join(SourceTree.Root, "docs", "reference", "ado-net.md");
        string page = File.ReadAllText(path).ReplaceLineEndings("\n");
        int start = page.IndexOf(Header, StringComparison.Ordinal) + Header.Length;
        int end = page.IndexOf("\n\n", start - 1, StringComparison.Ordinal) + 1;

        string rows = string.Concat(Keyword.All.Select(RowOf));

        if (rows != page[start..end] && Environment.GetEnvironmentVariable("GRAFT_REWRITE") == "1")
        {
            File.WriteAllText(path, page[..start] + rows + page[end..]);
        }

        Assert.Equal(rows, page[start..end]);
    }

    private static string RowOf(Keyword keyword)
    {
        string name = keyword.Name.Replace(" ", "", StringComparison.Ordinal);
        object? value = Array
            .Find(typeof(GraftConnectionStringBuilder).GetProperties(), each =>
                each.Name.Equals(name, StringComparison.OrdinalIgnoreCase)
            )!
            .GetValue(new GraftConnectionStringBuilder());
        string initial = value is TimeSpan span ? $"{(int)span.TotalSeconds}" : $"{value}";
        string aliases = string.Join(", ", keyword.Others.Select(static alias => $"`{alias}`"));
        return $"| `{keyword.Name}` | {keyword.Description} | {keyword.Expected} | {initial} | {aliases} |\n";
    }
}
