using System.Globalization;

namespace Graft.Architecture.Tests;

/// <summary>Checks that lines of code are at most 120 columns wide.</summary>
/// <remarks>
/// LongLines.txt lists the files that predate this rule, each with its number of longer lines. That number may only
/// decrease: <c>GRAFT_REWRITE=1 ./test --filter-class '*LineLengthTests'</c> updates it. A file keeps its row when it
/// moves to another folder of its project.
/// </remarks>
public sealed class LineLengthTests
{
    private const int Columns = 120;

    private static readonly string ListPath = Path.Combine(
        Repository.Root,
        "tests",
        "Graft.Architecture.Tests",
        "LongLines.txt"
    );

    [Fact]
    public void No_line_is_longer_than_120_columns_but_those_of_old_files()
    {
        Dictionary<string, int> allowed = File.ReadLines(ListPath)
            .Select(static row => row.Split(' '))
            .ToDictionary(static row => row[0], static row => int.Parse(row[1], CultureInfo.InvariantCulture));
        ILookup<string, string> found = LongLines().ToLookup(static line => line.File, static line => line.Place);

        if (Environment.GetEnvironmentVariable("GRAFT_REWRITE") == "1")
        {
            File.WriteAllLines(
                ListPath,
                from row in allowed.OrderBy(static row => row.Key, StringComparer.Ordinal)
                let left = Math.Min(row.Value, found[row.Key].Count())
                where left > 0
                select $"{row.Key} {left}"
            );
        }

        Repository.AssertNone(
            from file in found
            let most = allowed.GetValueOrDefault(file.Key)
            where file.Count() > most
            select $"{file.Key} has {file.Count()} lines above {Columns} columns, {most} are allowed: "
                + string.Join(", ", file)
        );
    }

    // A file is identified by its project and its name.
    private static IEnumerable<(string File, string Place)> LongLines() =>
        from folder in (string[])["src", "tests", "tools", "examples"]
        from path in Repository.Sources(folder, ".cs")
        let parts = Repository.Relative(path).Split('/')
        from line in File.ReadLines(path).Index()
        where line.Item.Length > Columns
        select ($"{parts[0]}/{parts[1]}/{parts[^1]}", $"{parts[^1]}:{line.Index + 1}");
}
