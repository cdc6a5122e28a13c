using System.IO.Compression;
using System.Text;
using Graft.Sqlite;

namespace Graft.Cli.Tests;

/// <summary>Tests how import files are parsed, in the forms that people and spreadsheets save them.</summary>
public sealed class ImportFileTests : IDisposable
{
    private readonly string _path = Path.Join(Path.GetTempPath(), $"graft-{Guid.NewGuid():N}.csv");

    private readonly List<TextSource> _sources = [];

    public void Dispose()
    {
        _sources.ForEach(static source => source.Dispose());
        File.Delete(_path);
    }

    [Theory]
    [InlineData("id,name\n1,a\n2,b\n", "id,name", "1,a|2,b", "INTEGER,TEXT")]
    [InlineData(
        "id;name;city\r\n1;Anna;Bonn\r\n2;Bert;Ulm\r\n",
        "id,name,city",
        "1,Anna,Bonn|2,Bert,Ulm",
        "INTEGER,TEXT,TEXT"
    )]
    [InlineData("id\tname\r1\ta\r", "id,name", "1,a", "INTEGER,TEXT")]
    [InlineData("id, name\n1, \"a, b\"\n", "id,name", "1,a, b", "INTEGER,TEXT")]
    [InlineData("id, name, more\n1, b,\"c, d\"\n", "id,name,more", "1,b,c, d", "INTEGER,TEXT,TEXT")]
    [InlineData("sep=;\nid;price\n1;2,5\n", "id,price", "1,2,5", "INTEGER,REAL")]
    [InlineData("id|name\n1|a;b\n", "id,name", "1,a;b", "INTEGER,TEXT")]
    [InlineData("x\n1\n\n   \n2\n", "x", "1|   |2", "TEXT")]
    public void Cells_are_divided_by_the_separator_that_fits_all_rows(
        string text,
        string columns,
        string rows,
        string types
    )
    {
        RowFile file = Read(text);

        Assert.Equal(columns, string.Join(',', file.Columns));
        Assert.Equal(rows, Rows(file));
        Assert.Equal(types, string.Join(',', file.Guesses.Select(static guess => guess.Type)));
    }

    [Theory]
    [InlineData("country,2019,2020\nGermany,1,2\n", true)]
    [InlineData(",name,age\n0,Anna,33\n", true)]
    [InlineData("id,name,\n1,a,\n", true)]
    [InlineData("name,name\nada,lovelace\n", true)]
    [InlineData("name,city\nada,london\n", true)]
    [InlineData("1,Anna,33\n2,Bert,44\n", false)]
    [InlineData("1,Anna,33\n", false)]
    [InlineData("2020,5\n2021,6\n", false)]
    public void The_first_line_is_a_header_unless_it_looks_like_data(string text, bool expected)
    {
        RowFile file = Read(text);

        Assert.Equal(expected, file.HasNames);
        Assert.Equal(text.Count('\n') - (expected ? 1 : 0), file.Rows);
    }

    [Fact]
    public void Rows_after_skipped_lines_are_imported_into_an_existing_table()
    {
        var options = new ImportOptions
        {
            SkippedLines = 1,
            ExistingColumns = [new TableColumn("a", ""), new TableColumn("b", "")],
        };

        Assert.Equal("x,y|z,w", Rows(Read("first,second\nx,y\nz,w\n", options)));
        Assert.Equal("z,w", Rows(Read("A report\na,b\nz,w\n", options)));
    }

    [Fact]
    public void Unnamed_or_duplicate_columns_are_named_and_empty_ones_dropped()
    {
        RowFile file = Read(",name,name,\n0,Anna,b,\n");

        Assert.Equal(["c1", "name", "name_2"], file.Columns);
        Assert.Equal("0,Anna,b", Rows(file));
        Assert.Equal(3, file.Notes.Count);
    }

    /// <summary>Programs that quote every cell write a missing number as "".</summary>
    [Fact]
    public void A_quoted_empty_cell_is_null_only_in_a_numeric_column()
    {
        RowFile file = Read("\"id\",\"age\",\"note\"\n\"1\",\"\",\"\"\n\"2\",\"33\",\"b\"\n");

        Assert.Equal("INTEGER,INTEGER,TEXT", string.Join(',', file.Guesses.Select(static guess => guess.Type)));
        Assert.Equal(
            [SqlValueKind.Text, SqlValueKind.Null, SqlValueKind.Text],
            file.ReadRows().First().Values.Select(static value => value.Kind)
        );
        Assert.Single(file.Notes);
        Assert.Equal(
            "1,,|2,33,b",
            Rows(
                Read(
                    "\"id\",\"age\",\"note\"\n\"1\",\"\",\"\"\n\"2\",\"33\",\"b\"\n",
                    new ImportOptions { ExistingColumns = [new TableColumn("age", "TEXT")] }
                )
            )
        );
    }

    /// <summary>In a single column, <c>graft sql --csv</c> and <c>sqlite3</c> write NULL as an empty line.</summary>
    [Fact]
    public void Empty_lines_in_a_single_column_are_reported_or_imported_as_null()
    {
        const string Text = "email\r\na@x\r\n\r\n\"\"\r\nb@x\r\n\r\n";
        var options = new ImportOptions { AllowsShortRows = true };

        Assert.Equal(
            "2 empty rows are skipped; use --keep-empty-rows to import each as NULL",
            Assert.Single(Read(Text).Notes)
        );

        RowFile file = Read(Text, options);
        Assert.Equal("2 empty rows are imported as NULL", Assert.Single(file.Notes));
        Assert.Equal([false, true, false, false, true], file.ReadRows().Select(static row => row.Values[0].IsNull));
        Assert.Equal(2, Read("a,b\n1,2\n\n3,4\n", options).Rows);
    }

    [Fact]
    public void A_truncated_dump_is_rejected()
    {
        File.WriteAllText(_path, "BEGIN TRANSACTION;\nCREATE TABLE t(x);\nINSERT INTO t VALUES(1);\n");
        using var source = TextSource.Open(_path);

        Assert.Contains(
            "may be truncated",
            Assert.Throws<FormatException>(() => SqlPlan.Read(source)).Message,
            StringComparison.Ordinal
        );
    }

    /// <summary>A failed export leaves an empty file.</summary>
    [Fact]
    public void An_empty_file_is_refused_in_each_format()
    {
        Assert.Contains(
            "the file is empty",
            Assert.Throws<FailureException>(() => Read("", format: ImportFormat.Csv)).Failure.Facts
        );
        Assert.Contains(
            "the file is empty",
            Assert.Throws<FailureException>(() => Read("\n", format: ImportFormat.JsonLines)).Failure.Facts
        );
        File.WriteAllText(_path, " \n");
        using var source = TextSource.Open(_path);
        Assert.Equal("the file is empty", Assert.Throws<FormatException>(() => SqlPlan.Read(source)).Message);
    }

    [Theory]
    [InlineData("7|-12", "INTEGER")]
    [InlineData("1.5|2.0", "REAL")]
    [InlineData("1|2.5", "NUMERIC")]
    [InlineData("1|2.0", "REAL")]
    [InlineData("12|99.90|7.50", "REAL")]
    [InlineData("1234.50|-99.90|0.00", "REAL")]
    [InlineData("1.10|1.20", "REAL")]
    [InlineData("9007199254740993|0.50", "NUMERIC")]
    [InlineData("1.9|1.10", "TEXT")]
    [InlineData("007.50|1.20", "TEXT")]
    [InlineData("99.90|n/a", "REAL")]
    [InlineData("99,90|7,50", "TEXT")]
    [InlineData("12E3|4", "TEXT")]
    [InlineData("007|1", "TEXT")]
    [InlineData("+49|1", "TEXT")]
    [InlineData("9007199254740993|0.5", "NUMERIC")]
    [InlineData("9223372036854775808|1", "TEXT")]
    [InlineData("0.12345678901234567|1", "TEXT")]
    [InlineData("-0.0|1.5", "REAL")]
    [InlineData("1e999|1", "TEXT")]
    [InlineData("|", "")]
    public void A_column_is_numeric_if_lossless_or_of_fixed_scale(string values, string expected)
    {
        var guess = new ColumnGuess();
        foreach (string value in values.Split('|'))
        {
            guess.Add(value.Length == 0 ? null : value, 2);
        }

        Assert.Equal(expected, guess.Type);
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("id,text\n1,\"big\" al\n", "line 2: unexpected text after the closing quote")]
    [InlineData("id,text\n1,a\n2,\"never closed\n3,b\n", "line 3: unterminated quoted cell")]
    [InlineData("id,text\n1\n", "line 2 has 1 cell")]
    [InlineData("Report\n\nid,text,more\n1,a,b\n2,c,d\n", "--skip-lines")]
    [InlineData("id,text\n1,a,\n2,b,\n", "add one to the end of the first row")]
    [InlineData("1,5;2,5\n3,1;4,2\n", "the separator is ambiguous, with 2 candidates")]
    [InlineData("Report,,\n,,\nid,text,more\n1,a,b\n", "names for only 1 of 3 columns")]
    [InlineData("", "the file is empty")]
    public void Ambiguous_or_malformed_CSV_is_rejected_with_details(string text, string expected)
    {
        FailureException refused = Assert.Throws<FailureException>(() => Read(text));

        Assert.Contains(expected, string.Join(' ', refused.Failure.Facts), StringComparison.Ordinal);
        Assert.Equal(Outcome.NotApplied, refused.Failure.Outcome);
    }

    [Fact]
    public void Quote_marks_can_be_text_and_lines_above_the_table_be_left_out()
    {
        RowFile file = Read(
            "Sizes\n\nid,size\n1,\"5\n2,7\" pipe\n",
            new ImportOptions { HasQuotes = false, SkippedLines = 2 }
        );

        Assert.Equal("1,\"5|2,7\" pipe", Rows(file));
    }

    [Theory]
    [InlineData(65001, "Łódź")]
    [InlineData(1200, "Łódź")]
    [InlineData(1201, "Łódź")]
    [InlineData(12001, "Łódź")]
    public void A_byte_order_mark_selects_the_encoding(int codePage, string value)
    {
        Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);
        RowFile file = Read($"id,name\r\n1,{value}\r\n", encoding: Encoding.GetEncoding(codePage));

        Assert.Equal($"1,{value}", Rows(file));
    }

    [Theory]
    [InlineData(1250, "Łódź")]
    [InlineData(1251, "Москва")]
    [InlineData(932, "東京")]
    [InlineData(1252, "Köln")]
    [InlineData(1257, "Klaipėda")]
    [InlineData(850, "Müller")]
    [InlineData(10000, "Zürich")]
    public void Letters_that_depend_on_the_code_page_are_refused_until_it_is_named(int codePage, string value)
    {
        Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);
        Encoding saved = Encoding.GetEncoding(codePage);
        FailureException refused = Assert.Throws<FailureException>(() =>
            Read($"id,name\n1,a\n2,{value}\n", encoding: saved)
        );

        Assert.Contains("line 3 is not valid UTF-8", string.Join(' ', refused.Failure.Facts), StringComparison.Ordinal);
        using TextSource named = TextSource.Open(_path, saved.WebName);
        Assert.Equal($"1,a|2,{value}", Rows(RowFile.Read(named, ImportFormat.Csv, new ImportOptions())));
    }

    [Theory]
    [InlineData(true, "--encoding", "graft import")]
    [InlineData(false, "save the file as UTF-8", "iconv")]
    public void The_encoding_flag_is_suggested_only_where_it_exists(bool takesEncoding, string advice, string command)
    {
        File.WriteAllBytes(_path, [.. "name\nMu"u8, 0xF1, .. "oz\n"u8]);
        Failure refused = Assert
            .Throws<FailureException>(() => TextSource.Open(_path, takesEncoding: takesEncoding))
            .Failure;

        Assert.Contains(advice, refused.Facts[0], StringComparison.Ordinal);
        Assert.StartsWith(command, refused.Hints[0], StringComparison.Ordinal);
    }

    [Fact]
    public void A_single_byte_of_another_encoding_in_a_file_of_UTF_8_is_found()
    {
        File.WriteAllBytes(_path, [.. "id,name\n1,Zoë\n2,No"u8, 0xEB, (byte)'\n']);
        FailureException refused = Assert.Throws<FailureException>(() => TextSource.Open(_path));

        Assert.Contains("line 3 is not valid UTF-8; ", refused.Failure.Facts[0], StringComparison.Ordinal);
    }

    [Fact]
    public void A_file_that_grows_is_read_up_to_where_it_ended()
    {
        File.WriteAllText(_path, "id,name\n1,a\n");
        using TextSource source = TextSource.Open(_path);
        var file = RowFile.Read(source, ImportFormat.Csv, new ImportOptions());
        File.AppendAllText(_path, "2,par");

        Assert.Equal("1,a", Rows(file));
    }

    [Fact]
    public void Piped_input_can_be_read_repeatedly()
    {
        using TextSource source = TextSource.Open(TextSource.Input, input: static () =>
            new MemoryStream("id,name\n1,a\n2,b\n"u8.ToArray())
        );

        Assert.Equal("1,a|2,b", Rows(RowFile.Read(source, ImportFormat.Csv, new ImportOptions())));
    }

    [Theory]
    [InlineData("{\"id\":12345678901234567890}", "12345678901234567890", "TEXT")]
    [InlineData("{\"id\":0.12345678901234567890}", "0.12345678901234567890", "TEXT")]
    [InlineData("{\"id\":1.10}", "1.1", "REAL")]
    [InlineData("{\"id\":\"007\"}", "007", "TEXT")]
    [InlineData("{\"id\":1}\n{\"id\":\"x\"}", "1|x", "")]
    [InlineData("[\n {\"id\": 1},\n {\"id\": [2]}\n]", "1|[2]", "")]
    public void JSON_keeps_each_value_and_its_type(string text, string rows, string type)
    {
        RowFile file = Read(text, format: ImportFormat.JsonLines);

        Assert.Equal(rows, Rows(file));
        Assert.Equal(type, file.Guesses[0].Type);
    }

    [Fact]
    public void Keys_that_differ_only_in_case_are_rejected()
    {
        FailureException refused = Assert.Throws<FailureException>(() =>
            Read("{\"id\":1}\n{\"Id\":2,\"id\":3}", format: ImportFormat.JsonLines)
        );

        Assert.Contains("line 2 has the duplicate key 'id'", refused.Failure.Facts[0], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("12345678901234567890", "INTEGER", true)]
    [InlineData("12345678901234567890", "TEXT", false)]
    [InlineData("9007199254740993", "REAL", true)]
    [InlineData("9007199254740993", "BIGINT", false)]
    [InlineData("1.50", "REAL", false)]
    public void A_number_that_a_table_would_round_is_refused_with_its_line(string value, string type, bool expected)
    {
        RowFile file = Read($"id\n1\n{value}\n");
        var import = () => ImportTarget.Of(file, "t", [new TableColumn("id", type)], []);

        if (expected)
        {
            Assert.Contains(
                $"line 3: {value} would be rounded in column id",
                Assert.Throws<FailureException>(import).Failure.Message,
                StringComparison.Ordinal
            );
        }
        else
        {
            Assert.Equal("id", import().Columns[0].Name);
        }
    }

    /// <summary>Locales with a decimal comma separate cells with semicolons.</summary>
    [Theory]
    [InlineData("id;price\n1;1234,50\n2;12\n3;7,90\n", "REAL", "1234.50|12|7.90")]
    [InlineData("id;price\n1;1,5\n2;2,25\n", "REAL", "1.5|2.25")]
    [InlineData("id;price\n1;1.234,50\n2;7,90\n", "REAL", "1234.50|7.90")]
    [InlineData("id;price\n1;1,9\n2;1,10\n", "TEXT", "1,9|1,10")]
    [InlineData("id,price\n1,\"1,50\"\n2,\"7,90\"\n", "TEXT", "1,50|7,90")]
    [InlineData("id;price\n1;1.5\n2;2.25\n", "REAL", "1.5|2.25")]
    public void Decimal_commas_are_parsed_in_semicolon_separated_files(string text, string type, string values)
    {
        RowFile file = Read(text);

        var target = ImportTarget.Of(file, "t", [], []);

        Assert.Equal(type, target.Columns[1].Type);
        Assert.Equal(values, Converted(file, target, column: 1));
        TableColumn[] texts = [new TableColumn("id", "INT"), new TableColumn("price", "TEXT")];
        Assert.Equal(
            string.Join('|', file.ReadRows().Select(static row => row.Values[1].Text)),
            Converted(file, ImportTarget.Of(file, "t", texts, []), column: 1)
        );
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(
        "id,a\n1,99.90\n2,1234.50\n",
        "",
        "a is REAL, so 99.90 is stored as a number; use --type a=TEXT to keep the values as written"
    )]
    [InlineData(
        "id,a\n1,1.10\n2,1.20\n",
        "",
        "a is REAL, so 1.10 is stored as a number. 1.10 and 1.20 could be "
            + "versions: use --type a=TEXT to keep the values as written"
    )]
    [InlineData(
        "id;a\n1;99,5\n",
        "",
        "a is REAL, so 99,5 is stored as a number; use --type a=TEXT to keep the values as written"
    )]
    [InlineData(
        "id,a\n1,1.9\n2,1.10\n",
        "",
        "a is TEXT, because 1.10 would change if stored as a number; use --type a=NUMERIC to store numbers"
    )]
    [InlineData("id,a\n1,1.10\n", "REAL", "a is REAL, so 1.10 is stored as a number")]
    [InlineData("id,a\n1,1.10\n", "TEXT", null)]
    [InlineData("id,a\n1,2026-12-01\n", "", null)]
    public void The_type_chosen_for_numbers_is_explained(string text, string type, string? note)
    {
        Dictionary<string, string> types = type.Length > 0 ? new() { ["a"] = type } : [];

        Assert.Equal(note, ImportTarget.Of(Read(text), "t", [], types).Notes.SingleOrDefault());
    }

    /// <summary>An export of a table includes its generated columns.</summary>
    [Theory]
    [InlineData("price,total,n\n3,12,4\n", "\"price\",\"n\"", "0,2")]
    [InlineData("3,4,12\n", "\"price\",\"n\"", "0,1")]
    [InlineData("3,4\n", "\"price\",\"n\"", "0,1")]
    public void A_generated_column_is_left_out(string text, string names, string stored)
    {
        TableColumn[] there =
        [
            new TableColumn("price", "INT"),
            new TableColumn("n", "INT"),
            new TableColumn("total", "INT") { IsGenerated = true },
        ];

        var target = ImportTarget.Of(Read(text, new ImportOptions { ExistingColumns = there }), "t", there, []);

        Assert.Equal(
            $"INSERT INTO \"t\"({names}) VALUES(?,?)",
            new RowInsert(target).StepOf(new ImportRow(1, [])).Statement.Sql
        );
        Assert.Equal(stored, string.Join(',', target.Stored));
        Assert.Equal(
            text == "3,4\n" ? [] : ["total is a generated column of t, so the values in the file are ignored"],
            target.Notes
        );
    }

    [Fact]
    public void A_gzipped_file_is_decompressed()
    {
        using (var packed = new GZipStream(File.Create(_path), CompressionLevel.Fastest))
        {
            packed.Write("id,name\n1,a\n"u8);
        }

        using var source = TextSource.Open(_path);

        Assert.Equal("1,a", Rows(RowFile.Read(source, ImportFormat.Csv, new ImportOptions())));
    }

    [Theory]
    [InlineData("504B0304", "a ZIP archive")]
    [InlineData("53514C69746520666F726D6174203300", "a SQLite database, not text")]
    [InlineData("89504E470D0A1A0A", "a PNG image")]
    public void A_binary_file_is_rejected_with_its_detected_type(string head, string what)
    {
        File.WriteAllBytes(_path, [.. Convert.FromHexString(head), .. new byte[200]]);

        Assert.StartsWith(
            $"'{_path}' is {what}",
            Assert.Throws<FailureException>(() => TextSource.Open(_path)).Failure.Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void An_encrypted_database_is_distinguished_from_text()
    {
        byte[] noise = new byte[4096];
        new Random(7).NextBytes(noise);
        File.WriteAllBytes(_path, noise);

        Assert.Contains(
            "If it is an encrypted database",
            Assert.Throws<FailureException>(() => TextSource.Open(_path)).Failure.Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void UTF_16_lines_appended_to_UTF_8_are_refused()
    {
        File.WriteAllBytes(_path, [.. "id,name\r\n1,a\r\n"u8, .. Encoding.Unicode.GetBytes("2,bolt\r\n3,nut\r\n")]);

        Assert.StartsWith(
            "line 3 contains a NUL character",
            Assert.Throws<FailureException>(() => TextSource.Open(_path)).Failure.Facts[0],
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("SELECT 1;\nSELECT '\0';", "line 2 contains a NUL")]
    [InlineData("SELECT 1;\n\0\0", "line 2 contains a NUL")]
    [InlineData("-- tables\rCREATE TABLE t(a);\r", "the comment '-- tables' ends with a carriage return")]
    public void A_script_of_which_SQLite_would_ignore_a_part_is_refused(string sql, string why)
    {
        File.WriteAllText(_path, sql);
        using TextSource source = TextSource.Open(_path, "utf-8");

        Assert.StartsWith(
            why,
            Assert.Throws<FailureException>(() => SqlPlan.Read(source)).Failure.Facts[0],
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("t.csv", "t.csv")]
    [InlineData("my list.csv", "'my list.csv'")]
    [InlineData("it's", "'it'\\''s'")]
    public void Names_in_commands_to_paste_are_quoted(string name, string expected) =>
        Assert.Equal(expected, ShellWord.Of(name));

    private static string Converted(RowFile file, ImportTarget target, int column) =>
        string.Join('|', file.ReadRows().Select(row => target.Convert(column, row.Values[column]).Text));

    private static string Rows(RowFile file) =>
        string.Join('|', file.ReadRows().Select(static row => string.Join(',', row.Values.Select(Text))));

    private static string Text(SqlValue value) => value.Kind == SqlValueKind.Text ? value.Text : value.ToString();

    private RowFile Read(
        string text,
        ImportOptions? options = null,
        ImportFormat format = ImportFormat.Csv,
        Encoding? encoding = null
    )
    {
        File.WriteAllText(_path, text, encoding ?? new UTF8Encoding(encoderShouldEmitUTF8Identifier: false));
        var source = TextSource.Open(_path);
        _sources.Add(source);
        return RowFile.Read(source, format, options ?? new ImportOptions());
    }
}
