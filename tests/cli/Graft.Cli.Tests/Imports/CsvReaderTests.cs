namespace Graft.Cli.Tests;

/// <summary>The end of the reader's buffer may fall anywhere in a record.</summary>
public sealed class CsvReaderTests
{
    [Theory]
    [InlineData(false, "ab,,\"\"\r\n\"c\"\"d\" ,\"e\r\nf\rg\"\rh,", "1:ab|NULL| 2:c\"d|e\r\nf\rg 5:h|NULL")]
    [InlineData(true, "a\\,b,c\\\\,\\N\r\n\\\\\\,,\n", "1:a,b|c\\|NULL 2:\\,|")]
    public void Records_do_not_depend_on_the_size_of_reads(bool hasEscapes, string text, string expected)
    {
        for (int size = 1; size <= text.Length; size++)
        {
            using var input = new ShortReader(text, size);
            var reader = new CsvReader(input, new CsvShape(',', HasQuotes: !hasEscapes) { HasEscapes = hasEscapes });
            List<string> records = [];
            while (reader.Read() is { } cells)
            {
                records.Add($"{reader.Line}:{string.Join('|', cells.Select(static cell => cell ?? "NULL"))}");
            }

            Assert.Equal(expected, string.Join(' ', records));
        }
    }

    private sealed class ShortReader(string text, int size) : StringReader(text)
    {
        public override int Read(Span<char> buffer) => base.Read(buffer[..size]);

        public override int Read(char[] buffer, int index, int count) => base.Read(buffer, index, size);
    }
}
