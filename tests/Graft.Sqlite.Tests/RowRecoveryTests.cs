using System.Text;

namespace Graft.Sqlite.Tests;

/// <summary>Tests undoing a write's row changes in a database that has been modified since.</summary>
public sealed class RowRecoveryTests
{
    private const string Orders =
        "CREATE TABLE orders(id INTEGER PRIMARY KEY, buyer TEXT UNIQUE COLLATE NOCASE, total REAL);"
        + "INSERT INTO orders VALUES (1, 'ada', 1.5), (2, 'bob', NULL), (3, 'cy', 3);";

    [Fact]
    public void Deleted_rows_are_restored_alongside_later_rows()
    {
        Recovery undone = Recovery.Of(Orders, "DELETE FROM orders;", "INSERT INTO orders VALUES (9, 'dan', 4);");

        Assert.Equal("1|ada|1.5 2|bob| 3|cy|3.0 9|dan|4.0", undone.Read("orders"));
        Assert.Equal((3, 0, 0), undone.Counts("orders"));
    }

    [Fact]
    public void Updated_rows_are_reverted_unless_they_were_updated_again()
    {
        Recovery undone = Recovery.Of(
            Orders,
            "UPDATE orders SET buyer = upper(buyer), total = 0;",
            "UPDATE orders SET total = 7 WHERE id = 2;"
        );

        Assert.Equal("1|ada|1.5 2|BOB|7.0 3|cy|3.0", undone.Read("orders"));
        Assert.Equal((0, 2, 1), undone.Counts("orders"));
        Assert.Equal("id=2: it was written again later", Assert.Single(undone.Table("orders").Reasons));
    }

    [Fact]
    public void A_row_is_left_alone_if_a_later_one_has_its_key_or_another_unique_value()
    {
        Recovery undone = Recovery.Of(
            Orders,
            "DELETE FROM orders;",
            "INSERT INTO orders VALUES (1, 'eve', 5), (8, 'CY', 6);"
        );

        Assert.Equal("1|eve|5.0 2|bob| 8|CY|6.0", undone.Read("orders"));
        Assert.Equal((1, 0, 2), undone.Counts("orders"));
        Assert.Contains(
            "UNIQUE constraint failed: orders.buyer",
            undone.Table("orders").Reasons[1],
            StringComparison.Ordinal
        );
    }

    private const string Shop =
        "CREATE TABLE orders(id INTEGER PRIMARY KEY, buyer TEXT, above REFERENCES orders(id) ON DELETE CASCADE);"
        + "CREATE TABLE lines(id INTEGER PRIMARY KEY, o REFERENCES orders ON DELETE CASCADE, what);"
        + "CREATE TABLE notes(id INTEGER PRIMARY KEY, o REFERENCES orders ON DELETE SET NULL);"
        + "INSERT INTO orders VALUES (1, 'ada', 2), (2, 'bob', NULL), (3, 'cy', NULL);"
        + "INSERT INTO lines VALUES (1, 1, 'a'), (2, 2, 'b'), (3, 3, 'c'); INSERT INTO notes VALUES (1, 2), (2, 3);";

    /// <summary>SQLite restarts rowids at 1 once a table is empty.</summary>
    [Fact]
    public void Rows_that_reference_a_row_whose_key_is_taken_are_skipped_too()
    {
        Recovery undone = Recovery.Of(
            Shop,
            "DELETE FROM orders;",
            "INSERT INTO orders(buyer) VALUES ('eve'), ('dan');"
        );

        Assert.Equal("1|eve| 2|dan| 3|cy|", undone.Read("orders"));
        Assert.Equal("3|3|c", undone.Read("lines"));
        Assert.Equal("1| 2|3", undone.Read("notes"));
        Assert.Contains("id=2: a later row has its key", undone.Table("orders").Reasons);
        Assert.Contains("id=2: it refers to a row that doesn't come back", undone.Table("lines").Reasons);
    }

    [Fact]
    public void Rows_can_be_restored_under_new_ids_along_with_their_references()
    {
        Recovery undone = Recovery.Of(
            Shop,
            "DELETE FROM orders;",
            "INSERT INTO orders(buyer) VALUES ('eve'), ('dan');",
            renumbers: true
        );

        Assert.Equal("1|eve| 2|dan| 3|cy| 200|ada|201 201|bob|", undone.Read("orders"));
        Assert.Equal("1|200|a 2|201|b 3|3|c", undone.Read("lines"));
        Assert.Equal("1|201 2|3", undone.Read("notes"));
    }

    [Fact]
    public void Rows_already_restored_under_new_ids_are_not_duplicated()
    {
        Recovery undone = Recovery.Of(
            Shop,
            "DELETE FROM orders;",
            "INSERT INTO orders VALUES (1, 'eve', NULL), (201, 'bob', NULL), (200, 'ada', 201), (2, 'dan', NULL),"
                + "(3, 'cy', NULL); INSERT INTO lines VALUES (1, 200, 'a'), (2, 201, 'b'), (3, 3, 'c');",
            renumbers: true
        );

        Assert.Equal("1|eve| 2|dan| 3|cy| 200|ada|201 201|bob|", undone.Read("orders"));
        Assert.Equal("1|200|a 2|201|b 3|3|c", undone.Read("lines"));
    }

    /// <summary>
    /// A row whose ID is lower than other rows' was given that ID explicitly, so it has already been restored.
    /// </summary>
    [Fact]
    public void A_row_that_was_restored_and_then_changed_is_not_duplicated()
    {
        Recovery undone = Recovery.Of(
            Orders,
            "DELETE FROM orders WHERE id = 2;",
            "INSERT INTO orders VALUES (2, 'bob', 8);",
            renumbers: true
        );

        Assert.Equal("1|ada|1.5 2|bob|8.0 3|cy|3.0", undone.Read("orders"));
    }

    [Fact]
    public void Rows_without_a_key_are_restored_alongside_later_rows()
    {
        Recovery undone = Recovery.Of(
            "CREATE TABLE log(text); INSERT INTO log VALUES ('a'), ('b'), ('b');",
            "DELETE FROM log;",
            "INSERT INTO log VALUES ('c'), ('d');",
            renumbers: true
        );

        Assert.Equal("a b b c d", undone.Read("log"));
    }

    [Fact]
    public void On_conflict_replace_does_not_overwrite_a_later_row()
    {
        Recovery undone = Recovery.Of(
            "CREATE TABLE t(id INTEGER PRIMARY KEY ON CONFLICT REPLACE, a); INSERT INTO t VALUES (1, 'old');",
            "DELETE FROM t;",
            "INSERT INTO t VALUES (1, 'new');"
        );

        Assert.Equal("1|new", undone.Read("t"));
    }

    [Fact]
    public void Rows_that_refer_to_each_other_come_back_in_an_order_that_keys_allow()
    {
        Recovery undone = Recovery.Of(
            "CREATE TABLE lines(id INTEGER PRIMARY KEY, parent REFERENCES heads ON DELETE CASCADE);"
                + "CREATE TABLE heads(id INTEGER PRIMARY KEY, above REFERENCES heads ON DELETE CASCADE);"
                + "INSERT INTO heads VALUES (3, NULL), (2, 3), (1, 2), (7, NULL); INSERT INTO lines VALUES (1, 1), (2, 7);",
            "DELETE FROM heads WHERE id IN (3, 7);",
            ""
        );

        Assert.Equal("1|2 2|3 3| 7|", undone.Read("heads"));
        Assert.Equal("1|1 2|7", undone.Read("lines"));
    }

    [Fact]
    public void A_counter_maintained_by_a_trigger_is_not_adjusted_twice()
    {
        Recovery undone = Recovery.Of(
            "CREATE TABLE goods(id INTEGER PRIMARY KEY, stock INTEGER); CREATE TABLE sold(good REFERENCES goods);"
                + "CREATE TRIGGER s AFTER INSERT ON sold BEGIN UPDATE goods SET stock = stock - 1 WHERE id = new.good; END;"
                + "CREATE TRIGGER r AFTER DELETE ON sold BEGIN UPDATE goods SET stock = stock + 1 WHERE id = old.good; END;"
                + "INSERT INTO goods VALUES (1, 10); INSERT INTO sold VALUES (1), (1);",
            "DELETE FROM sold;",
            ""
        );

        Assert.Equal("1|8", undone.Read("goods"));
        Assert.Equal("1 1", undone.Read("sold"));
    }

    private const string Unrelated =
        "CREATE TABLE other(x); CREATE TRIGGER unrelated AFTER INSERT ON other BEGIN SELECT 1; END;";

    [Fact]
    public void A_trigger_on_another_table_does_not_cause_later_rows_to_be_overwritten()
    {
        Recovery undone = Recovery.Of(
            Orders + Unrelated,
            "DELETE FROM orders;",
            "INSERT INTO orders(buyer) VALUES ('eve');",
            renumbers: true
        );

        Assert.Equal("1|eve| 2|bob| 3|cy|3.0 200|ada|1.5", undone.Read("orders"));
    }

    [Theory]
    [InlineData("INSERT OR REPLACE INTO newest VALUES (1, new.buyer)")]
    [InlineData("REPLACE INTO newest VALUES (1, new.buyer)")]
    [InlineData("INSERT INTO newest VALUES (1, new.buyer) ON CONFLICT DO UPDATE SET buyer = new.buyer")]
    [InlineData("UPDATE OR IGNORE [newest] SET buyer = new.buyer")]
    [InlineData("DELETE FROM newest; SELECT CASE WHEN 0 THEN ';' END; UPDATE orders SET total = 0")]
    public void Triggers_of_a_restored_row_change_no_other_row(string body)
    {
        Recovery undone = Recovery.Of(
            Orders
                + "CREATE TABLE newest(id INTEGER PRIMARY KEY, buyer);"
                + $"CREATE TRIGGER begin INSERT ON orders BEGIN {body}; END;"
                + "CREATE TRIGGER second AFTER INSERT ON orders BEGIN SELECT 1; END;",
            "DELETE FROM orders WHERE id = 1;",
            "INSERT INTO newest VALUES (1, 'later');"
        );

        Assert.Equal("1|ada|1.5 2|bob| 3|cy|3.0", undone.Read("orders"));
        Assert.Equal("1|later", undone.Read("newest"));
        Assert.Equal(["begin"], undone.Table("orders").SuspendedTriggers);
    }

    [Fact]
    public void A_trigger_still_maintains_a_full_text_index_but_does_not_stamp_the_restored_row()
    {
        Recovery undone = Recovery.Of(
            "CREATE TABLE doc(id INTEGER PRIMARY KEY, title, stamp);"
                + "CREATE VIRTUAL TABLE \"se arch\" USING fts5(title);"
                + "INSERT INTO doc VALUES (1, 'raft', 'old');"
                + "CREATE TRIGGER i AFTER INSERT ON doc BEGIN UPDATE doc SET stamp = 'new' WHERE id = new.id; -- index\n"
                + "INSERT OR REPLACE INTO [SE arch](rowid, title) VALUES (new.id, new.title); END;",
            "DELETE FROM doc;",
            ""
        );

        Assert.Equal("1|raft|old", undone.Read("doc"));
        Assert.Equal("raft", undone.Read("se arch"));
    }

    [Theory]
    [InlineData("AFTER", "ABORT, 'no bob'", "no bob")]
    [InlineData("AFTER", "FAIL, 'no bob'", "no bob")]
    [InlineData("AFTER", "ROLLBACK, 'no bob'", "no bob")]
    [InlineData("BEFORE", "IGNORE", "a trigger skips it")]
    public void A_row_that_a_trigger_rejects_is_named(string time, string raise, string reason)
    {
        Recovery undone = Recovery.Of(
            Orders,
            "DELETE FROM orders;",
            $"CREATE TRIGGER t {time} INSERT ON orders WHEN new.id = 2 BEGIN SELECT RAISE({raise}); END;"
        );

        Assert.Equal("1|ada|1.5 3|cy|3.0", undone.Read("orders"));
        Assert.StartsWith($"id=2: {reason}", Assert.Single(undone.Table("orders").Reasons), StringComparison.Ordinal);
    }

    [Fact]
    public void A_replace_clause_that_was_added_after_the_write_replaces_no_row()
    {
        Recovery undone = Recovery.Of(
            "CREATE TABLE t(id INTEGER PRIMARY KEY, a); INSERT INTO t VALUES (1, 'x');",
            "DELETE FROM t;",
            "DROP TABLE t; CREATE TABLE t(id INTEGER PRIMARY KEY, a UNIQUE ON CONFLICT REPLACE);"
                + "INSERT INTO t VALUES (5, 'x');"
        );

        Assert.Equal("5|x", undone.Read("t"));
        Assert.Equal((0, 0, 1), undone.Counts("t"));
    }

    private const string Codes =
        "CREATE TABLE p(id INTEGER PRIMARY KEY, code TEXT UNIQUE);"
        + "CREATE TABLE c(id INTEGER PRIMARY KEY, code TEXT UNIQUE REFERENCES p(code) ON UPDATE CASCADE, n);"
        + "CREATE TABLE g(id INTEGER PRIMARY KEY, code REFERENCES c(code) ON UPDATE CASCADE);"
        + "CREATE TABLE z(id INTEGER PRIMARY KEY, code REFERENCES p(code) ON UPDATE SET NULL);"
        + "INSERT INTO p VALUES (1, 'a'), (2, 'b'); INSERT INTO c VALUES (1, 'a', 1), (2, 'b', 2);"
        + "INSERT INTO g VALUES (1, 'a');";

    private const string Upper = "UPDATE p SET code = upper(code); UPDATE c SET n = 0;";

    [Theory]
    [InlineData("INSERT INTO g VALUES (2, 'B');", "g", "1|a 2|B")]
    [InlineData("INSERT INTO z VALUES (1, 'B');", "z", "1|B")]
    [InlineData("UPDATE c SET n = 9 WHERE id = 2;", "c", "1|a|1 2|B|9")]
    [InlineData("CREATE TABLE k(code REFERENCES p(code) ON UPDATE CASCADE); INSERT INTO k VALUES ('B');", "k", "B")]
    public void An_update_does_not_cascade_to_a_later_row(string later, string table, string expected)
    {
        Recovery undone = Recovery.Of(Codes, Upper, later);

        Assert.Equal("1|a 2|B", undone.Read("p"));
        Assert.StartsWith("1|a|1 2|B", undone.Read("c"), StringComparison.Ordinal);
        Assert.Equal(expected, undone.Read(table));
        Assert.StartsWith("id=2: restoring it", Assert.Single(undone.Table("p").Reasons), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("INSERT INTO g VALUES (2, 'B');")]
    [InlineData("INSERT INTO z VALUES (1, 'B');")]
    [InlineData("UPDATE c SET n = 9 WHERE id = 2;")]
    [InlineData("CREATE TRIGGER t AFTER UPDATE ON p BEGIN DELETE FROM z; END;")]
    public void The_script_fails_if_a_concurrent_write_would_be_changed_indirectly(string meanwhile)
    {
        SqliteException failed = Assert.Throws<SqliteException>(() =>
            Recovery.Of(Codes, Upper, "", meanwhile: meanwhile)
        );

        Assert.Contains(RecoveryScript.Outdated, failed.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "1|1|2 2|1|1 3|2| 4|1|3", 0)]
    [InlineData("DELETE FROM a WHERE id = 2;", "5|1|6 6|1|", 4)]
    public void A_row_that_violates_a_deferred_key_does_not_prevent_the_undo(string later, string expected, int left)
    {
        Recovery undone = Recovery.Of(
            "CREATE TABLE a(id INTEGER PRIMARY KEY); CREATE TABLE log(x); CREATE TABLE b(id INTEGER PRIMARY KEY,"
                + "a REFERENCES a DEFERRABLE INITIALLY DEFERRED, b REFERENCES b DEFERRABLE INITIALLY DEFERRED);"
                + "CREATE TRIGGER t AFTER INSERT ON b BEGIN INSERT INTO log VALUES (1); END;"
                + "INSERT INTO a VALUES (1), (2);"
                + "INSERT INTO b VALUES (1, 1, 2), (2, 1, 1), (3, 2, NULL), (4, 1, 3), (5, 1, 6), (6, 1, NULL);",
            "DELETE FROM b;",
            later
        );

        Assert.StartsWith(expected, undone.Read("b"), StringComparison.Ordinal);
        Assert.Equal((6 - left, 0, left), undone.Counts("b"));
    }

    [Theory]
    [InlineData("line")]
    [InlineData("line(o, n)")]
    public void A_composite_key_follows_a_renumbered_row_instead_of_referencing_a_later_one(string parent)
    {
        Recovery undone = Recovery.Of(
            "CREATE TABLE o(id INTEGER PRIMARY KEY, who);"
                + "CREATE TABLE line(o REFERENCES o ON DELETE CASCADE, n, item, PRIMARY KEY (o, n));"
                + $"CREATE TABLE parcel(o, n, FOREIGN KEY (o, n) REFERENCES {parent} ON DELETE CASCADE);"
                + "INSERT INTO o VALUES (1, 'ann'); INSERT INTO line VALUES (1, 1, 'tea');"
                + "INSERT INTO parcel VALUES (1, 1);",
            "DELETE FROM o;",
            "INSERT INTO o VALUES (1, 'later'); INSERT INTO line VALUES (1, 1, 'jam');",
            renumbers: true
        );

        Assert.Equal("1|later 200|ann", undone.Read("o"));
        Assert.Equal("200|1", undone.Read("parcel"));
    }

    [Fact]
    public void A_reference_to_a_shared_primary_key_follows_the_row_that_owns_the_key()
    {
        Recovery undone = Recovery.Of(
            "CREATE TABLE u(id INTEGER PRIMARY KEY, who);"
                + "CREATE TABLE profile(u INTEGER PRIMARY KEY REFERENCES u ON DELETE CASCADE, bio);"
                + "CREATE TABLE photo(profile REFERENCES profile ON DELETE CASCADE, who);"
                + "INSERT INTO u VALUES (1, 'ann'), (2, 'bob'); INSERT INTO profile VALUES (1, 'a'), (2, 'b');"
                + "INSERT INTO photo VALUES (1, 'ann'), (2, 'bob');",
            "DELETE FROM u;",
            "INSERT INTO u VALUES (1, 'cy'), (2, 'di'); INSERT INTO profile VALUES (2, 'd');",
            renumbers: true
        );

        Assert.Equal("1|cy 2|di 200|ann 201|bob", undone.Read("u"));
        Assert.Equal("200|ann 201|bob", undone.Read("photo"));
    }

    [Fact]
    public void Every_row_that_is_left_alone_is_named()
    {
        Recovery undone = Recovery.Of(
            "CREATE TABLE t(id INTEGER PRIMARY KEY, a);"
                + "WITH n(i) AS (SELECT 1 UNION SELECT i + 1 FROM n WHERE i < 30) INSERT INTO t SELECT i, 0 FROM n;",
            "UPDATE t SET a = 1;",
            "UPDATE t SET a = 2;"
        );

        Assert.Equal(30, undone.Table("t").Reasons.Count);
    }

    [Fact]
    public void Values_are_restored_byte_for_byte()
    {
        const string Odd =
            "CREATE TABLE \"a \"\"b\"(\"k ü\" TEXT PRIMARY KEY, v) WITHOUT ROWID;"
            + "INSERT INTO \"a \"\"b\" VALUES ('it''s', x'00ff'), ('é;', 9007199254740993),"
            + "('', CAST(x'6100ff' AS TEXT));";

        Recovery undone = Recovery.Of(Odd, "DELETE FROM \"a \"\"b\";", "");

        Assert.Equal(
            "''|CAST(X'6100FF' AS TEXT) 'it''s'|X'00FF' 'é;'|9007199254740993",
            undone.Read("a \"b", isQuoted: true)
        );
    }

    [Fact]
    public void A_dropped_table_and_added_rows_are_named()
    {
        Recovery undone = Recovery.Of(
            Orders + "CREATE TABLE gone(a);",
            "DROP TABLE gone; INSERT INTO orders(buyer) VALUES ('eve');",
            ""
        );

        Assert.Equal("the write has dropped the table", undone.Table("gone").Omission);
        Assert.Equal(1, undone.Table("orders").Added);
        Assert.Equal("", undone.Sql);
    }

    /// <summary>
    /// The result of undoing a write: the undo script and the rows of a copy on which it was run, after any later
    /// writes.
    /// </summary>
    private sealed record Recovery(
        string Sql,
        IReadOnlyList<RecoveredTable> Tables,
        IReadOnlyDictionary<string, string[]> Rows
    )
    {
        private static readonly string[] Names = ["before", "after", "now", "live"];

        internal static Recovery Of(
            string schema,
            string write,
            string later,
            bool renumbers = false,
            string meanwhile = ""
        )
        {
            string root = Directory.CreateTempSubdirectory("graft-rows-").FullName;
            try
            {
                string[] files = [.. Names.Select(name => Path.Combine(root, $"{name}.db"))];
                const string Keys = "PRAGMA foreign_keys=ON;";
                DatabaseFile.Make(files[0], Keys + schema);
                DatabaseFile.Make(files[1], Keys + schema + write);
                DatabaseFile.Make(files[2], Keys + schema + write + later);
                File.Copy(files[2], files[3]);
                using var sql = new MemoryStream();
                IReadOnlyList<RecoveredTable> tables = RowRecovery.Write(
                    files[0],
                    files[1],
                    files[2],
                    enforcesKeys: true,
                    sql,
                    renumbers
                );

                // Run the script in one transaction, as a node does.
                using SqliteConnection live = SqliteConnection.Open(
                    SqliteLibrary.Load(null),
                    files[3],
                    OpenFlags.ReadWrite | OpenFlags.NoMutex,
                    vfs: null
                );
                live.Execute($"{Keys} {meanwhile} BEGIN");
                string triggers = TriggersOf(live);
                live.Execute(sql.ToArray());
                live.Execute("COMMIT");
                Assert.Equal(triggers, TriggersOf(live));
                return new Recovery(Encoding.UTF8.GetString(sql.ToArray()), tables, ReadAll(live));
            }
            finally
            {
                Directory.Delete(root, recursive: true);
            }
        }

        internal string Read(string table, bool isQuoted = false) => string.Join(' ', Rows[$"{table}{isQuoted}"]);

        internal RecoveredTable Table(string name) => Assert.Single(Tables, table => table.Name == name);

        internal (long Inserted, long Updated, long Left) Counts(string table) =>
            (Table(table).Inserted, Table(table).Updated, Table(table).Left);

        private static string TriggersOf(SqliteConnection live) =>
            string.Join(
                ';',
                TableShape.Column(live, "SELECT sql FROM sqlite_master WHERE type='trigger' ORDER BY tbl_name, rowid")
            );

        private static Dictionary<string, string[]> ReadAll(SqliteConnection live)
        {
            var rows = new Dictionary<string, string[]>(StringComparer.Ordinal);
            foreach (string table in TableShape.Column(live, "SELECT name FROM sqlite_master WHERE type='table'"))
            {
                foreach (bool isQuoted in (bool[])[true, false])
                {
                    using SqliteStatement read = live.Prepare($"SELECT * FROM {TableShape.Quoted(table)} ORDER BY 1");
                    var found = new List<string>();
                    while (read.StepOrThrow())
                    {
                        found.Add(
                            string.Join(
                                '|',
                                Enumerable
                                    .Range(0, read.ColumnCount)
                                    .Select(column =>
                                        isQuoted
                                            ? RawText.Readable(SqlLiteral.Of(read, column))
                                            : NameText.Of(read.Bytes(column))
                                    )
                            )
                        );
                    }

                    rows[$"{table}{isQuoted}"] = [.. found];
                }
            }

            return rows;
        }
    }
}
