namespace Graft.Architecture.Tests;

/// <summary>Checks the lines that the formatter doesn't wrap: comments and string literals.</summary>
public sealed class LineLengthTests
{
    private const int Columns = 120;

    [Fact]
    public void No_line_is_longer_than_120_columns() =>
        Repository.AssertNone(
            from folder in (string[])["src", "tests", "tools", "examples"]
            from path in Repository.Sources(folder, ".cs")
            from line in File.ReadLines(path).Index()
            where line.Item.Length > Columns
            select $"{Repository.Relative(path)}:{line.Index + 1} has {line.Item.Length} columns"
        );
}
