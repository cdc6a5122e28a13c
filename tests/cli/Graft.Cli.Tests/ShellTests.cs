using Graft.Sqlite;

namespace Graft.Cli.Tests;

public sealed class ShellTests
{
    [Theory]
    [InlineData("SELECT 1; SELECT 2;", "SELECT 1;")]
    [InlineData("SELECT ';', \"a;b\", `;`, [;], 'it''s;'; x", "SELECT ';', \"a;b\", `;`, [;], 'it''s;';")]
    [InlineData("-- a;\nSELECT /* b; */ 1; x", "-- a;\nSELECT /* b; */ 1;")]
    [InlineData(
        "CREATE TRIGGER t AFTER INSERT ON a BEGIN DELETE FROM b; DELETE FROM c; END; x",
        "CREATE TRIGGER t AFTER INSERT ON a BEGIN DELETE FROM b; DELETE FROM c; END;"
    )]
    [InlineData(
        "create temp trigger t begin select case when 1 then 2 end; end; x",
        "create temp trigger t begin select case when 1 then 2 end; end;"
    )]
    [InlineData("EXPLAIN CREATE TRIGGER t BEGIN SELECT 1; END; x", "EXPLAIN CREATE TRIGGER t BEGIN SELECT 1; END;")]
    [InlineData("CREATE TABLE trigger(x); x", "CREATE TABLE trigger(x);")]
    public void A_statement_ends_where_SQLite_ends_it(string text, string expected)
    {
        List<string> statements = SqlScript.TakeComplete(text, out string rest);
        Assert.Equal(expected, statements[0]);
        Assert.Equal(text, string.Concat(statements) + rest);
    }

    /// <summary>A statement that scans a whole table may take longer than other writes.</summary>
    [Theory]
    [InlineData("CREATE UNIQUE INDEX i ON t(a)", true)]
    [InlineData("INSERT INTO t VALUES (1); -- more\nanalyze", true)]
    [InlineData("INSERT INTO t VALUES ('CREATE INDEX'); UPDATE t SET a=1", false)]
    public void A_statement_that_builds_an_index_is_waited_for(string sql, bool isLong) =>
        Assert.Equal(isLong, LongRequests.ScansWholeTable(sql));

    [Theory]
    [InlineData("PRAGMA foreign_keys=OFF;", false)]
    [InlineData("pragma main.foreign_keys = 0", false)]
    [InlineData("-- for now\nPRAGMA foreign_keys(no)", false)]
    [InlineData("PRAGMA foreign_keys=ON", true)]
    [InlineData("PRAGMA foreign_keys", null)]
    [InlineData("PRAGMA foreign_key_check", null)]
    [InlineData("SELECT 'PRAGMA foreign_keys=OFF'", null)]
    public void Foreign_key_pragmas_are_detected(string sql, bool? expected) =>
        Assert.Equal(expected, StatementInfo.Of(sql).ForeignKeys);

    [Theory]
    [InlineData("SELECT 1")]
    [InlineData("SELECT 'a;")]
    [InlineData("SELECT 1 -- ;")]
    [InlineData("SELECT 1 /* ;")]
    [InlineData("CREATE TRIGGER t BEGIN SELECT 1;")]
    [InlineData("CREATE TRIGGER t BEGIN SELECT 1; END")]
    [InlineData("")]
    public void An_incomplete_statement_waits_for_more_input(string text)
    {
        Assert.Empty(SqlScript.TakeComplete(text, out string rest));
        Assert.Equal(text, rest);
    }

    /// <summary>Lines inside an open block comment must not be treated as SQL.</summary>
    [Theory]
    [InlineData("/* a", true)]
    [InlineData("SELECT 1; /* a;\n", true)]
    [InlineData("SELECT 1; /* a; */", false)]
    [InlineData("SELECT '/*'", false)]
    [InlineData("-- /*\n", false)]
    public void A_comment_may_have_several_lines(string text, bool isOpen)
    {
        var pending = new PendingSql();
        pending.Add(text);

        Assert.Equal(isOpen, pending.Add("SELECT 2;").Count == 0);
    }

    [Theory]
    [InlineData(" -- x\n /* y */ ; select 1", "SELECT")]
    [InlineData("with a as (select 1) delete from b", "WITH")]
    [InlineData(" ; -- nothing", "")]
    public void The_first_word_skips_comments_and_whitespace(string text, string expected)
    {
        Assert.Equal(expected, SqlScript.FirstWord(text));
        Assert.Equal(expected.Length == 0, SqlScript.IsEmpty(text));
    }

    /// <summary>A read must never be sent as a write, whatever its outcome.</summary>
    [Theory]
    [InlineData("WITH a AS (SELECT 1) SELECT * FROM a", false)]
    [InlineData(
        "with recursive a(i) as (values (1)), \"insert into\"(b) as not materialized (select 2) values (3)",
        false
    )]
    [InlineData("WITH replace AS (SELECT 1) /* DELETE */ SELECT * FROM replace", false)]
    [InlineData("WITH a AS (SELECT 1) INSERT INTO t SELECT * FROM a", true)]
    [InlineData("with a as (select 1) replace into t select * from a", true)]
    [InlineData("WITH a(x) AS (SELECT 1) UPDATE t SET x = (SELECT x FROM a)", true)]
    [InlineData("WITH a AS (SELECT 1) DELETE FROM t WHERE x IN a", true)]
    public void Writes_after_a_WITH_clause_are_detected(string sql, bool expected) =>
        Assert.Equal(expected, StatementInfo.Of(sql).Writes);

    [Theory]
    [InlineData("DELETE FROM users;", true)]
    [InlineData("update users set name = 'where'", true)]
    [InlineData("DELETE FROM users -- where", true)]
    [InlineData("DELETE FROM users WHERE id = 1", false)]
    [InlineData("UPDATE users SET x = 1 where id = 1", false)]
    [InlineData("SELECT 1", false)]
    [InlineData("UPDATE users SET x = (SELECT max(x) FROM t WHERE y LIMIT 1)", true)]
    [InlineData("WITH a AS (SELECT 1 WHERE 1) DELETE FROM users", true)]
    [InlineData("WITH a AS (SELECT 1) DELETE FROM users WHERE id IN a", false)]
    [InlineData("WITH a AS (SELECT 1) INSERT INTO t VALUES (1) ON CONFLICT DO UPDATE SET x = 1", false)]
    [InlineData("DROP TABLE users", false)]
    public void Updates_and_deletes_without_WHERE_are_detected(string sql, bool expected)
    {
        Assert.Equal(expected, SqlScript.ChangesEverything(sql));
    }

    [Fact]
    public void Open_sends_credentials_from_the_environment_only_to_the_same_cluster()
    {
        var graft = new TestTerminal { Variables = { ["GRAFT_USER"] = "ada", ["GRAFT_PASSWORD"] = "a long password" } };
        Invocation run = GraftProgram.Read(["sql", "-c", "127.0.0.1:1"], graft.Terminal);

        Invocation other = run.ForTarget("127.0.0.1:3", isSameCluster: false);

        Assert.NotNull(run.ForTarget("127.0.0.1:2", isSameCluster: true).Authorization);
        Assert.Null(other.Authorization);
        Assert.Null(other.ForTarget("127.0.0.1:4", isSameCluster: true).Authorization);
    }

    [Fact]
    public void Import_leaves_out_lines_by_the_flag_that_sqlite3_has() =>
        Assert.Equal(
            ["import", "--csv", "--skip-lines", "1", "k.csv", "k"],
            DotCommands.ToGraft([".import", "--csv", "--skip", "1", "k.csv", "k"])
        );

    [Theory]
    [InlineData(
        "box",
        "+-----+------+\n| id  | name |\n+-----+------+\n|   1 | a|b  |\n|  20 | NULL |\n+-----+------+\n"
    )]
    [InlineData("table", "ID  NAME\n 1  a|b\n20  NULL\n")]
    [InlineData("csv", "id,name\r\n1,a|b\r\n20,\r\n")]
    [InlineData("json", "[{\"id\":1,\"name\":\"a|b\"},{\"id\":20,\"name\":null}]\n")]
    [InlineData("jsonl", "{\"id\":1,\"name\":\"a|b\"}\n{\"id\":20,\"name\":null}\n")]
    [InlineData("line", "  id = 1\nname = a|b\n\n  id = 20\nname = NULL\n")]
    [InlineData("markdown", "| id  | name |\n| --: | ---- |\n|   1 | a\\|b |\n|  20 | NULL |\n")]
    [InlineData("insert", "INSERT INTO \"users\" VALUES(1,'a|b');\nINSERT INTO \"users\" VALUES(20,NULL);\n")]
    public void Each_mode_prints_the_same_rows(string mode, string expected)
    {
        var rows = new SqlRows(
            0,
            [new SqlColumn("id", "INTEGER", "users"), new SqlColumn("name", "TEXT", "users")],
            new[] { SqlValue.FromInteger(1), SqlValue.FromText("a|b"), SqlValue.FromInteger(20), SqlValue.Null },
            0,
            0
        );
        var settings = new ShellSettings();
        DotCommands.Set(settings, [".mode", mode]);

        Assert.Equal(expected, ShellText.Of(rows, settings));
    }

    [Theory]
    [InlineData(".timeout 30000|.stats off|.explain auto|.head 0|.mode list", "1|a;b\n")]
    [InlineData(".header yes|.mode tabs", "id\tname\n1\ta;b\n")]
    [InlineData(".headers OFF|.mode csv|.sep ;", "1;\"a;b\"\r\n")]
    [InlineData(".separator ;|.mode csv|.eqp off", "id,name\r\n1,a;b\r\n")]
    [InlineData(".mode column|.width -5 10", "ID  NAME\n 1  a;b\n")]
    public void The_preamble_of_a_script_for_sqlite3_is_accepted(string script, string expected)
    {
        var rows = new SqlRows(
            0,
            [new SqlColumn("id", "", ""), new SqlColumn("name", "", "")],
            new[] { SqlValue.FromInteger(1), SqlValue.FromText("a;b") },
            0,
            0
        );
        var settings = new ShellSettings();

        foreach (string line in script.Split('|'))
        {
            string[] words = SqliteCommands.Translate(ShellSession.WordsOf(line), settings);
            Assert.Equal("", words.Length == 0 ? "" : DotCommands.Set(settings, words));
        }

        Assert.Equal(expected, ShellText.Of(rows, settings));
    }

    [Fact]
    public void Dot_commands_set_show_and_suggest()
    {
        var settings = new ShellSettings();
        Assert.Equal("", DotCommands.Set(settings, [".headers", "off"]));
        Assert.Equal("", DotCommands.Set(settings, [".timer", "on"]));
        Assert.Equal("", DotCommands.Set(settings, [".bail", "off"]));
        Assert.Equal("", DotCommands.Set(settings, [".nullvalue", "-"]));
        Assert.Equal("", DotCommands.Set(settings, [".consistency", "stale"]));
        Assert.Equal(
            "mode box, nullvalue '-', consistency stale\nheaders off, timer on, changes off, plan off, echo "
                + "off, bail off\n",
            DotCommands.Set(settings, [".show"])
        );
        Assert.StartsWith(
            "box; valid values: box table",
            DotCommands.Set(settings, [".mode"]),
            StringComparison.Ordinal
        );
        Assert.Equal(
            ["did you mean: .tables"],
            Assert.Throws<FailureException>(() => DotCommands.Set(settings, [".tabels"])).Failure.Facts
        );
        Assert.Throws<FailureException>(() => DotCommands.Set(settings, [".headers", "maybe"]));
        Assert.Throws<FailureException>(() => DotCommands.Set(settings, [".mode", "html"]));
        Assert.Equal("off; valid values: on off\n", DotCommands.Set(settings, [".headers"]));
        Assert.Equal("", DotCommands.Set(settings, [".params", ":id=7"]));
        Assert.Equal(":id = 7\n", DotCommands.Set(settings, [".params"]));
        Assert.Throws<FailureException>(() => DotCommands.Set(settings, [".width", "wide"]));
        Assert.All(DotCommands.Names, name => Assert.Contains(name, DotCommands.Help, StringComparison.Ordinal));
    }

    [Fact]
    public void A_box_uses_the_configured_column_widths()
    {
        var rows = new SqlRows(
            0,
            [new SqlColumn("id", "", ""), new SqlColumn("name", "", "")],
            new[] { SqlValue.FromInteger(1), SqlValue.FromText("lovelace") },
            0,
            0
        );

        Assert.Equal(
            "+-----+------+\n| id  | name |\n+-----+------+\n|   1 | love |\n+-----+------+\n",
            ShellText.Of(rows, new ShellSettings { Widths = [0, 4, 9] })
        );
    }

    [Theory]
    [InlineData(".backup 'a b.db' --force", ".backup", "a b.db", "--force")]
    [InlineData(".nullvalue \"\"", ".nullvalue", "")]
    [InlineData(".read it's.sql", ".read", "it's.sql")]
    public void The_words_of_a_command_are_divided_outside_of_quotes(string line, params string[] expected)
    {
        Assert.Equal(expected, ShellSession.WordsOf(line));
    }

    [Theory]
    [InlineData(24, 80, false)]
    [InlineData(3, 80, true)]
    [InlineData(24, 4, true)]
    public void Output_larger_than_the_screen_is_paged(int height, int width, bool expected)
    {
        Assert.Equal(expected, ShellOutput.IsLarger("12345\n2\n3\n", (width, height)));
    }

    [Fact]
    public void A_search_finds_the_newest_statement_and_older_ones_by_the_same_key()
    {
        EditLine line = Type("begun");
        var search = new HistorySearch(["SELECT 1;", "select two;", "DELETE;"]);
        ConsoleKeyInfo again = new('\u0012', ConsoleKey.R, shift: false, alt: false, control: true);

        Assert.Null(search.Found);
        Assert.All("sel", letter =>
            Assert.True(search.Apply(new ConsoleKeyInfo(letter, ConsoleKey.None, false, false, false), line))
        );
        Assert.Equal("select two;", search.Found);
        Assert.True(search.Apply(again, line));
        Assert.True(search.Apply(again, line));
        Assert.Equal("SELECT 1;", search.Found);

        // Escape keeps the line being typed. Enter replaces it with the match, for review.
        Assert.False(search.Apply(new ConsoleKeyInfo('\e', ConsoleKey.Escape, false, false, false), line));
        Assert.Equal("begun", line.Text);
        Assert.False(search.Apply(new ConsoleKeyInfo('\r', ConsoleKey.Enter, false, false, false), line));
        Assert.Equal("SELECT 1;", line.Text);
    }

    [Fact]
    public void A_pattern_can_not_leave_its_quotes()
    {
        Assert.Contains("LIKE '''; DROP TABLE x'", DotCommands.Tables("'; DROP TABLE x"), StringComparison.Ordinal);
    }

    [Fact]
    public void Keys_edit_the_line()
    {
        EditLine line = Type(
            "SELECT name FROM users",
            "Ctrl+A",
            "Delete",
            "s",
            "End",
            "Backspace",
            "Ctrl+W",
            "t",
            "Left",
            "Left",
            "x"
        );

        Assert.Equal("sELECT name FROMx t", line.Text);
        Assert.Equal(17, line.Cursor);
        Assert.Equal("b", Type("a b", "Ctrl+B", "Ctrl+U").Text);
        Assert.Equal("a", Type("a b", "Home", "Right", "Ctrl+K").Text);
        Assert.Equal("ax b", Type("a b", "Alt+B", "Ctrl+LeftArrow", "Alt+F", "x").Text);
    }

    [Fact]
    public void A_pair_of_surrogates_is_one_letter()
    {
        var line = new EditLine();
        line.Set("a𝄞b");
        line.Left();
        line.Left();
        Assert.Equal(1, line.Cursor);
        line.Right();
        Assert.Equal(3, line.Cursor);
        line.Backspace();
        Assert.Equal("ab", line.Text);
    }

    [Fact]
    public void History_navigation_preserves_the_current_draft()
    {
        var history = new ShellHistory();
        history.Add("one");
        history.Add("two");
        history.Add("two");
        history.Add("");
        var line = new EditLine();
        line.Set("draft");
        Press(line, history, "UpArrow", "UpArrow", "UpArrow");
        Assert.Equal("one", line.Text);
        Press(line, history, "DownArrow", "DownArrow", "DownArrow");

        Assert.Equal("draft", line.Text);
        Assert.Equal(["one", "two"], history.Entries);
    }

    [Fact]
    public void Words_are_completed_from_keywords_names_and_dot_commands()
    {
        var names = new ShellNames(
            new Dictionary<string, string[]> { ["users"] = ["id", "name"], ["orders"] = ["id", "user_id", "total"] }
        );
        string[] For(string typed) => ShellCompletion.For(typed, typed[(typed.LastIndexOf(' ') + 1)..], names);

        Assert.Equal(["select", "set"], For("se"));
        Assert.Equal(["SELECT"], For("SEL"));
        Assert.Equal(["user_id", "users", "using"], For("select us"));

        // Offers the columns of the tables that the statement names, or all columns if it names none yet.
        Assert.Equal(["users", "using"], For("select * from users join us"));
        Assert.Equal(["user_id", "users", "using"], For("select * from orders where us"));
        Assert.Equal(["orders.total"], For("select orders.to"));
        Assert.Equal(["o.total"], For("select * from orders o where o.t"));
        Assert.Equal([".tables", ".tail"], For(".ta"));
        Assert.Equal(["markdown"], For(".mode m"));
        Assert.Equal(["users"], For(".schema us"));
        Assert.Empty(For("select "));
        Assert.Equal("user", ShellCompletion.Common(["user_id", "users"]));
        var line = new EditLine();
        line.Set("SELECT us");
        line.ReplaceWord("users ");
        Assert.Equal("SELECT users ", line.Text);
    }

    [Fact]
    public void A_bracketed_paste_is_read_as_text()
    {
        var keys = new Queue<char>("\e[200~SELECT 1,\r\t2;\e[201~x\e[Ay");
        var reader = new ShellKeyReader(() => KeyOf(keys.Dequeue()), () => keys.Count > 0);

        Assert.Equal("SELECT 1,\n\t2;", reader.Next().Pasted);
        Assert.Equal(('x', null), (reader.Next().Key.KeyChar, null as string));

        // Any other escape sequence is passed through as individual keys.
        Assert.Equal("\e[Ay", string.Concat(Enumerable.Range(0, 4).Select(_ => reader.Next().Key.KeyChar)));

        static ConsoleKeyInfo KeyOf(char letter) =>
            new(letter, letter == '\e' ? ConsoleKey.Escape : ConsoleKey.None, false, false, false);
    }

    [Theory]
    [InlineData("SELECT 1;")]
    [InlineData("SELECT 'a\\nb', -- why\n 2;")]
    [InlineData("\\\\n")]
    public void A_statement_of_several_lines_is_one_line_of_the_history(string statement)
    {
        string line = HistoryFile.Encode(statement);

        Assert.DoesNotContain('\n', line);
        Assert.Equal(statement, HistoryFile.Decode(line));
    }

    [Fact]
    public void The_history_file_is_owner_only_and_can_be_disabled()
    {
        string home = Directory.CreateTempSubdirectory("graft-history-").FullName;
        try
        {
            var graft = new TestTerminal { Variables = { ["HOME"] = home } };
            HistoryFile.Of(graft.Terminal).Add("SELECT 1,\n2;");
            HistoryFile.Of(graft.Terminal).Add("SELECT 3;");

            Assert.Equal(["SELECT 1,\n2;", "SELECT 3;"], HistoryFile.Of(graft.Terminal).Read());
            string path = Path.Join(home, ".local", "state", "graft", "history");
            Assert.True(
                OperatingSystem.IsWindows()
                    || File.GetUnixFileMode(path) == (UnixFileMode.UserRead | UnixFileMode.UserWrite)
            );
            graft.Variables["GRAFT_HISTORY"] = "off";
            Assert.Empty(HistoryFile.Of(graft.Terminal).Read());
        }
        finally
        {
            Directory.Delete(home, recursive: true);
        }
    }

    [Fact]
    public void A_line_is_shown_around_the_cursor()
    {
        Assert.Equal("\r\e[K> a\u21b5b", LineView.Draw("> ", "a\nb", 3, 80));
        Assert.Equal("\r\e[K> abc\e[1D", LineView.Draw("> ", "abc", 2, 80));
        Assert.Equal("\r\e[K> abc", LineView.Draw("> ", "abc", 3, 80));
        string shown = LineView.Draw("> ", new string('x', 500), 500, 20);
        Assert.InRange(shown.Length, 10, 25);
    }

    [Fact]
    [Trait("Tier", "All")]
    public void Only_the_visible_part_of_a_long_paste_is_rendered()
    {
        string pasted = string.Concat(Enumerable.Repeat("INSERT INTO city VALUES ('Zürich');\n", 100_000));
        string shown = LineView.Draw("> ", pasted, pasted.Length, 80);
        Assert.EndsWith("'Zürich');\u21b5", shown, StringComparison.Ordinal);
        Assert.InRange(shown.Length, 70, 85);
    }

    [Fact]
    public async Task An_unknown_mode_is_rejected()
    {
        Assert.Contains(
            "unknown mode 'wide'",
            (await new TestTerminal().ExpectAsync(2, "sql", "--mode", "wide", "SELECT 1")).Error,
            StringComparison.Ordinal
        );
    }

    private static EditLine Type(string text, params string[] keys)
    {
        var line = new EditLine();
        line.Set(text);
        Press(line, new ShellHistory(), keys);
        return line;
    }

    private static void Press(EditLine line, ShellHistory history, params string[] keys)
    {
        foreach (string name in keys)
        {
            string[] parts = name.Split('+');
            bool isLetter = name.Length == 1;
            ConsoleKey key = parts[^1] switch
            {
                "Left" => ConsoleKey.LeftArrow,
                "Right" => ConsoleKey.RightArrow,
                string other => Enum.Parse<ConsoleKey>(isLetter ? other.ToUpperInvariant() : other),
            };
            ShellKeys.Apply(
                new ConsoleKeyInfo(
                    isLetter ? name[0] : '\0',
                    key,
                    shift: false,
                    alt: parts[0] == "Alt",
                    control: parts[0] == "Ctrl"
                ),
                line,
                history
            );
        }
    }
}
