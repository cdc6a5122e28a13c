using Graft.Testing;
using static Graft.Testing.ExtremeText;

namespace Graft.Cli.Tests;

/// <summary>Deep, long and extreme files are read, or rejected with a message.</summary>
public sealed class ExtremeFileTests : IDisposable
{
    private readonly string _path = Path.Join(Path.GetTempPath(), $"graft-{Guid.NewGuid():N}.txt");

    public void Dispose() => File.Delete(_path);

    [Fact]
    [Trait("Tier", "All")]
    public void Generated_csv_and_json_files_are_read_or_rejected()
    {
        foreach (int seed in Seeds(150))
        {
            var draws = new ExtremeText(seed);
            bool isCsv = seed % 2 == 0;
            string text = isCsv
                ? draws.Draw(
                    ["§", "a\n§", "a;b\n§;1", "sep=;\r§", "a,b\n1,§\n"],
                    ["a,", "c№;", ",", "\"§\"", "\"", "\r", "\n", "¤\n", "¤,¤\n", " ", "9", "\t", "\uFEFF", "\0"],
                    ["¤", "", "a", "1,5"],
                    5_000
                )
                : draws.Draw(
                    ["{\"a\":§}", "[{\"a\":§}]", "{§\"z\":1}", "§"],
                    ["[§]", "{\"a\":§}", "\"c№\":¤,", "{\"c№\":¤}\n", "\"\\ud800\":1,", "9"],
                    ["¤", "", "\"\\ud800\"", "null"],
                    5_000
                );

            Exception? thrown = Record.Exception(() => Read(text, isCsv));

            Assert.True(thrown is null or FailureException, $"seed {seed}: {thrown}");
        }
    }

    [Theory]
    [InlineData("a\n1.000000000e2147483647\n", true)]
    [InlineData("{\"a\":0.000000001e-2147483648}", false)]
    public void An_extreme_exponent_is_imported(string text, bool isCsv) => Assert.Equal(1, Read(text, isCsv).Rows);

    [Fact]
    public void A_name_with_a_lone_surrogate_is_rejected() =>
        Assert.Throws<FailureException>(() => Read("{\"\\ud800\":1}", isCsv: false));

    [Fact]
    public void Repeated_column_names_are_numbered_up_to_the_limit_for_a_table()
    {
        Assert.Equal("a_2000", Read($"{Nest("a,", 1_999)}a\n", isCsv: true).Columns[^1]);
        Assert.Throws<FailureException>(() => Read($"{Nest("a,", 2_000)}a\n", isCsv: true));
        Assert.Throws<FormatException>(() =>
            new CsvReader(new StringReader(new string(',', CsvReader.CellsMax)), new CsvShape(',')).Read()
        );
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_shell_script_that_reads_itself_ends_with_an_error()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await File.WriteAllTextAsync(_path, $".read {_path}\n", TestContext.Current.CancellationToken);

        TestTerminal shell = await new TestTerminal { Input = $".read {_path}\n" }.ExpectAsync(
            (int)FailureCode.Refused,
            "sql",
            "-c",
            server.Peer
        );

        Assert.Contains(".read is nested more than 25 levels deep", shell.Talk, StringComparison.Ordinal);
    }

    private RowFile Read(string text, bool isCsv)
    {
        File.WriteAllText(_path, text);
        using var source = TextSource.Open(_path);
        var file = RowFile.Read(source, isCsv ? ImportFormat.Csv : ImportFormat.JsonLines, new ImportOptions());
        Assert.Equal(file.Rows, file.ReadRows().Count());
        return file;
    }
}
