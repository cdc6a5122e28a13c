namespace Graft.Sqlite.Tests;

/// <summary>Tests undoing a write's row changes in a database that has been modified since.</summary>
public sealed class UndoPlannerTests
{
    private const string Orders =
        "CREATE TABLE orders(id INTEGER PRIMARY KEY, buyer TEXT UNIQUE COLLATE NOCASE, total REAL);"
        + "INSERT INTO orders VALUES (1, 'ada', 1.5), (2, 'bob', NULL), (3, 'cy', 3);";

    public static TheoryData<int> Sets => [.. RuleSets.All.Select(static rules => rules.Number)];

    [Fact]
    public void Deleted_rows_are_restored_alongside_later_rows()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            Orders,
            "DELETE FROM orders;",
            "INSERT INTO orders VALUES (9, 'dan', 4);"
        );

        Assert.Equal("1|ada|1.5 2|bob| 3|cy|3.0 9|dan|4.0", undone.Read("orders"));
        Assert.Equal((3, 0, 0), undone.Counts("orders"));
    }

    [Fact]
    public void Updated_rows_are_reverted_unless_they_were_updated_again()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            Orders,
            "UPDATE orders SET buyer = upper(buyer), total = 0;",
            "UPDATE orders SET total = 7 WHERE id = 2;"
        );

        Assert.Equal("1|ada|1.5 2|BOB|7.0 3|cy|3.0", undone.Read("orders"));
        Assert.Equal((0, 2, 1), undone.Counts("orders"));
        Assert.Equal("id=2: it was modified by a later write", Assert.Single(undone.Reasons("orders")));
    }

    [Fact]
    public void A_row_is_skipped_if_a_later_one_has_its_unique_value()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            Orders,
            "DELETE FROM orders;",
            "INSERT INTO orders VALUES (1, 'eve', 5), (8, 'CY', 6);"
        );

        Assert.Equal("1|eve|5.0 2|bob| 8|CY|6.0 9|ada|1.5", undone.Read("orders"));
        Assert.Equal((2, 0, 1), undone.Counts("orders"));
        Assert.Contains(
            "UNIQUE constraint failed: orders.buyer",
            Assert.Single(undone.Reasons("orders")),
            StringComparison.Ordinal
        );
    }

    private const string Shop =
        "CREATE TABLE orders(id INTEGER PRIMARY KEY, buyer TEXT, above REFERENCES orders(id) ON DELETE CASCADE);"
        + "CREATE TABLE lines(id INTEGER PRIMARY KEY, o REFERENCES orders ON DELETE CASCADE, what);"
        + "CREATE TABLE notes(id INTEGER PRIMARY KEY, o REFERENCES orders ON DELETE SET NULL);"
        + "INSERT INTO orders VALUES (1, 'ada', 2), (2, 'bob', NULL), (3, 'cy', NULL);"
        + "INSERT INTO lines VALUES (1, 1, 'a'), (2, 2, 'b'), (3, 3, 'c'); INSERT INTO notes VALUES (1, 2), (2, 3);";

    [Fact]
    public void Rows_that_reference_a_row_whose_key_is_taken_are_skipped_too()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            Shop.Replace("KEY, buyer", "KEY AUTOINCREMENT, buyer", StringComparison.Ordinal),
            "DELETE FROM orders;",
            "INSERT INTO orders(id, buyer) VALUES (1, 'eve'), (2, 'dan');"
        );

        Assert.Equal("1|eve| 2|dan| 3|cy|", undone.Read("orders"));
        Assert.Equal("3|3|c", undone.Read("lines"));
        Assert.Equal("1| 2|3", undone.Read("notes"));
        Assert.Contains("id=2: a newer row uses the same key", undone.Reasons("orders"));
        Assert.Contains("id=2: its parent row in orders can't be restored", undone.Reasons("lines"));
    }

    [Fact]
    public void Rows_can_be_restored_under_new_ids_along_with_their_references()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            Shop,
            "DELETE FROM orders;",
            "INSERT INTO orders(buyer) VALUES ('eve'), ('dan');"
        );

        Assert.Equal("1|eve| 2|dan| 3|cy| 4|ada|5 5|bob|", undone.Read("orders"));
        Assert.Equal("1|4|a 2|5|b 3|3|c", undone.Read("lines"));
        Assert.Equal("1|5 2|3", undone.Read("notes"));
    }

    [Fact]
    public void A_second_undo_duplicates_no_row_even_if_the_restored_rows_have_changed()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            Shop,
            "DELETE FROM orders;",
            "INSERT INTO orders(buyer) VALUES ('eve');"
        );
        undone.Files.Live.Execute("UPDATE orders SET buyer = upper(buyer); DELETE FROM lines");

        UndoPlan second = undone.Files.Plan();

        Assert.False(second.HasChanges);
        Assert.True(second.IsComplete);
    }

    [Fact]
    public void A_second_undo_restores_a_skipped_row_once_its_conflict_is_gone()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            Orders,
            "DELETE FROM orders;",
            "INSERT INTO orders VALUES (8, 'CY', 6);"
        );
        undone.Files.Live.Execute("DELETE FROM orders WHERE id IN (1, 8)");

        undone.Files.Plan();

        Assert.Null(undone.Files.TryWrite(undone.Files.Script));
        Assert.Equal("2|bob| 3|cy|3.0", undone.Read("orders"));
        Assert.Equal("", undone.Read("graft_undo_7_orders"));
    }

    [Fact]
    public void A_later_row_that_is_identical_does_not_stop_renumbering()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            "CREATE TABLE t(id INTEGER PRIMARY KEY, a); INSERT INTO t(a) VALUES ('tea'), ('jam');",
            "DELETE FROM t;",
            "INSERT INTO t(a) VALUES ('tea'), ('ham');"
        );

        Assert.Equal("1|tea 2|ham 3|tea 4|jam", undone.Read("t"));
        Assert.Equal(new Dictionary<string, long> { ["id=1"] = 3, ["id=2"] = 4 }, undone.Table("t").NewRowIds);
    }

    [Fact]
    public void A_rowid_that_is_taken_after_the_plan_is_replaced_when_the_script_runs()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            Shop,
            "DELETE FROM orders;",
            "",
            "INSERT INTO orders(buyer) VALUES ('eve');"
        );

        Assert.Equal("1|eve| 2|bob| 3|cy| 4|ada|2", undone.Read("orders"));
        Assert.Equal("1|4|a 2|2|b 3|3|c", undone.Read("lines"));
        Assert.Equal(4, undone.Table("orders").NewRowIds["id=1"]);
    }

    [Theory]
    [InlineData("UPDATE orders SET buyer = 'Bob' WHERE id = 2;", "1|1|a 2|2|b 3|3|c")]
    [InlineData("DELETE FROM orders WHERE id = 3; INSERT INTO orders(buyer) VALUES ('eve');", "1|1|a 2|2|b")]
    public void A_row_is_restored_to_an_updated_parent_but_not_to_a_replaced_one(string later, string expected)
    {
        using UndoneWrite undone = UndoneWrite.Of(Shop, "DELETE FROM lines;", later);

        Assert.Equal(expected, undone.Read("lines"));
    }

    [Fact]
    public void A_row_is_not_restored_to_a_composite_key_whose_own_parent_was_replaced()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            "CREATE TABLE o(id INTEGER PRIMARY KEY, who);"
                + "CREATE TABLE line(o REFERENCES o ON DELETE CASCADE, n, PRIMARY KEY (o, n)) WITHOUT ROWID;"
                + "CREATE TABLE parcel(o, n, FOREIGN KEY (o, n) REFERENCES line);"
                + "INSERT INTO o VALUES (1, 'ann'); INSERT INTO line VALUES (1, 1); INSERT INTO parcel VALUES (1, 1);",
            "DELETE FROM parcel;",
            "DELETE FROM o; INSERT INTO o(who) VALUES ('eve'); INSERT INTO line VALUES (1, 1);"
        );

        Assert.Equal("", undone.Read("parcel"));
        Assert.Equal((0, 0, 1), undone.Counts("parcel"));
    }

    [Fact]
    public void A_row_that_the_write_replaced_does_not_take_over_the_children_of_its_replacement()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            "CREATE TABLE u(id INTEGER PRIMARY KEY, who); CREATE TABLE o(u REFERENCES u);"
                + "INSERT INTO u(who) VALUES ('ann'), ('bob');",
            "DELETE FROM u; INSERT INTO u(who) VALUES ('eve');",
            "INSERT INTO o VALUES (1);"
        );

        Assert.Equal("1|eve 2|bob", undone.Read("u"));
        Assert.StartsWith("1|ann|id=1|", undone.Read("graft_undo_7_u"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("ALTER TABLE orders DROP COLUMN total;", "", "orders", "dropped or renamed the column total")]
    [InlineData("DELETE FROM orders;", "ALTER TABLE orders DROP COLUMN total;", "orders", "the column total")]
    [InlineData("ALTER TABLE orders RENAME TO sales;", "", "orders", "renamed the table to sales")]
    [InlineData("DROP INDEX totals;", "", "orders", "dropped the index totals")]
    [InlineData("DELETE FROM pages;", "", "pages", "rows of this virtual table")]
    [InlineData("DROP TABLE pages;", "", "pages", "dropped or renamed this virtual table")]
    public void A_loss_that_undo_cannot_repair_is_reported(string write, string later, string table, string expected)
    {
        string schema =
            "CREATE INDEX totals ON orders(id, buyer); CREATE VIRTUAL TABLE pages USING fts5(text);"
            + "INSERT INTO pages VALUES ('one');";

        using UndoneWrite undone = UndoneWrite.Of(Orders + schema, write, later);

        Assert.Contains(expected, undone.Table(table).Omission, StringComparison.Ordinal);
        Assert.False(undone.Plan.IsComplete);
    }

    [Theory]
    [InlineData("ALTER TABLE orders RENAME COLUMN total TO sum;")]
    [InlineData("ALTER TABLE orders RENAME TO sales;")]
    [InlineData("DROP TABLE orders;")]
    public void Rows_that_no_longer_fit_their_table_go_to_the_side_table(string later)
    {
        using UndoneWrite undone = UndoneWrite.Of(Orders, "DELETE FROM orders WHERE id = 1;", later);

        Assert.Equal((0, 0, 1), undone.Counts("orders"));
        Assert.StartsWith("1|ada|1.5|id=1|", undone.Read("graft_undo_7_orders"), StringComparison.Ordinal);
    }

    [Fact]
    public void Rows_with_null_in_their_primary_key_are_told_apart()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            "CREATE TABLE t(a, k TEXT PRIMARY KEY); INSERT INTO t VALUES (1, NULL), (2, NULL), (3, NULL);",
            "DELETE FROM t WHERE a = 1; UPDATE t SET a = 9 WHERE a = 2;",
            ""
        );

        Assert.Equal("1| 2| 3|", undone.Read("t"));
    }

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Sets))]
    public async Task Every_rule_set_accepts_the_script(int rules)
    {
        const string Schema =
            Shop
            + Codes
            + "CREATE TABLE gone(id INTEGER PRIMARY KEY AUTOINCREMENT, a); INSERT INTO gone VALUES (5, 1);"
            + "CREATE TABLE list(place INT NOT NULL UNIQUE); INSERT INTO list VALUES (1), (2); CREATE TABLE log(x);"
            + "CREATE TRIGGER t AFTER INSERT ON lines BEGIN SELECT 1; INSERT INTO log VALUES (1); END;";
        const string Write =
            Upper
            + "DELETE FROM orders; DROP TABLE gone; UPDATE list SET place = -place;"
            + "UPDATE list SET place = 3 + place;";
        const string Later = "INSERT INTO orders(buyer) VALUES ('eve'); UPDATE c SET n = 9 WHERE id = 2;";
        using UndoneWrite undone = UndoneWrite.Of(Schema, Write, Later);
        await using TestDatabase node = await TestDatabase.OpenAsync(o => o with { Rules = RuleSets.All[rules - 1] });
        Assert.Null((await node.ExecuteAsync(Schema + Write + Later)).FirstFailure);

        var script = new SqlRequest([SqlStatement.FromUtf8(undone.Files.Script)]) { AllOrNothing = true };
        SqlAnswer answer = (await node.ExecuteAsync(script))[0];

        Assert.Null(answer.Refusal);
        Assert.Null(answer.FirstFailure?.Message);
        foreach (string table in (string[])["orders", "lines", "p", "c", "gone", "log", "graft_undo_7_c"])
        {
            string count = $"SELECT count(*) FROM {table}";
            Assert.Equal(undone.Files.Live.Scalar(count), await node.RowsAsync(count));
        }

        Assert.Equal("1|4\n2|2\n3|3", await node.RowsAsync("SELECT id, o FROM lines"));
        Assert.Equal("1\n2", await node.RowsAsync("SELECT place FROM list ORDER BY rowid"));
    }

    /// <summary>
    /// A row whose ID is lower than other rows' was given that ID explicitly, so it has already been restored.
    /// </summary>
    [Fact]
    public void A_row_that_was_restored_and_then_changed_is_not_duplicated()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            Orders,
            "DELETE FROM orders WHERE id = 2;",
            "INSERT INTO orders VALUES (2, 'bob', 8);"
        );

        Assert.Equal("1|ada|1.5 2|bob|8.0 3|cy|3.0", undone.Read("orders"));
    }

    [Fact]
    public void Rows_without_a_key_are_restored_alongside_later_rows()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            "CREATE TABLE log(text); INSERT INTO log VALUES ('a'), ('b'), ('b');",
            "DELETE FROM log;",
            "INSERT INTO log VALUES ('c'), ('d');"
        );

        Assert.Equal("a b b c d", undone.Read("log"));
    }

    [Fact]
    public void On_conflict_replace_does_not_overwrite_a_later_row()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            "CREATE TABLE t(id INTEGER PRIMARY KEY ON CONFLICT REPLACE, a); INSERT INTO t VALUES (1, 'old');",
            "DELETE FROM t;",
            "INSERT INTO t VALUES (1, 'new');"
        );

        Assert.Equal("1|new 2|old", undone.Read("t"));
    }

    [Fact]
    public void Rows_that_refer_to_each_other_come_back_in_an_order_that_keys_allow()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            "CREATE TABLE lines(id INTEGER PRIMARY KEY, parent REFERENCES heads ON DELETE CASCADE);"
                + "CREATE TABLE heads(id INTEGER PRIMARY KEY, above REFERENCES heads ON DELETE CASCADE);"
                + "INSERT INTO heads VALUES (3, NULL), (2, 3), (1, 2), (7, NULL); "
                + "INSERT INTO lines VALUES (1, 1), (2, 7);",
            "DELETE FROM heads WHERE id IN (3, 7);",
            ""
        );

        Assert.Equal("1|2 2|3 3| 7|", undone.Read("heads"));
        Assert.Equal("1|1 2|7", undone.Read("lines"));
    }

    [Fact]
    public void A_counter_maintained_by_a_trigger_is_not_adjusted_twice()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            "CREATE TABLE goods(id INTEGER PRIMARY KEY, stock INTEGER); CREATE TABLE sold(good REFERENCES goods);"
                + "CREATE TRIGGER s AFTER INSERT ON sold BEGIN UPDATE goods SET stock = stock - 1 WHERE id = "
                + "new.good; END;"
                + "CREATE TRIGGER r AFTER DELETE ON sold BEGIN UPDATE goods SET stock = stock + 1 WHERE id = "
                + "old.good; END;"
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
        using UndoneWrite undone = UndoneWrite.Of(
            Orders + Unrelated,
            "DELETE FROM orders;",
            "INSERT INTO orders(buyer) VALUES ('eve');"
        );

        Assert.Equal("1|eve| 2|bob| 3|cy|3.0 4|ada|1.5", undone.Read("orders"));
    }

    [Theory]
    [InlineData("INSERT OR REPLACE INTO newest VALUES (1, new.buyer)")]
    [InlineData("REPLACE INTO newest VALUES (1, new.buyer)")]
    [InlineData("INSERT INTO newest VALUES (1, new.buyer) ON CONFLICT DO UPDATE SET buyer = new.buyer")]
    [InlineData("UPDATE OR IGNORE [newest] SET buyer = new.buyer")]
    [InlineData("DELETE FROM newest; SELECT CASE WHEN 0 THEN ';' END; UPDATE orders SET total = 0")]
    public void Triggers_of_a_restored_row_change_no_other_row(string body)
    {
        using UndoneWrite undone = UndoneWrite.Of(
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
        using UndoneWrite undone = UndoneWrite.Of(
            "CREATE TABLE doc(id INTEGER PRIMARY KEY, title, stamp);"
                + "CREATE VIRTUAL TABLE \"se arch\" USING fts5(title);"
                + "INSERT INTO doc VALUES (1, 'raft', 'old');"
                + "CREATE TRIGGER i AFTER INSERT ON doc BEGIN UPDATE doc SET stamp = 'new' WHERE id = "
                + "new.id; -- index\n"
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
        using UndoneWrite undone = UndoneWrite.Of(
            Orders,
            "DELETE FROM orders;",
            $"CREATE TRIGGER t {time} INSERT ON orders WHEN new.id = 2 BEGIN SELECT RAISE({raise}); END;"
        );

        Assert.Equal("1|ada|1.5 3|cy|3.0", undone.Read("orders"));
        Assert.StartsWith($"id=2: {reason}", Assert.Single(undone.Reasons("orders")), StringComparison.Ordinal);
    }

    [Fact]
    public void A_replace_clause_that_was_added_after_the_write_replaces_no_row()
    {
        using UndoneWrite undone = UndoneWrite.Of(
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
        using UndoneWrite undone = UndoneWrite.Of(Codes, Upper, later);

        Assert.Equal("1|a 2|B", undone.Read("p"));
        Assert.StartsWith("1|a|1 2|B", undone.Read("c"), StringComparison.Ordinal);
        Assert.Equal(expected, undone.Read(table));
        Assert.StartsWith("id=2: restoring it", Assert.Single(undone.Reasons("p")), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("INSERT INTO g VALUES (2, 'B');")]
    [InlineData("INSERT INTO z VALUES (1, 'B');")]
    [InlineData("UPDATE c SET n = 9 WHERE id = 2;")]
    [InlineData("CREATE TRIGGER t AFTER UPDATE ON p BEGIN DELETE FROM z; END;")]
    public void The_script_fails_if_a_concurrent_write_would_be_changed_indirectly(string meanwhile)
    {
        using var files = new UndoFiles();
        files.Live.Execute(Codes);
        files.Mistake(() => files.Live.Execute(Upper));
        files.Plan();

        files.Live.Execute(meanwhile);

        Assert.Contains("changed after the undo was planned", files.TryWrite(files.Script), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "1|1|2 2|1|1 3|2| 4|1|3", 0)]
    [InlineData("DELETE FROM a WHERE id = 2;", "1|1|2 2|1|1 5|1|6 6|1|", 2)]
    public void A_row_that_violates_a_deferred_key_does_not_prevent_the_undo(string later, string expected, int left)
    {
        using UndoneWrite undone = UndoneWrite.Of(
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
        using UndoneWrite undone = UndoneWrite.Of(
            "CREATE TABLE o(id INTEGER PRIMARY KEY, who);"
                + "CREATE TABLE line(o REFERENCES o ON DELETE CASCADE, n, item, PRIMARY KEY (o, n));"
                + $"CREATE TABLE parcel(o, n, FOREIGN KEY (o, n) REFERENCES {parent} ON DELETE CASCADE);"
                + "INSERT INTO o VALUES (1, 'ann'); INSERT INTO line VALUES (1, 1, 'tea');"
                + "INSERT INTO parcel VALUES (1, 1);",
            "DELETE FROM o;",
            "INSERT INTO o VALUES (1, 'later'); INSERT INTO line VALUES (1, 1, 'jam');"
        );

        Assert.Equal("1|later 2|ann", undone.Read("o"));
        Assert.Equal("2|1", undone.Read("parcel"));
    }

    [Fact]
    public void A_reference_to_a_shared_primary_key_follows_the_row_that_owns_the_key()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            "CREATE TABLE u(id INTEGER PRIMARY KEY, who);"
                + "CREATE TABLE profile(u INTEGER PRIMARY KEY REFERENCES u ON DELETE CASCADE, bio);"
                + "CREATE TABLE photo(profile REFERENCES profile ON DELETE CASCADE, who);"
                + "INSERT INTO u VALUES (1, 'ann'), (2, 'bob'); INSERT INTO profile VALUES (1, 'a'), (2, 'b');"
                + "INSERT INTO photo VALUES (1, 'ann'), (2, 'bob');",
            "DELETE FROM u;",
            "INSERT INTO u VALUES (1, 'cy'), (2, 'di'); INSERT INTO profile VALUES (2, 'd');"
        );

        Assert.Equal("1|cy 2|di 3|ann 4|bob", undone.Read("u"));
        Assert.Equal("3|ann 4|bob", undone.Read("photo"));
    }

    [Fact]
    public void Every_row_that_is_left_alone_is_named()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            "CREATE TABLE t(id INTEGER PRIMARY KEY, a);"
                + "WITH n(i) AS (SELECT 1 UNION SELECT i + 1 FROM n WHERE i < 30) INSERT INTO t SELECT i, 0 FROM n;",
            "UPDATE t SET a = 1;",
            "UPDATE t SET a = 2;"
        );

        Assert.Equal(30, undone.Reasons("t").Length);
    }

    [Fact]
    public void Values_are_restored_byte_for_byte()
    {
        const string Odd =
            "CREATE TABLE \"a \"\"b\"(\"k ü\" TEXT PRIMARY KEY, v) WITHOUT ROWID;"
            + "INSERT INTO \"a \"\"b\" VALUES ('it''s', x'00ff'), ('é;', 9007199254740993),"
            + "('', CAST(x'6100ff' AS TEXT));";

        using UndoneWrite undone = UndoneWrite.Of(Odd, "DELETE FROM \"a \"\"b\";", "");

        Assert.Equal(
            "''|CAST(X'6100FF' AS TEXT) 'it''s'|X'00FF' 'é;'|9007199254740993",
            undone.Read("a \"b", isQuoted: true)
        );
    }

    [Fact]
    public void A_dropped_table_is_created_again_and_added_rows_are_counted()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            Orders
                + "CREATE TABLE gone(id INTEGER PRIMARY KEY AUTOINCREMENT, a); CREATE INDEX i ON gone(a);"
                + "INSERT INTO gone VALUES (1, 'x'), (9, 'y'); DELETE FROM gone WHERE id = 9;"
                + "CREATE TRIGGER t AFTER INSERT ON gone BEGIN UPDATE gone SET a = 'new' WHERE id = new.id; END;",
            "DROP TABLE gone; INSERT INTO orders(buyer) VALUES ('eve');",
            ""
        );
        undone.Files.Live.Execute("INSERT INTO gone(a) VALUES ('z')");

        Assert.Equal("1|x 10|new", undone.Read("gone"));
        Assert.Equal("gone", undone.Files.Live.Scalar("SELECT tbl_name FROM sqlite_master WHERE name = 'i'"));
        Assert.True(undone.Table("gone").IsRecreated);
        Assert.True(undone.Plan.IsComplete);
        Assert.Equal(1, undone.Table("orders").Added);
    }
}
