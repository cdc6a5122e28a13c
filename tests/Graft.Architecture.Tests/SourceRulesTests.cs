namespace Graft.Architecture.Tests;

/// <summary>Style rules that the build's analyzers don't check.</summary>
public sealed class SourceRulesTests
{
    // A longer file covers more than one subject. A tighter limit only splits cohesive classes into partial files.
    private const int LongestFile = 1000;

    private static readonly string[] Folders = ["src", "tests", "tools", "examples"];

    // The words are split, so that this file doesn't violate its own rule.
    private static readonly string[] Unwanted = ["#" + "region", "TO" + "DO"];

    [Fact]
    public void No_file_is_longer_than_one_subject_needs()
    {
        IEnumerable<string> tooLong =
            from file in Repository.Sources("src", ".cs")
            let lines = File.ReadLines(file).Count()
            where lines > LongestFile
            select $"{Repository.Relative(file)}: {lines} lines";

        Repository.AssertNone(tooLong);
    }

    [Fact]
    public void Lines_end_where_their_text_ends_and_are_indented_with_spaces() =>
        Repository.AssertNone(LinesWhere(line => line.Contains('\t') || line.EndsWith(' ') || line.EndsWith('\r')));

    [Fact]
    public void Nothing_is_folded_away_and_nothing_is_left_for_later() =>
        Repository.AssertNone(LinesWhere(line => Unwanted.Any(word => line.Contains(word, StringComparison.Ordinal))));

    private static string[] LinesWhere(Func<string, bool> predicate)
    {
        string[] files = [.. Folders.SelectMany(folder => Repository.Sources(folder, ".cs"))];
        Assert.NotEmpty(files);

        // Split by hand: ReadLines would drop the carriage return that one of the rules looks for.
        return
        [
            .. from file in files
            from line in File.ReadAllText(file).Split('\n').Index()
            where predicate(line.Item)
            select $"{Repository.Relative(file)}:{line.Index + 1}: {line.Item.Trim()}",
        ];
    }
}
