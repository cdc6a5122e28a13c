using Graft.Consensus;
using Graft.Network;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Tests replicated accounts and the permission checks on their statements (docs/internals/security.md).
/// </summary>
public sealed class AccountTests
{
    private const string Schema = """
        CREATE TABLE t(a INTEGER PRIMARY KEY, b UNIQUE, c);
        CREATE TABLE s(x, y);
        CREATE TABLE copy(x, y);
        CREATE TABLE log(m);
        CREATE TABLE parent(id INTEGER PRIMARY KEY);
        CREATE TABLE child(id INTEGER PRIMARY KEY, p REFERENCES parent ON DELETE CASCADE);
        CREATE TABLE hooked(a);
        CREATE VIEW v AS SELECT x FROM s WHERE y > 0;
        CREATE VIEW u AS SELECT x FROM s UNION ALL SELECT b FROM t;
        CREATE VIEW vv AS SELECT x FROM v;
        CREATE TRIGGER noted AFTER INSERT ON hooked BEGIN INSERT INTO log SELECT max(x) FROM s; END;
        CREATE TRIGGER through INSTEAD OF INSERT ON v BEGIN INSERT INTO s VALUES(new.x, 1); END;
        CREATE TRIGGER taken INSTEAD OF UPDATE ON v BEGIN INSERT INTO log SELECT count(*) FROM u; END;
        CREATE VIEW counted AS SELECT count(*) AS x FROM (SELECT x FROM s);
        CREATE VIEW named AS WITH big AS (SELECT x FROM s WHERE x > 1) SELECT x FROM big;
        CREATE TABLE numbered(id INTEGER PRIMARY KEY AUTOINCREMENT, a);
        CREATE TABLE listed(type TEXT, name TEXT, tbl_name TEXT, rootpage INT, sql TEXT);
        CREATE TABLE pragma_wages(x);
        CREATE TABLE json_tree(x);
        CREATE TABLE n(i);
        CREATE VIRTUAL TABLE f USING fts5(body);
        INSERT INTO s VALUES(1, 1), (2, 0);
        INSERT INTO t VALUES(1, 2, 3);
        INSERT INTO parent VALUES(1);
        INSERT INTO f VALUES('one two');
        """;

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("read:t", "SELECT a FROM t", "")]
    [InlineData("read:t", "SELECT count(*) FROM t", "")]
    [InlineData("read:T", "SELECT a FROM main.T", "")]
    [InlineData("read", "SELECT x FROM s", "")]
    [InlineData("write:t", "SELECT a FROM t", "read:t")]
    [InlineData("read:t", "SELECT x FROM s", "read:s")]
    [InlineData("read:t", "SELECT count(*) FROM s", "read:s")]
    [InlineData("read:t", "SELECT a FROM t; SELECT x FROM s", "read:s")]
    [InlineData("read:t", "SELECT a FROM t WHERE EXISTS(SELECT 1 FROM s)", "read:s")]
    [InlineData("read:t", "SELECT a FROM t ORDER BY (SELECT max(x) FROM s)", "read:s")]
    [InlineData("read:t", "SELECT a FROM t UNION SELECT x FROM s", "read:s")]
    [InlineData("read:t", "SELECT x FROM (SELECT x FROM s) AS t", "read:s")]
    [InlineData("read:t", "SELECT name FROM sqlite_master", "read:sqlite_master")]
    [InlineData("read:t", "PRAGMA table_info(t)", "")]
    [InlineData("read:t", "PRAGMA table_info(s)", "read:s")]
    [InlineData("read:t", "PRAGMA read_uncommitted; PRAGMA foreign_keys=ON", "")]
    [InlineData("read:t", "PRAGMA page_count", "requires")]
    [InlineData("read:t", "SELECT name FROM pragma_table_info('s')", "read:s")]
    [InlineData("read:t", "SELECT value FROM json_each('[1]')", "")]
    [InlineData("read:f", "SELECT body FROM f WHERE f MATCH 'two'", "")]
    [InlineData("read:t", "SELECT body FROM f WHERE f MATCH 'two'", "read:f")]
    [InlineData("read:t", "SELECT * FROM f_content", "read:f_content")]
    // SQLite's authorizer does not report columns that a USING or NATURAL join compares.
    [InlineData("read:t", "SELECT 1 FROM (SELECT 1 AS x) JOIN s USING(x)", "read:s")]
    [InlineData("read:t", "SELECT x FROM (SELECT 1 AS x WHERE 0) FULL JOIN s USING(x)", "read:s")]
    [InlineData("read:t", "SELECT 1 FROM (SELECT 1 AS x) NATURAL JOIN \uFEFFs", "read:s")]
    [InlineData("read:t", "SELECT 1 FROM (SELECT 1 AS x) JOIN v USING(x)", "read:v")]
    [InlineData("read:t", "SELECT 1 FROM (SELECT 1 AS x) JOIN named USING(x)", "read:named")]
    [InlineData("read:t", "SELECT 1 FROM (SELECT 'one two' AS body) JOIN f USING(body)", "read:f")]
    [InlineData("read:v", "SELECT s.x FROM v JOIN s USING(x)", "read:s")]
    [InlineData("read:v", "SELECT count(*) FROM v JOIN s USING(x)", "read:s")]
    [InlineData("read:t,read:v", "SELECT x FROM (SELECT a AS x FROM t) JOIN v USING(x)", "")]
    [InlineData("read:t", "SELECT rtreecheck('s')", "requires")]
    // Only SQLite's built-in tables with these names need no permission.
    [InlineData("read:t", "SELECT x FROM pragma_wages", "read:pragma_wages")]
    [InlineData("read:t", "SELECT x FROM json_tree", "read:json_tree")]
    // A view reads with its creator's rights and requires its own permission.
    [InlineData("read:v", "SELECT x FROM v", "")]
    [InlineData("read:v", "SELECT count(*) FROM v", "")]
    [InlineData("read:v", "SELECT x FROM s", "read:s")]
    [InlineData("read:t", "SELECT x FROM v", "read:v")]
    [InlineData("read:t", "SELECT count(*) FROM v", "read:v")]
    [InlineData("read:t", "SELECT count(*) FROM u", "read:u")]
    [InlineData("read:u", "SELECT x FROM u", "")]
    [InlineData("read:vv", "SELECT x FROM vv", "")]
    [InlineData("read:vv", "SELECT vv.x FROM vv, v", "read:v")]
    [InlineData("read:v", "SELECT s.x FROM v AS s", "")]
    [InlineData("read:counted", "SELECT x FROM counted", "")]
    [InlineData("read:named", "SELECT count(*) FROM named", "")]
    [InlineData("read:t", "SELECT count(*) FROM counted", "read:counted")]
    [InlineData("read:t", "SELECT 1 FROM named", "read:named")]
    // A common table expression can shadow a view's name but does not get its rights.
    [InlineData("read:v", "WITH v AS (SELECT x, y FROM s) SELECT * FROM v", "read:s")]
    [InlineData("read:v", "with\nv(x) as (select y from s) select count(*) from v", "read:s")]
    [InlineData("read:v", "SELECT * FROM (WITH v AS (SELECT y FROM s) SELECT y FROM v)", "read:s")]
    [InlineData("read:t", "WITH r AS (SELECT a FROM t) SELECT a FROM r", "")]
    [InlineData("read:v,read:t", "WITH r AS (SELECT a FROM t) SELECT a, x FROM r, v", "")]
    [InlineData("read:t", "WITH s AS (SELECT a FROM t) SELECT count(*) FROM s", "")]
    [InlineData(
        "read:t",
        "WITH RECURSIVE n(i) AS (SELECT a FROM t UNION ALL SELECT i + 1 FROM n WHERE i < 3) SELECT count(*) FROM n",
        ""
    )]
    [InlineData("read:t", "WITH r AS (SELECT i FROM n) SELECT count(*) FROM r", "read:n")]
    public async Task A_query_sees_what_its_account_may_read(string permissions, string sql, string lacking)
    {
        await using TestDatabase database = await OpenAsync(permissions);

        SqlAnswer answer = await database.QueryAsync(new SqlQuery([new SqlStatement(sql)]) { User = "ada" });

        AssertLacks(lacking, answer);
    }

    /// <summary>SQLite skips the BOM, so the name refers to the statement's own CTE, not to the schema table.</summary>
    [Fact]
    public async Task A_cte_named_with_a_bom_does_not_expose_the_schema()
    {
        const string Sql =
            "SELECT * FROM (WITH \uFEFFsqlite_master AS (SELECT 1 AS name, 2 AS sql) "
            + "SELECT name, sql /*rowid*/ FROM sqlite_master)";
        await using TestDatabase database = await OpenAsync("read:t");

        SqlAnswer answer = await database.QueryAsync(new SqlQuery([new SqlStatement(Sql)]) { User = "ada" });

        Assert.Equal("1|2", TestDatabase.Text(answer));
    }

    // Naming a missing permission would make an administrator grant it in vain, and could reveal which tables a trigger
    // writes.
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("INSERT INTO t VALUES(5, 6, 7)")]
    [InlineData("INSERT INTO hooked VALUES(1)")]
    [InlineData("INSERT INTO t(b) SELECT x FROM s")]
    [InlineData("DELETE FROM s")]
    [InlineData("CREATE TABLE more(a)")]
    [InlineData("ANALYZE")]
    public async Task A_query_that_writes_fails_as_read_only_regardless_of_permissions(string sql)
    {
        await using TestDatabase database = await OpenAsync("read:t,write:t,write:hooked");

        SqlAnswer answer = await database.QueryAsync(new SqlQuery([new SqlStatement(sql)]) { User = "ada" });

        Assert.Equal(
            (ResultCode.ReadOnly, QueryErrors.ReadOnly),
            (answer.FirstFailure!.Code & 0xFF, answer.FirstFailure.Message)
        );
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("write:t", "INSERT INTO t VALUES(5, 6, 7)", "")]
    [InlineData("write:t", "UPDATE t SET c = 1", "")]
    [InlineData("write:t", "DELETE FROM t", "")]
    [InlineData("write", "INSERT INTO s VALUES(5, 6)", "")]
    [InlineData("read:t", "INSERT INTO t VALUES(5, 6, 7)", "write:t")]
    [InlineData("write:t", "UPDATE t SET c = 1 WHERE b = 2", "read:t")]
    [InlineData("write:t,read:t", "UPDATE t SET c = 1 WHERE b = 2", "")]
    [InlineData("write:t", "UPDATE t SET c = 1 RETURNING b", "read:t")]
    [InlineData("write:t", "INSERT INTO t VALUES(5, 6, 7) RETURNING c", "read:t")]
    [InlineData("write:t", "DELETE FROM t RETURNING *", "read:t")]
    [InlineData("write:t,read:t", "UPDATE t SET c = 1 RETURNING (SELECT x FROM s)", "read:s")]
    [InlineData("write:t", "INSERT INTO t(b) SELECT x FROM s", "read:s")]
    // SQLite copies these tables in bulk without reporting a read.
    [InlineData("write:copy", "INSERT INTO copy SELECT * FROM s", "read:s")]
    [InlineData("write:copy", "; -- all of it\n; INSERT INTO copy SELECT * FROM s", "read:s")]
    [InlineData("write:copy,read:copy", "REPLACE INTO copy SELECT * FROM s", "read:s")]
    [InlineData("write:copy,read:s", "INSERT INTO copy SELECT * FROM s", "")]
    [InlineData("write:copy,read:v", "INSERT INTO copy SELECT x, x FROM v; INSERT INTO copy SELECT * FROM s", "read:s")]
    [InlineData("write:listed", "INSERT INTO listed SELECT * FROM sqlite_master", "read:sqlite_master")]
    [InlineData(
        "write:copy",
        "INSERT INTO copy(x) SELECT x FROM (SELECT 1 AS x WHERE 0) FULL JOIN s USING(x)",
        "read:s"
    )]
    [InlineData("write:numbered", "INSERT INTO numbered(a) VALUES(1)", "")]
    [InlineData("write:t", "INSERT INTO t VALUES(1, 2, 3) ON CONFLICT(b) DO UPDATE SET c = excluded.c", "read:t")]
    [InlineData("write:t,read:t", "INSERT INTO t VALUES(1, 2, 3) ON CONFLICT(b) DO UPDATE SET c = excluded.c", "")]
    [InlineData(
        "write:t,read:t",
        "INSERT INTO t VALUES(1, 2, 3) ON CONFLICT(b) DO UPDATE SET c = (SELECT y FROM s)",
        "read:s"
    )]
    [InlineData("write:t,read:t", "UPDATE t SET c = y FROM s WHERE x = a", "read:s")]
    [InlineData("write:t", "REPLACE INTO s VALUES(1, 2)", "write:s")]
    [InlineData("write:f", "INSERT INTO f VALUES('three')", "")]
    [InlineData("write:t", "INSERT INTO f VALUES('three')", "write:f")]
    [InlineData("write:t,read", "PRAGMA user_version = 5", "write")]
    [InlineData("write", "PRAGMA user_version = 5", "")]
    // Triggers run with their creator's rights.
    [InlineData("write:hooked", "INSERT INTO hooked VALUES(1)", "")]
    [InlineData("write:hooked", "INSERT INTO log VALUES(1)", "write:log")]
    [InlineData("write:v", "INSERT INTO v VALUES(1)", "")]
    [InlineData("write:t", "INSERT INTO v VALUES(1)", "write:v")]
    [InlineData("write:v,read:v", "UPDATE v SET x = 1 WHERE x > 0", "")]
    [InlineData("write:v,read:v", "UPDATE v SET x = 1 WHERE (SELECT max(y) FROM s) > 0", "read:s")]
    [InlineData("write:hooked", "WITH r AS (SELECT 1) INSERT INTO hooked SELECT * FROM r", "")]
    [InlineData(
        "write:hooked,write:t",
        "WITH noted AS (SELECT x FROM s) INSERT INTO t(b) SELECT x FROM noted",
        "read:s"
    )]
    // A foreign key check reads the other table.
    [InlineData("write:child", "INSERT INTO child VALUES(1, 1)", "read:parent")]
    [InlineData("write:child,read:parent", "INSERT INTO child VALUES(1, 1)", "")]
    [InlineData("write:parent,read:parent,read:child", "DELETE FROM parent", "write:child")]
    // Views and triggers later run with their creator's rights, so schema changes need a separate permission.
    [InlineData("write", "CREATE TABLE more(a)", "schema")]
    [InlineData("write,read:t", "CREATE VIEW w AS SELECT * FROM s", "schema")]
    [InlineData(
        "write,read:t",
        "CREATE TRIGGER w AFTER INSERT ON t BEGIN INSERT INTO t SELECT * FROM s; END",
        "schema"
    )]
    [InlineData("write", "DROP TABLE t", "schema")]
    [InlineData("write", "ALTER TABLE t ADD COLUMN d", "schema")]
    [InlineData("write", "ANALYZE", "schema")]
    [InlineData("write", "VACUUM", "for all tables, which this command requires")]
    [InlineData("write:parent,read:parent", "PRAGMA foreign_keys = OFF; DELETE FROM parent", "schema")]
    public async Task A_write_requires_permissions(string permissions, string sql, string lacking)
    {
        await using TestDatabase database = await OpenAsync(permissions);

        SqlAnswer answer = (await database.ExecuteAsync(new SqlRequest([new SqlStatement(sql)]) { User = "ada" }))[0];

        AssertLacks(lacking, answer);
    }

    /// <summary>A trigger reads the rows that fire it with its creator's rights.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("UPDATE hooked SET a = 1", "")]
    [InlineData("DELETE FROM hooked", "")]
    [InlineData("UPDATE hooked SET a = 1 WHERE a = 2", "read:hooked")]
    [InlineData("DELETE FROM hooked WHERE a = 2", "read:hooked")]
    [InlineData("UPDATE hooked SET a = (SELECT max(x) FROM s)", "read:s")]
    [InlineData("UPDATE hooked SET a = (SELECT count(*) FROM s)", "read:s")]
    [InlineData("WITH marked AS (SELECT x FROM s) UPDATE hooked SET a = (SELECT max(x) FROM marked)", "read:hooked")]
    [InlineData(
        "WITH gone AS (SELECT count(*) AS n FROM s) DELETE FROM hooked WHERE (SELECT n FROM gone) > 1",
        "read:hooked"
    )]
    public async Task An_account_that_may_write_a_table_may_have_its_triggers_run(string sql, string lacking)
    {
        await using TestDatabase database = await OpenAsync("write:hooked");
        await database.ExecuteAsync(
            "CREATE TRIGGER marked AFTER UPDATE ON hooked BEGIN INSERT INTO log SELECT max(x) + new.a FROM s; END;"
                + " CREATE TRIGGER gone AFTER DELETE ON hooked BEGIN INSERT INTO log VALUES (old.a); END"
        );
        var request = new SqlRequest([new SqlStatement(sql)]) { User = "ada" };

        AssertLacks(lacking, (await database.ExecuteAsync(request))[0]);
    }

    [Fact]
    public async Task A_statement_prepared_by_another_user_is_authorized_again()
    {
        await using TestDatabase database = await OpenAsync("read:t");
        const string Sql = "INSERT INTO s VALUES(8, 9)";
        await database.ExecuteAsync(Sql);
        await database.QueryAsync("SELECT x FROM s");

        SqlAnswer written = (await database.ExecuteAsync(new SqlRequest([new SqlStatement(Sql)]) { User = "ada" }))[0];
        SqlAnswer read = await database.QueryAsync(
            new SqlQuery([new SqlStatement("SELECT x FROM s")]) { User = "ada" }
        );

        AssertLacks("write:s", written);
        AssertLacks("read:s", read);

        // The previous user's restrictions do not carry over to the next caller.
        Assert.Equal("changed 1 last 4", TestDatabase.Text(await database.ExecuteAsync(Sql)));
        Assert.Equal("4", await database.RowsAsync("SELECT count(*) FROM s"));
    }

    [Fact]
    public async Task Permissions_are_evaluated_at_the_entrys_log_position()
    {
        await using TestDatabase database = await OpenAsync("write:t");
        var insert = new SqlRequest([new SqlStatement("INSERT INTO t DEFAULT VALUES")]) { User = "ada" };
        AssertLacks("", (await database.ExecuteAsync(insert))[0]);

        await ChangeAsync(database, new AccountChange.Remove(database.Machine.Accounts.Revision, "ada"));
        SqlAnswer late = (await database.ExecuteAsync(insert))[0];

        Assert.Equal("error 23: user ada no longer exists", TestDatabase.Text(late));
    }

    [Fact]
    public async Task An_account_claimed_inside_a_command_is_ignored()
    {
        await using TestDatabase database = await OpenAsync("read:t");
        byte[] asRoot = SqlWire.Encode(new SqlRequest([new SqlStatement("DELETE FROM s")]) { User = "root" });

        ReadOnlyMemory<byte>[] answers = await database.ApplyCommandsAsync(
            SqlWire.CommandAs("ada", asRoot),
            SqlWire.CommandAs(
                "ada",
                SqlWire.Encode(new AccountChange.Remove(database.Machine.Accounts.Revision, "ada"))
            )
        );
        await database.CommitAsync();

        Assert.All(answers, static answer =>
            Assert.Contains(
                "ada lacks the permissions",
                SqlWire.DecodeAnswer(answer).Refusal!.Message,
                StringComparison.Ordinal
            )
        );
        Assert.Equal("2", await database.RowsAsync("SELECT count(*) FROM s"));
    }

    [Fact]
    public async Task An_account_change_with_a_stale_revision_is_rejected()
    {
        await using TestDatabase database = await OpenAsync("read:t");
        ulong seen = database.Machine.Accounts.Revision;
        await ChangeAsync(database, new AccountChange.Put(seen, "bob", AccountRights.None, null));

        SqlAnswer late = await ApplyAsync(database, new AccountChange.Put(seen, "ada", AccountRights.None, null));

        Assert.Contains("modified concurrently", late.Refusal!.Message, StringComparison.Ordinal);
        Assert.Equal("read:t", database.Machine.Accounts.Accounts["ada"].Rights.ToString());
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Accounts_outlive_a_restart_a_snapshot_and_a_load_and_are_in_no_backup()
    {
        await using TestDatabase database = await OpenAsync("read:t");
        (string text, string id, Verifier verifier) = Credential.NewToken();
        Credential.TryReadToken(text, out _, out string secret);
        await ChangeAsync(
            database,
            new AccountChange.AddToken(
                database.Machine.Accounts.Revision,
                new AccountToken(id, "ada", "for a test", null, verifier)
            )
        );
        AssertThere(database.Machine.Accounts);

        await database.ReopenAsync();
        AssertThere(database.Machine.Accounts);

        await using TestDatabase other = await TestDatabase.OpenAsync();
        await other.RestoreAsync(await database.ImageAsync(), database.Index);
        AssertThere(other.Machine.Accounts);

        // The loaded file comes from a cluster with different accounts.
        await using TestDatabase foreign = await OpenAsync("admin");
        Assert.Null((await SnapshotTests.LoadAsync(database, await BackupAsync(foreign))).Refusal);
        AssertThere(database.Machine.Accounts);
        Assert.Equal("read:t", database.Machine.Accounts.Accounts["ada"].Rights.ToString());

        string bytes = System.Text.Encoding.Latin1.GetString(await BackupAsync(database));
        Assert.DoesNotContain(Convert.ToHexStringLower(verifier.ClientHash.Span), bytes, StringComparison.Ordinal);
        Assert.DoesNotContain("user ada", bytes, StringComparison.Ordinal);

        void AssertThere(AccountList list)
        {
            Assert.True(list.Accounts["ada"].Password!.Matches("correct horse"));
            Assert.False(list.Accounts["ada"].Password!.Matches("correct house"));
            Assert.True(list.Tokens[id].Secret!.Matches(secret));
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Nothing_of_a_password_stays_in_the_file_when_it_is_changed_or_its_user_removed()
    {
        await using TestDatabase database = await OpenAsync("read:t");
        string old = Convert.ToHexStringLower(database.Machine.Accounts.Accounts["ada"].Password!.ClientHash.Span);
        await ChangeAsync(
            database,
            new AccountChange.Put(
                database.Machine.Accounts.Revision,
                "ada",
                AccountRights.None,
                Verifier.OfPassword("another one")
            )
        );
        string changed = Convert.ToHexStringLower(database.Machine.Accounts.Accounts["ada"].Password!.ClientHash.Span);
        Assert.Contains(changed, await ImageTextAsync(), StringComparison.Ordinal);
        await ChangeAsync(database, new AccountChange.Remove(database.Machine.Accounts.Revision, "ada"));

        Assert.DoesNotContain(old, await ImageTextAsync(), StringComparison.Ordinal);
        Assert.DoesNotContain(changed, await ImageTextAsync(), StringComparison.Ordinal);

        async Task<string> ImageTextAsync() => System.Text.Encoding.Latin1.GetString(await database.ImageAsync());
    }

    [Fact]
    public async Task Removing_a_user_removes_its_tokens()
    {
        await using TestDatabase database = await OpenAsync("read:t");
        (_, string id, Verifier verifier) = Credential.NewToken();
        await ChangeAsync(
            database,
            new AccountChange.AddToken(
                database.Machine.Accounts.Revision,
                new AccountToken(id, "ada", "", null, verifier)
            )
        );

        await ChangeAsync(database, new AccountChange.Remove(database.Machine.Accounts.Revision, "ada"));

        Assert.Empty(database.Machine.Accounts.Accounts);
        Assert.Empty(database.Machine.Accounts.Tokens);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task The_account_list_shows_that_a_password_is_set_but_omits_its_verifier()
    {
        await using TestDatabase database = await OpenAsync("read:t,write,admin");

        AccountList told = SqlWire.DecodeAccounts(
            await database.Machine.QueryAsync(SqlWire.EncodeAccountsQuery(), TestContext.Current.CancellationToken)
        );

        Account ada = Assert.Single(told.Accounts.Values);
        Assert.Equal(["admin", "write", "read:t"], ada.Rights.Names);
        Assert.NotNull(ada.Password);
        Assert.False(ada.Password.Matches("correct horse"));
        Assert.True(ada.Password.Salt.IsEmpty);
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_malformed_account_change_throws_only_a_format_exception()
    {
        var random = new SeededRandom(20261218);
        byte[] sound = SqlWire.Encode(
            new AccountChange.Put(
                7,
                "ada",
                AccountRights.None.Change("read:t", isGranted: true)!,
                Verifier.OfSecret("x")
            )
        )[2..];
        for (int round = 0; round < 20_000; round++)
        {
            byte[] bytes = sound[..random.Next(0, sound.Length)];
            for (int flips = random.Next(0, 3); flips > 0 && bytes.Length > 0; flips--)
            {
                bytes[random.Next(0, bytes.Length - 1)] = (byte)random.Next(0, 255);
            }

            try
            {
                AccountCodec.ReadChange(bytes);
            }
            catch (SqlFormatException)
            {
                // The only permitted exception.
            }
        }
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("SELECT value FROM _graft_setting")]
    [InlineData("SELECT value FROM (SELECT 1 AS value WHERE 0) FULL JOIN _graft_setting USING(value)")]
    [InlineData("SELECT 1 FROM (SELECT 'user ada' AS name) NATURAL JOIN _GRAFT_setting")]
    [InlineData("SELECT value FROM peek")]
    [InlineData("SELECT value FROM silent")]
    [InlineData("SELECT value FROM further")]
    [InlineData("SELECT value FROM leak")]
    [InlineData("SELECT data FROM sqlite_dbpage")]
    [InlineData("INSERT INTO _graft_setting VALUES('user eve', '')")]
    [InlineData("INSERT INTO bell VALUES(1)")]
    [InlineData("INSERT INTO copied SELECT * FROM _graft_setting")]
    [InlineData("INSERT INTO gong VALUES(1)")]
    public async Task Accounts_are_not_accessible_through_sql(string sql)
    {
        await using TestDatabase database = await OpenAsync("read:t");
        foreach (string made in Planted)
        {
            Assert.Null((await database.ExecuteAsync(made)).FirstFailure);
        }

        Assert.Matches("reserved for Graft|no such table: sqlite_dbpage|can't modify", await database.RowsAsync(sql));
        Assert.Matches(
            "reserved for Graft|isn't allowed|no such table: sqlite_dbpage",
            TestDatabase.Text(await database.ExecuteAsync(sql))
        );
        Assert.Equal("ada", Assert.Single(database.Machine.Accounts.Accounts.Keys));
    }

    // A full-text index caches the statement that reads its content. An integrity check prepares that statement, and a
    // dump reads its rows.
    [Fact]
    public async Task No_check_and_no_dump_shows_accounts()
    {
        await using TestDatabase database = await OpenAsync("read:t");
        foreach (string made in Planted)
        {
            await database.ExecuteAsync(made);
        }

        Assert.DoesNotContain(
            "user ada",
            await database.RowsAsync("PRAGMA integrity_check; SELECT * FROM leak; SELECT * FROM plain"),
            StringComparison.Ordinal
        );
        using var dump = new MemoryStream();
        await database.Machine.DumpAsync(dump, ["leak", "plain", "further"], TestContext.Current.CancellationToken);
        string text = System.Text.Encoding.UTF8.GetString(dump.ToArray());
        Assert.Contains("CREATE VIRTUAL TABLE leak", text, StringComparison.Ordinal);
        Assert.DoesNotContain("user ada", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_schema_is_copied_without_the_pages_in_it_which_differ_between_nodes()
    {
        await using TestDatabase database = await OpenAsync("read:t", ReplicationMode.Statements);

        Assert.Contains(
            "select the other columns by name",
            TestDatabase.Text(await database.ExecuteAsync("INSERT INTO listed SELECT * FROM sqlite_master")),
            StringComparison.Ordinal
        );
        Assert.Null(
            (
                await database.ExecuteAsync(
                    "INSERT INTO listed SELECT type, name, tbl_name, rootpage, sql FROM sqlite_master"
                )
            ).FirstFailure
        );
        Assert.Equal("0", await database.RowsAsync("SELECT count(rootpage) FROM listed"));
    }

    [Fact]
    public async Task The_schema_is_copied_with_its_root_pages_when_all_nodes_have_the_same_pages()
    {
        await using TestDatabase database = await OpenAsync("read:t");

        Assert.Null((await database.ExecuteAsync("INSERT INTO listed SELECT * FROM sqlite_master")).FirstFailure);

        Assert.Equal(
            await database.RowsAsync("SELECT rootpage FROM sqlite_master WHERE name = 't'"),
            await database.RowsAsync("SELECT rootpage FROM listed WHERE name = 't'")
        );
    }

    private static async Task<byte[]> BackupAsync(TestDatabase database)
    {
        using var backup = new MemoryStream();
        await database.Machine.BackupAsync(backup, vacuum: false, TestContext.Current.CancellationToken);
        return backup.ToArray();
    }

    private static async Task<TestDatabase> OpenAsync(
        string permissions,
        ReplicationMode mode = ReplicationMode.Effects
    )
    {
        TestDatabase database = await TestDatabase.OpenAsync(mode);
        await database.ExecuteAsync(Schema);
        AccountRights rights = permissions
            .Split(',')
            .Aggregate(AccountRights.None, static (so, permission) => so.Change(permission, isGranted: true)!);
        await ChangeAsync(database, new AccountChange.Put(0, "ada", rights, AdasPassword.Value));
        return database;
    }

    private static readonly string[] Planted =
    [
        "CREATE TABLE copied(name TEXT PRIMARY KEY, value) WITHOUT ROWID; CREATE TABLE bell(x); CREATE TABLE gong(x)",
        "CREATE VIEW peek AS SELECT * FROM _graft_setting",
        "CREATE VIEW silent AS SELECT 1 AS id, value FROM (SELECT 1 AS value WHERE 0) FULL JOIN "
            + "_graft_setting USING(value)",
        "CREATE VIEW further AS SELECT 1 AS id, value FROM (SELECT 1 AS value WHERE 0) FULL JOIN silent USING(value)",
        "CREATE VIRTUAL TABLE leak USING fts5(value, content='further', content_rowid='id')",
        "CREATE VIRTUAL TABLE plain USING fts5(name, content='peek', content_rowid='name')",
        "CREATE TRIGGER rung AFTER INSERT ON bell BEGIN INSERT INTO _graft_setting VALUES('user eve', ''); END",
        "CREATE TRIGGER struck AFTER INSERT ON gong BEGIN INSERT INTO copied SELECT * FROM _graft_setting; END",
    ];

    // Hashing a password takes about 100 ms, so do it once.
    private static readonly Lazy<Verifier> AdasPassword = new(static () => Verifier.OfPassword("correct horse"));

    private static async Task ChangeAsync(TestDatabase database, AccountChange change) =>
        Assert.Null((await ApplyAsync(database, change)).Refusal);

    private static async Task<SqlAnswer> ApplyAsync(TestDatabase database, AccountChange change)
    {
        ReadOnlyMemory<byte>[] answers = await database.ApplyCommandsAsync(SqlWire.Encode(change));
        await database.CommitAsync();
        return SqlWire.DecodeAnswer(answers[0]);
    }

    private static void AssertLacks(string lacking, SqlAnswer answer)
    {
        string text = TestDatabase.Text(answer);
        if (lacking.Length == 0)
        {
            Assert.DoesNotContain("error", text, StringComparison.Ordinal);
        }
        else
        {
            Assert.Contains("ada lacks the permission", text, StringComparison.Ordinal);
            Assert.EndsWith(
                lacking == "schema" ? "which schema changes require" : lacking,
                text,
                StringComparison.Ordinal
            );
        }
    }
}
