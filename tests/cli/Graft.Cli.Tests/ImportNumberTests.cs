using System.Globalization;
using Graft.Sqlite;

namespace Graft.Cli.Tests;

/// <summary>
/// An import stores numbers as numbers, or names the cell that prevents it. No value changes unannounced.
/// </summary>
public sealed class ImportNumberTests : IDisposable
{
    private readonly string _path = Path.Join(Path.GetTempPath(), $"graft-{Guid.NewGuid():N}.csv");

    public void Dispose() => File.Delete(_path);

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(
        ',',
        "99.5|N/A|305.1",
        "REAL 99.5|NULL|305.1",
        "'N/A' on line 3 is imported as NULL; use --type a=TEXT"
    )]
    [InlineData(
        ',',
        "NaN|7|***|-|..|#N/A",
        "INTEGER NULL|7|NULL|NULL|NULL|NULL",
        "'NaN' on line 2 and 4 similar cells"
    )]
    [InlineData(',', "NA|DE|FR", "TEXT NA|DE|FR", "")]
    [InlineData(',', "NA|NA", "TEXT NA|NA", "")]
    [InlineData(',', "007|N/A", "TEXT 007|N/A", "007 would change")]
    [InlineData(',', "1|2|tbd", "TEXT 1|2|tbd", "'tbd' on line 4 is not a number; use --null tbd")]
    [InlineData(',', "$5|$6", "TEXT $5|$6", "$5 would change if stored as a number; use --type a=NUMERIC")]
    [InlineData(',', "5%|6%", "TEXT 5%|6%", "'5%' on line 2 is not a number")]
    [InlineData(',', "0.30000000000000004|2.5", "REAL 0.30000000000000004|2.5", "stored as a number")]
    [InlineData(',', "1.000000000000000056e-01|3", "REAL 0.1|3", "stored as a number")]
    [InlineData(
        ',',
        "3.14159265358979323846|1",
        "TEXT 3.14159265358979323846|1",
        "on line 2 would be rounded; use --type a=REAL"
    )]
    [InlineData(',', "1.5e-3|2E+3|1e5|12E3|0.00001", "REAL 0.0015|2000|100000|12000|0.00001", "1.5e-3 is stored")]
    [InlineData(',', "12E3|34E56", "TEXT 12E3|34E56", "12E3 would change")]
    [InlineData(',', "1e-999|1.5", "TEXT 1e-999|1.5", "would be rounded")]
    [InlineData(',', "10000000000000000000|1.5", "TEXT 10000000000000000000|1.5", "would change")]
    [InlineData(',', "12.5|113.50|.25|+3|\u22124", "REAL 12.5|113.50|.25|3|-4", "113.50 is stored")]
    [InlineData(',', "1,234.50|12,34,567|8", "REAL 1234.50|1234567|8", "1,234.50 is stored")]
    [InlineData(',', "1,234,567|1,000", "INTEGER 1234567|1000", "1,234,567 is stored")]
    [InlineData(',', "1'234|1\u00A0000", "INTEGER 1234|1000", "1'234 is stored")]
    [InlineData(',', "555 123 456", "TEXT 555 123 456", "would change")]
    [InlineData(',', "1,234|12", "TEXT 1,234|12", "'1,234' on line 2 is ambiguous; use --decimal")]
    [InlineData(',', "1,5|2,25", "TEXT 1,5|2,25", "use --decimal comma")]
    [InlineData(',', "1.234|2.345", "REAL 1.234|2.345", "")]
    [InlineData(';', "820.150,00|1.300.000,00|15,50", "REAL 820150.00|1300000.00|15.50", "820.150,00 is stored")]
    [InlineData(';', "1,234|12", "NUMERIC 1.234|12", "is read as 1.234; use --decimal point")]
    [InlineData(';', "2,5|1.234", "NUMERIC 2.5|1234", "'1.234' on line 3 is read as 1234; use --decimal point")]
    [InlineData(';', "2.5|1,234", "NUMERIC 2.5|1234", "'1,234' on line 3 is read as 1234; use --decimal comma")]
    [InlineData(';', "192.168.100.200", "TEXT 192.168.100.200", "")]
    [InlineData(',', "10.100.200.123|192.168.1.1", "TEXT 10.100.200.123|192.168.1.1", "")]
    [InlineData(';', "1.200.100.100|2.500.000", "TEXT 1.200.100.100|2.500.000", "would change")]
    [InlineData(';', "01.02.2026|1.2.3", "TEXT 01.02.2026|1.2.3", "")]
    public void A_column_is_numeric_or_the_note_names_the_cell(char separator, string cells, string stored, string note)
    {
        (string actual, string notes) = Import(Csv(separator, cells));

        Assert.Equal(stored, actual);
        Assert.Contains(note, notes, StringComparison.Ordinal);
        Assert.Equal(note.Length == 0, notes.Length == 0);
    }

    [Fact]
    public void Flags_decide_what_the_file_leaves_open()
    {
        string pi = Csv(',', "3.14159265358979323846");

        Assert.Equal("INTEGER 1234", Import(Csv(',', "1,234"), new() { HasDecimalComma = false }).Stored);
        Assert.Equal("REAL 1.234", Import(Csv(',', "1,234"), new() { HasDecimalComma = true }).Stored);
        Assert.Equal("REAL 3,5|1.234", Import(Csv(';', "3,5|1.234"), new() { HasDecimalComma = false }, "REAL").Stored);
        Assert.Equal("INTEGER 1|NULL", Import(Csv(',', "1|tbd"), new() { Nulls = ["tbd"] }).Stored);
        Assert.Equal("REAL 3.141592653589793", Import(pi, new() { AllowsRounding = true }).Stored);
        Assert.Equal("REAL 3.141592653589793", Import(pi, type: "REAL").Stored);
        Assert.Contains("is rounded", Import(pi, type: "REAL").Notes, StringComparison.Ordinal);
        Assert.Equal(
            "REAL 1234.50|-5|-6|-7|8|9.5",
            Import(Csv(',', "$1,234.50|(5)|6-|-$7|8 \u20AC|\uFF19\uFF0E\uFF15"), type: "REAL").Stored
        );
        Assert.Equal("TEXT 1|N/A", Import(Csv(',', "1|N/A"), type: "TEXT").Stored);
        Assert.Contains(
            "'x' on line 2 is not a number",
            Import(Csv(',', "x"), type: "REAL").Notes,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("3,5|1.234|2.345", "REAL", "line 3: 1.234 in column a is ambiguous")]
    [InlineData("1,234", "REAL", "line 2: 1,234 in column a is ambiguous")]
    [InlineData("0.12345678901234567890|12345678901234567890", "REAL", "line 3: 12345678901234567890 would be rounded")]
    [InlineData("12345678901234567890", "INTEGER", "line 2: 12345678901234567890 would be rounded")]
    public void A_specified_type_neither_guesses_nor_rounds_an_ID(string cells, string type, string message) =>
        Assert.StartsWith(
            message,
            Assert.Throws<FailureException>(() => Import(Csv(',', cells), type: type)).Failure.Message,
            StringComparison.Ordinal
        );

    [Fact]
    public void A_point_before_three_digits_between_semicolons_needs_a_flag()
    {
        string text = Csv(';', "800|1.250");

        Failure refusal = Assert.Throws<FailureException>(() => Import(text)).Failure;

        Assert.Equal("line 3: 1.250 in column a is ambiguous", refusal.Message);
        Assert.Equal("INTEGER 800|1250", Import(text, new() { HasDecimalComma = true }).Stored);
        Assert.Equal("REAL 800|1.250", Import(text, new() { HasDecimalComma = false }).Stored);
        Assert.Equal("TEXT 800|1.250", Import(text, type: "TEXT").Stored);
        Assert.Equal("REAL 0.5|1.250", Import(Csv(';', "0.5|1.250")).Stored);
    }

    [Fact]
    public void A_point_before_three_digits_next_to_decimal_commas_needs_a_flag()
    {
        const string Text = "b\ta\n0,125\t1.250\n";

        Failure refusal = Assert.Throws<FailureException>(() => Import(Text)).Failure;

        Assert.Equal("line 2: 1.250 in column a is ambiguous", refusal.Message);
        Assert.Equal("INTEGER 1250", Import(Text, new() { HasDecimalComma = true }).Stored);
    }

    [Theory]
    [InlineData("4.4000000000000003552|-100.09999999999999432", "REAL 4.4|-100.1")]
    [InlineData("4.4000000000000003552|0.1234567890123456789", "TEXT 4.4000000000000003552|0.1234567890123456789")]
    [InlineData("Infinity|-Infinity|9.0e+999|1.5", "REAL Infinity|-Infinity|Infinity|1.5")]
    public void The_reals_of_sqlite3_and_Python_stay_reals_and_long_decimals_keep_their_digits(
        string numbers,
        string stored
    )
    {
        string text = string.Concat(numbers.Split('|').Select(static number => $"{{\"a\":{number}}}\n"));

        Assert.Equal(stored, Import(text, format: ImportFormat.JsonLines).Stored);
    }

    [Theory]
    [InlineData("b,a\n2.5,\"1,234\"\n", "INTEGER 1234")]
    [InlineData("b;a\n2,5;1.234\n", "INTEGER 1234")]
    [InlineData("b;a\n2.5;1,234\n", "INTEGER 1234")]
    [InlineData("b,a\n\"2,5\",1.234\n", "REAL 1.234")]
    public void Other_columns_show_the_decimal_separator(string text, string stored) =>
        Assert.Equal(stored, Import(text).Stored);

    [Theory]
    [InlineData("""{"a":12345678901234567891}""", "INTEGER", "line 1: 12345678901234567891 would be rounded", true)]
    [InlineData("""[{"a":-9007199254740993}]""", "REAL", "-9007199254740993 would be rounded", true)]
    [InlineData("""{"a":19.989999999999998436}""", "REAL", null, false)]
    [InlineData("""{"a":19.991234567890123456}""", "REAL", null, true)]
    [InlineData("""{"a":"12345678901234567891"}""", "ANY", null, true)]
    [InlineData("""{"a":9007199254740993}""", "INTEGER", null, false)]
    [InlineData("""{"a":12345678901234567891}""", "TEXT", null, false)]
    [InlineData("""{"a":"12,345,678,901,234,567,891"}""", "INTEGER", null, false)]
    public void An_existing_column_never_rounds_JSON_silently(string text, string type, string? error, bool hasNote)
    {
        File.WriteAllText(_path, text);

        var refusal = (FailureException?)Record.Exception(() => Plan(allowsRounding: false));
        string notes = string.Join('\n', Plan(allowsRounding: refusal is not null).Notes);

        Assert.Equal(error, refusal?.Failure.Message.Split(" in column")[0]);
        Assert.Equal(hasNote, notes.Contains("is rounded", StringComparison.Ordinal));

        ImportTarget Plan(bool allowsRounding)
        {
            using var source = TextSource.Open(_path);
            var file = RowFile.Read(source, ImportFormat.JsonLines, new() { AllowsRounding = allowsRounding });
            return ImportTarget.Of(file, "t", [new("a", type)], []);
        }
    }

    [Fact]
    public void A_marker_among_JSON_numbers_is_null()
    {
        Assert.Equal(
            "REAL 1.5|NULL",
            Import("{\"b\":1,\"a\":1.5}\n{\"a\":\"N/A\"}", format: ImportFormat.JsonLines).Stored
        );
        Assert.Contains(
            "'x' on line 2",
            Import("{\"b\":1,\"a\":1.5}\n{\"a\":\"x\"}", format: ImportFormat.JsonLines).Notes,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("""[{"b":"\" NaN","a":1.5},{"a":NaN}]""", "REAL 1.5|NULL", "NaN is not valid JSON")]
    [InlineData("""{"a":"x \" NaN"}""", "TEXT x \" NaN", "")]
    [InlineData("""{"a":"1.5"}""", "TEXT 1.5", "a is TEXT, because '1.5' on line 1 is a JSON string")]
    public void JSON_from_Python_and_quoted_numbers_are_explained(string text, string stored, string note)
    {
        (string actual, string notes) = Import(text, format: ImportFormat.JsonLines);

        Assert.Equal(stored, actual);
        Assert.StartsWith(note, notes, StringComparison.Ordinal);
    }

    [Fact]
    public void Rows_may_omit_their_last_cells()
    {
        (string stored, string notes) = Import("b;c;a\nx;1,5\ny;2,5;3\nz;3,5\n");

        Assert.Equal("INTEGER NULL|3|NULL", stored);
        Assert.StartsWith("2 rows have fewer than 3 cells, starting with line 2", notes, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("b,c,a\nx,y,1\nx,y\n", "may be truncated", "INTEGER 1|NULL")]
    [InlineData("b,c,a\nSource: a survey\nx,y,1\n", "may be a footer", "INTEGER NULL|1")]
    [InlineData("1,2\n3,4,5\n", "omits its last cells", "INTEGER NULL|5")]
    public void A_suspicious_short_row_needs_the_flag(string text, string cause, string stored)
    {
        string reason = Assert.Throws<FailureException>(() => Import(text)).Failure.Facts[0];

        Assert.Contains(cause, reason, StringComparison.Ordinal);
        Assert.EndsWith("use --short-rows", reason, StringComparison.Ordinal);
        Assert.Equal(stored, Import(text, new() { AllowsShortRows = true }).Stored);
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("DELETE FROM author;", false)]
    [InlineData("INSERT OR REPLACE INTO author VALUES(1);", false)]
    public void An_export_of_D1_runs_with_foreign_keys_off_but_a_migration_does_not(string more, bool isExport)
    {
        const string Export = """
            PRAGMA defer_foreign_keys=TRUE;
            CREATE TABLE book(author REFERENCES author(id));
            INSERT INTO "book" VALUES(1);
            CREATE TABLE author(id INTEGER PRIMARY KEY);
            INSERT INTO "author" VALUES(1);
            DELETE FROM sqlite_sequence;
            """;
        File.WriteAllText(_path, Export + more);
        using (var source = TextSource.Open(_path))
        {
            Assert.Equal(isExport, SqlPlan.Read(source).Unit is { SkipsForeignKeys: true });
        }

        File.Delete(_path);
        DatabaseFile.Make(_path, Export);
        using var restored = DatabaseFile.Open(_path);
        Assert.Equal([1L, 1L], restored.CountRows().Select(static table => table.Rows));
    }

    private static string Csv(char separator, string cells) =>
        $"id{separator}a\n{string.Concat(cells.Split('|').Select(cell => $"1{separator}\"{cell}\"\n"))}";

    // Returns the type and the bound values of the last column, and all notes.
    private (string Stored, string Notes) Import(
        string text,
        ImportOptions? options = null,
        string? type = null,
        ImportFormat format = ImportFormat.Csv
    )
    {
        File.WriteAllText(_path, text);
        using var source = TextSource.Open(_path);
        var file = RowFile.Read(source, format, options ?? new ImportOptions());
        var target = ImportTarget.Of(file, "t", [], type is null ? [] : new(StringComparer.Ordinal) { ["a"] = type });
        int last = file.Columns.Count - 1;
        IEnumerable<string> values = file.ReadRows()
            .Select(row => last < row.Values.Length ? target.Convert(last, row.Values[last]) : SqlValue.Null)
            .Select(static value =>
                value.Kind == SqlValueKind.Real
                    ? value.Real.ToString(CultureInfo.InvariantCulture)
                    : ValueText.ForPeople(value)
            );
        return (
            $"{target.Columns[last].Type} {string.Join('|', values)}",
            string.Join('\n', file.Notes.Concat(target.Notes))
        );
    }
}
