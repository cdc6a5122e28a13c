namespace Graft.Sqlite.Tests;

/// <summary>Tests undos in which a key, a name or equal values don't prove that two things are the same.</summary>
public sealed class UndoIdentityTests
{
    private const string Users =
        "CREATE TABLE u(id INTEGER PRIMARY KEY, who, role DEFAULT 'user');"
        + "CREATE TABLE o(id INTEGER PRIMARY KEY AUTOINCREMENT, u REFERENCES u ON DELETE CASCADE, item);"
        + "INSERT INTO u(who) VALUES ('ann'), ('bob'); INSERT INTO o(u, item) VALUES (1, 'of ann');";

    private const string Reseed = "DELETE FROM u; INSERT INTO u(who) VALUES ('eve');";

    private const string Posts =
        "CREATE TABLE posts(id INTEGER PRIMARY KEY, title); CREATE TABLE users(id INTEGER PRIMARY KEY);"
        + "CREATE TABLE comments(owner_id, user_id, paid); INSERT INTO posts(title) VALUES ('old'), ('other');"
        + "INSERT INTO comments VALUES (1, 1, 1), (2, 1, 1);";

    [Theory]
    [InlineData("", "2|b 3|c 4|a", 0)]
    [InlineData("DELETE FROM orders WHERE id = 1;", "2|b 3|c", 1)]
    public void Two_undos_in_turn_keep_the_owner(string between, string expected, int skipped)
    {
        using var files = new UndoFiles();
        files.Live.Execute(
            "CREATE TABLE orders(id INTEGER PRIMARY KEY, buyer); CREATE TABLE lines(o REFERENCES orders, item);"
                + "INSERT INTO orders(buyer) VALUES ('ann'), ('bob'), ('cy');"
                + "INSERT INTO lines VALUES (1, 'a'), (2, 'b'), (3, 'c');"
        );
        files.Mistake(() => files.Live.Execute("DELETE FROM lines"));
        files.Live.Execute($"SELECT 1; {between}");
        files.Mistake(() => files.Live.Execute("DELETE FROM orders"), entry: 9);
        files.Live.Execute("INSERT INTO orders(buyer) VALUES ('eve')");
        files.Plan(entry: 9);
        Assert.Null(files.TryWrite(files.Script));

        UndoPlan plan = files.Plan();

        Assert.Null(files.TryWrite(files.Script));
        Assert.Equal(
            expected,
            string.Join(' ', files.Query("SELECT o||'|'||item FROM lines ORDER BY o").Select(static row => row[0]))
        );
        Assert.Equal(skipped, plan.SkippedRows);
    }

    [Theory]
    [InlineData("id INTEGER PRIMARY KEY REFERENCES u ON DELETE CASCADE")]
    [InlineData("id REFERENCES u ON DELETE CASCADE")]
    public void A_newer_row_with_equal_values_is_not_reverted(string reference)
    {
        using UndoneWrite undone = UndoneWrite.Of(
            $"CREATE TABLE u(id INTEGER PRIMARY KEY, email TEXT UNIQUE); CREATE TABLE profile({reference}, phone);"
                + "INSERT INTO u VALUES (1, 'ann'), (2, 'bob'); INSERT INTO profile VALUES (1, '111'), (2, '222');",
            "UPDATE profile SET phone = NULL;",
            "DELETE FROM u WHERE id = 2; INSERT INTO u(email) VALUES ('eve'); INSERT INTO profile(id) VALUES (2);"
        );

        Assert.Equal("1|111 2|", undone.Read("profile"));
        Assert.Equal((0, 1, 1), undone.Counts("profile"));
    }

    [Theory]
    [InlineData("INSERT INTO o(u, item) VALUES (1, 'of eve');", "1|eve|user 2|bob|user", "2|1|of eve")]
    [InlineData("UPDATE u SET role = 'admin';", "1|eve|admin 2|bob|user", "")]
    [InlineData("", "1|ann|user 2|bob|user", "1|1|of ann")]
    public void A_replaced_row_and_its_replacement_do_not_share_children(string later, string users, string orders)
    {
        using UndoneWrite undone = UndoneWrite.Of(Users, Reseed, later);

        Assert.Equal((users, orders), (undone.Read("u"), undone.Read("o")));
        Assert.Equal(later.Length == 0, undone.Plan.IsComplete);
    }

    [Theory]
    [InlineData(Users, Reseed, "INSERT INTO o(u, item) VALUES (1, 'of eve');")]
    [InlineData(Users, Reseed, "UPDATE u SET role = 'admin';")]
    [InlineData(Posts, "DELETE FROM comments; DELETE FROM posts;", "INSERT INTO posts(title) VALUES ('new');")]
    public void The_script_fails_if_a_concurrent_write_makes_an_owner_ambiguous(
        string schema,
        string write,
        string meanwhile
    )
    {
        using var files = new UndoFiles();
        files.Live.Execute(schema);
        files.Mistake(() => files.Live.Execute(write));
        Assert.True(files.Plan().IsComplete);

        files.Live.Execute(meanwhile);

        Assert.NotNull(files.TryWrite(files.Script));
    }

    [Theory]
    [InlineData(500123, 900456)]
    [InlineData(4711, 4712)]
    [InlineData(10, 20)]
    public void A_rowid_that_the_application_chose_is_not_replaced(int ann, int bob)
    {
        using UndoneWrite undone = UndoneWrite.Of(
            $"CREATE TABLE u(id INTEGER PRIMARY KEY, name); INSERT INTO u VALUES ({ann}, 'ann'), ({bob}, 'bob');",
            "DELETE FROM u;",
            $"INSERT INTO u VALUES ({ann}, 'Ann');"
        );

        Assert.Equal($"{ann}|Ann {bob}|bob", undone.Read("u"));
        Assert.Equal([$"id={ann}: a newer row uses the same key"], undone.Reasons("u"));
    }

    [Theory]
    [InlineData(
        "id INTEGER PRIMARY KEY, name TEXT UNIQUE",
        "DELETE FROM p; INSERT INTO p(name) VALUES ('go'), ('perl'), ('rust');"
    )]
    [InlineData(
        "id INTEGER PRIMARY KEY AUTOINCREMENT, name",
        "DELETE FROM p WHERE id > 1; CREATE TABLE n(id INTEGER PRIMARY KEY AUTOINCREMENT, name, age);"
            + "INSERT INTO n(id, name) SELECT * FROM p; DROP TABLE p; ALTER TABLE n RENAME TO p;"
            + "INSERT INTO p(name) VALUES ('perl'), ('lua');"
    )]
    public void A_row_is_not_restored_to_a_parent_in_a_reloaded_table(string columns, string later)
    {
        using UndoneWrite undone = UndoneWrite.Of(
            $"CREATE TABLE p({columns}); CREATE TABLE c(p REFERENCES p);"
                + "INSERT INTO p(name) VALUES ('go'), ('java'), ('rust'); INSERT INTO c VALUES (1), (2);",
            "DELETE FROM c;",
            later
        );

        Assert.Equal("1", undone.Read("c"));
        Assert.Equal((1, 0, 1), undone.Counts("c"));
    }

    [Fact]
    public void An_undeclared_reference_is_not_restored_to_a_reused_rowid()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            Posts,
            "DELETE FROM comments; DELETE FROM posts;",
            "INSERT INTO posts(title) VALUES ('new');"
        );

        Assert.Equal("2|1|1", undone.Read("comments"));
        Assert.Contains(
            "owner_id has no foreign key",
            Assert.Single(undone.Reasons("comments")),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void The_script_does_not_grow_with_the_parents_and_planning_stops_at_the_size_limit()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            "CREATE TABLE posts(id INTEGER PRIMARY KEY, image); CREATE TABLE likes(post REFERENCES posts);"
                + "INSERT INTO posts(image) VALUES (randomblob(20000)), (hex(randomblob(20000)));"
                + "INSERT INTO likes SELECT id FROM posts;",
            "DELETE FROM likes;",
            ""
        );
        Assert.Equal("1 2", undone.Read("likes"));
        Assert.InRange(undone.Files.Script.Length, 1, 10_000);
        undone.Files.Mistake(() => undone.Files.Live.Execute("DELETE FROM likes; DELETE FROM posts"), entry: 9);

        DatabaseFileException error = Assert.Throws<DatabaseFileException>(() =>
            undone.Files.Plan(9, bytesMax: 10_000)
        );

        Assert.IsType<UndoTooLargeException>(error.InnerException);
    }

    [Fact]
    public void A_preview_that_exceeds_the_memory_budget_fails_and_returns_its_memory()
    {
        using UndoneWrite undone = UndoneWrite.Of("CREATE TABLE t(a); INSERT INTO t VALUES (1);", "DELETE FROM t;", "");
        undone.Files.Live.Execute("INSERT INTO t VALUES (zeroblob(2000000))");
        undone.Files.Mistake(() => undone.Files.Live.Execute("DELETE FROM t"), entry: 9);

        // SQLite's share of this budget is 2 MiB.
        var memory = new SqliteMemory(new MemoryShares(166 << 20));
        DatabaseFileException error = Assert.Throws<DatabaseFileException>(() => undone.Files.Plan(9, memory: memory));

        Assert.Equal((MemoryErrors.Undo, 0), (error.Message, memory.Used));
    }

    [Fact]
    public void A_virtual_table_is_not_written_from_a_table_whose_write_is_suspended()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            "CREATE TABLE d(id TEXT PRIMARY KEY, body); CREATE VIRTUAL TABLE f USING fts5(body);"
                + "CREATE TABLE m(n INTEGER PRIMARY KEY, doc REFERENCES d DEFERRABLE INITIALLY DEFERRED);"
                + "CREATE TRIGGER i AFTER INSERT ON d BEGIN INSERT INTO m(doc) VALUES (new.id);"
                + "INSERT INTO f(rowid, body) VALUES ((SELECT n FROM m WHERE doc = new.id), new.body); END;"
                + "CREATE TRIGGER x AFTER DELETE ON d BEGIN "
                + "DELETE FROM f WHERE rowid = (SELECT n FROM m WHERE doc = old.id);"
                + "DELETE FROM m WHERE doc = old.id; END; INSERT INTO d VALUES ('a', 'aa'), ('b', 'bb');",
            "DELETE FROM d WHERE id = 'a';",
            ""
        );

        Assert.Equal(("a|aa b|bb", "bb"), (undone.Read("d"), undone.Read("f")));
        Assert.Contains("rebuild it", undone.Table("f").Omission, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(
        "ALTER TABLE p RENAME price TO dollars; ALTER TABLE p ADD price; UPDATE p SET price = dollars * 100;",
        "2|7|700"
    )]
    [InlineData(
        "CREATE TABLE n(id INTEGER PRIMARY KEY, note, price); INSERT INTO n(id, price) SELECT * FROM p;"
            + "DROP TABLE p; ALTER TABLE n RENAME TO p;",
        "1||5 2||7"
    )]
    public void A_value_is_restored_to_a_moved_column_but_not_to_another_with_its_name(string later, string expected)
    {
        using UndoneWrite undone = UndoneWrite.Of(
            "CREATE TABLE p(id INTEGER PRIMARY KEY, price); INSERT INTO p VALUES (1, 5), (2, 7);",
            "DELETE FROM p WHERE id = 1;",
            later
        );

        Assert.Equal(expected, undone.Read("p"));
    }

    [Fact]
    public void A_rowid_that_is_not_the_key_changes_only_if_it_is_taken_and_the_plan_lists_it()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            "CREATE TABLE k(id TEXT PRIMARY KEY); INSERT INTO k VALUES ('k1'), ('k2'), ('k3');",
            "DELETE FROM k;",
            "INSERT INTO k VALUES ('new');"
        );

        Assert.Equal(
            ["new", "k2", "k3", "k1"],
            undone.Files.Query("SELECT id FROM k ORDER BY rowid").Select(static row => row[0])
        );
        Assert.Equal(new Dictionary<string, long> { ["rowid=1"] = 4 }, undone.Table("k").NewRowIds);
    }

    [Theory]
    [InlineData("pending", "pending")]
    [InlineData("[in work]", "in work")]
    [InlineData("true", "1")]
    public void A_default_can_be_an_identifier(string definition, string value)
    {
        using UndoneWrite undone = UndoneWrite.Of(
            "CREATE TABLE t(v); INSERT INTO t VALUES (5);",
            "UPDATE t SET v = 0;",
            $"ALTER TABLE t ADD COLUMN s DEFAULT {definition};"
        );

        Assert.Equal($"5|{value}", undone.Read("t"));
    }

    [Fact]
    public void A_redefined_view_is_reported()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            "CREATE VIEW v AS SELECT 1;",
            "DROP VIEW v; CREATE VIEW v AS SELECT 2;",
            ""
        );

        Assert.Contains("redefined the view v", undone.Table("v").Omission, StringComparison.Ordinal);
    }

    [Fact]
    public void The_side_table_names_the_new_rowid_of_a_parent()
    {
        using UndoneWrite undone = UndoneWrite.Of(
            Users + "CREATE UNIQUE INDEX items ON o(item);",
            "DELETE FROM u;",
            "INSERT INTO u(who) VALUES ('eve'); INSERT INTO o(u, item) VALUES (1, 'of ann');"
        );

        Assert.EndsWith(
            "that u references has the new rowid 3",
            undone.Read("graft_undo_7_o"),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("id + 100", "101|a 102|b 103|c")]
    [InlineData("id - 1", "0|a 1|b 2|c")]
    public void Rows_whose_keys_changed_are_not_duplicated(string key, string expected)
    {
        using UndoneWrite undone = UndoneWrite.Of(
            "CREATE TABLE t(id INTEGER PRIMARY KEY, v); INSERT INTO t(v) VALUES ('a'), ('b'), ('c');",
            $"UPDATE t SET id = {key};",
            ""
        );
        Assert.Equal(expected, undone.Read("t"));
        Assert.Equal((0, 0, 3), undone.Counts("t"));
        undone.Files.Live.Execute("DELETE FROM t WHERE id NOT BETWEEN 1 AND 3");

        Assert.True(undone.Files.Plan().IsComplete);

        Assert.Null(undone.Files.TryWrite(undone.Files.Script));
        Assert.Equal("1|a 2|b 3|c", undone.Read("t"));
    }
}
