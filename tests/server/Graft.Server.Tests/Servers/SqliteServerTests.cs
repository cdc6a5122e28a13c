using System.Globalization;
using System.IO.Compression;
using System.Net.Sockets;
using System.Runtime.ExceptionServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Graft.Sqlite;
using Graft.Testing;

namespace Graft.Server.Tests;

/// <summary>
/// Tests the rqlite API against the real database: compatible behavior, and rqlite bugs that Graft avoids.
/// </summary>
public sealed class SqliteServerTests : IAsyncLifetime
{
    private SqliteServer _server = null!;

    private HttpCaller Client => _server.Client;

    public async ValueTask InitializeAsync() => _server = await SqliteServer.StartAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task Status_says_which_SQLite_and_which_rules_are_in_force()
    {
        SqliteStateMachine machine = _server.Server.Database.Machine;

        Assert.Equal($"200 \"{machine.LibraryVersion}\"", await Client.GetAsync("/status?key=store.sqlite3.version"));
        Assert.Equal($"200 {machine.SqlRulesVersion}", await Client.GetAsync("/status?key=store.sqlite3.sql_rules"));
    }

    /// <summary>The queries that SQLAlchemy, Django, Rails and others use to list tables.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(
        "SELECT name FROM sqlite_master WHERE type='table' AND name NOT LIKE 'sqlite~_%' ESCAPE '~' ORDER BY name",
        "[[\"t\"]]"
    )]
    [InlineData(
        "SELECT m.name AS table_name, type FROM \\\"main\\\".sqlite_schema m WHERE type IN ('table','view') AND NOT "
            + "name='sqlite_sequence'",
        "[[\"t\",\"table\"]]"
    )]
    [InlineData("SELECT sql FROM (SELECT * FROM sqlite_master) WHERE type='table'", "[[\"CREATE TABLE t(a)\"]]")]
    [InlineData(
        "SELECT name FROM pragma_table_list WHERE schema='main' AND name NOT LIKE 'sqlite~_%' ESCAPE '~'",
        "[[\"t\"]]"
    )]
    public async Task Only_the_clients_own_tables_are_listed(string sql, string rows)
    {
        await Client.PostAsync("/db/execute", """["CREATE TABLE t(a)"]""");

        Assert.EndsWith(
            $"\"values\":{rows}}}]}}",
            await Client.PostAsync("/db/query", $"[\"{sql}\"]"),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("writable_schema", "0")]
    [InlineData("secure_delete", "0")]
    public async Task A_setting_of_SQLite_can_be_read_and_not_set(string pragma, string value)
    {
        Assert.EndsWith(
            $"[[{value}]]}}]}}",
            await Client.PostAsync("/db/query", $"[\"PRAGMA {pragma}\"]"),
            StringComparison.Ordinal
        );
        Assert.Contains(
            $"PRAGMA {pragma} isn't allowed here",
            await Client.PostAsync("/db/query", $"[\"PRAGMA {pragma}=1\"]"),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_loaded_dump_says_how_many_rows_its_last_change_has_affected()
    {
        const string Dump = "BEGIN TRANSACTION; CREATE TABLE t(a); INSERT INTO t VALUES(1),(2); COMMIT;";

        Assert.Equal(
            """200 {"results":[{"last_insert_id":2,"rows_affected":2}]}""",
            await Client.AskAsync(HttpMethod.Post, "/db/load", Dump, "text/plain")
        );
    }

    [Fact]
    public async Task Tables_are_made_filled_and_read()
    {
        Assert.Equal(
            """200 {"results":[{}]}""",
            await Client.PostAsync(
                "/db/execute",
                """["CREATE TABLE foo (id INTEGER NOT NULL PRIMARY KEY, name TEXT, age INTEGER)"]"""
            )
        );
        Assert.Equal(
            """200 {"results":[{"last_insert_id":1,"rows_affected":1},{"last_insert_id":2,"rows_affected":1}]}""",
            await Client.PostAsync(
                "/db/execute",
                """[["INSERT INTO foo(name, age) VALUES(?, ?)","fiona",20],["INSERT INTO foo(name, age) """
                    + """VALUES(:name, $age)",{"name":"sinead","age":25}]]"""
            )
        );
        Assert.Equal(
            """200 {"results":[{"columns":["id","name","age"],"types":"""
                + """["integer","text","integer"],"values":[[1,"fiona",20],[2,"sinead",25]]}]}""",
            await Client.GetAsync("/db/query?q=SELECT%20*%20FROM%20foo")
        );
        Assert.Equal(
            """200 {"results":[{"types":{"age":"integer","id":"integer"},"rows":[{"age":20,"id":1}]}]}""",
            await Client.PostAsync("/db/query?associative", """[["SELECT id, age FROM foo WHERE name=?","fiona"]]""")
        );
        Assert.Equal(
            """200 {"results":[{"columns":["id"],"types":["integer"],"values":[[3]]}]}""",
            await Client.PostAsync("/db/execute", """["INSERT INTO foo(name) VALUES('x') RETURNING id"]""")
        );
        Assert.Equal(
            """200 {"results":[{"columns":["foo.id"],"types":["integer"]}]}""",
            await Client.GetAsync("/db/query?qualify_columns&q=SELECT+id+FROM+foo+f+WHERE+id>9")
        );
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("/db/execute")]
    [InlineData("/db/request")]
    public async Task An_unexpected_row_count_rolls_back_the_request(string path)
    {
        await Client.PostAsync("/db/execute", """["CREATE TABLE t(a)"]""");

        const string Request =
            """["INSERT INTO t VALUES (1)",["SELECT a FROM t",{"$expected_rows":2}],"INSERT INTO t VALUES (2)"]""";
        Assert.Equal(
            """200 {"results":[{"last_insert_id":1,"rows_affected":1},{"error":"expected a row count of 2, but it """
                + """was 1. Nothing was applied","expected_rows":2,"actual_rows":1}]}""",
            await Client.PostAsync(path, Request)
        );
        string rows = await Client.GetAsync("/db/query?q=SELECT+count(*)+FROM+t");
        Assert.EndsWith("[[0]]}]}", rows, StringComparison.Ordinal);
        Assert.StartsWith(
            "400 an expected row count isn't supported in a query",
            await Client.PostAsync("/db/query", """[["SELECT a FROM t",{"$expected_rows":2}]]"""),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Errors_are_SQLites_and_a_query_writes_nothing()
    {
        Assert.Equal(
            """200 {"results":[{"error":"near \"nonsense\": syntax error"}]}""",
            await Client.PostAsync("/db/execute", """["nonsense"]""")
        );
        Assert.Equal(
            """200 {"results":[{"error":"no such table: bar"}]}""",
            await Client.GetAsync("/db/query?q=SELECT+*+FROM+bar")
        );
        Assert.Equal(
            """200 {"results":[{"error":"attempt to change database via query operation"}]}""",
            await Client.PostAsync("/db/query", """["CREATE TABLE foo(a)"]""")
        );
        Assert.Equal("""200 {"results":[]}""", await Client.PostAsync("/db/execute", """[""]"""));
        Assert.Equal("""200 {"results":[{}]}""", await Client.PostAsync("/db/execute", """["-- nothing"]"""));
    }

    [Fact]
    public async Task A_transaction_of_reads_and_writes_is_undone_if_one_doesnt_even_compile()
    {
        await Client.PostAsync("/db/execute", """["CREATE TABLE t(a)"]""");

        string answer = await Client.PostAsync(
            "/db/request?transaction",
            """["INSERT INTO t VALUES(1)","SELECT * FROM missing","INSERT INTO t VALUES(2)"]"""
        );

        Assert.Equal(
            """200 {"results":[{"last_insert_id":1,"rows_affected":1},{"error":"no such table: missing"}]}""",
            answer
        );
        Assert.EndsWith(
            """[[0]]}]}""",
            await Client.GetAsync("/db/query?q=SELECT+count(*)+FROM+t"),
            StringComparison.Ordinal
        );
    }

    // Clients that store their schema version in user_version send all their statements to /db/request.
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("PRAGMA user_version = 6")]
    [InlineData("PRAGMA user_version(6)")]
    [InlineData("SELECT 1; PRAGMA user_version = 6")]
    public async Task A_pragma_assignment_is_a_write_on_the_unified_endpoint(string sql)
    {
        Assert.DoesNotContain(
            "error",
            await Client.PostAsync("/db/request", $"""["{sql}"]"""),
            StringComparison.Ordinal
        );

        Assert.EndsWith(
            """[[6]]}]}""",
            await Client.PostAsync("/db/request", """["PRAGMA user_version"]"""),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "attempt to change database via query operation",
            await Client.PostAsync("/db/query", $"""["{sql}"]"""),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Each_statement_of_a_text_is_run_and_the_text_has_one_result()
    {
        await Client.PostAsync("/db/execute", """["CREATE TABLE t(a)"]""");

        Assert.Equal(
            """200 {"results":[{"last_insert_id":2,"rows_affected":1},{"last_insert_id":3,"rows_affected":1}]}""",
            await Client.PostAsync(
                "/db/execute",
                """["INSERT INTO t VALUES(random()); INSERT INTO t VALUES(2)","INSERT INTO t VALUES(3)"]"""
            )
        );
        Assert.EndsWith(
            """[[3]]}]}""",
            await Client.GetAsync("/db/query?q=SELECT+count(*)+FROM+t"),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Values_come_back_as_they_went_in()
    {
        await Client.PostAsync("/db/execute", """["CREATE TABLE t(a)"]""");
        const string Row =
            """9007199254740993,{"$real":"1.0"},{"$real":"-Infinity"},{"$blob":"AP8="},{"$text":"/wA="},"x'00'",null""";
        await Client.PostAsync(
            "/db/execute?typing=lossless",
            $"[[\"INSERT INTO t VALUES (?),(?),(?),(?),(?),(?),(?)\",{Row}]]"
        );

        Assert.Equal(
            """200 {"results":[{"columns":["a"],"types":["integer"],"typing":"lossless","values":[["""
                + """{"$integer":"9007199254740993"}],[{"$real":"1.0"}],[{"$real":"-Infinity"}],["""
                + """{"$blob":"AP8="}],[{"$text":"/wA="}],["x'00'"],[null]]}]}""",
            await Client.GetAsync("/db/query?typing=lossless&q=SELECT+a+FROM+t")
        );
        Assert.Equal(
            """200 {"results":[{"columns":["a"],"types":["integer"],"values":[[9007199254740993],[1],"""
                + """["-Infinity"],["AP8="],["\ufffd\u0000"],["x'00'"],[null]]}]}""",
            await Client.GetAsync("/db/query?q=SELECT+a+FROM+t")
        );
    }

    [Fact]
    public async Task A_dump_is_loaded_and_undone_whole_if_it_fails()
    {
        const string Dump =
            "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\nCREATE TABLE t(a);\nINSERT INTO t VALUES(1);\nINSERT "
            + "INTO t VALUES(2);\nCOMMIT;\n";
        string loaded = await Client.AskAsync(HttpMethod.Post, "/db/load", Dump, "text/plain");
        string failed = await Client.AskAsync(
            HttpMethod.Post,
            "/db/load",
            "CREATE TABLE u(a); INSERT INTO missing VALUES(1);",
            "text/plain"
        );

        Assert.DoesNotContain("error", loaded, StringComparison.Ordinal);
        Assert.Equal(
            """400 {"results":[{"error":"no such table: missing","statement":1,"""
                + "\"sql\":\"INSERT INTO missing VALUES(1)\"}]}",
            failed
        );
        Assert.EndsWith(
            """[["t"]]}]}""",
            await Client.GetAsync(
                "/db/query?q=SELECT+name+FROM+sqlite_master+WHERE+type='table'+AND+name+NOT+LIKE+"
                    + "'\\_graft%25'+ESCAPE+'\\'"
            ),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("/db/execute")]
    [InlineData("/db/execute?queue&wait")]
    public async Task Tens_of_thousands_of_rows_go_in_one_request(string path)
    {
        await Client.PostAsync("/db/execute", """["CREATE TABLE t(a)"]""");

        string answer = await Client.PostAsync(
            $"{path}{(path.Contains('?', StringComparison.Ordinal) ? '&' : '?')}timeout={HangLimit.Argument}",
            "["
                + string.Join(',', Enumerable.Range(0, 50_000).Select(static i => $"[\"INSERT INTO t VALUES(?)\",{i}]"))
                + "]"
        );

        Assert.StartsWith(
            """200 {"results":[{"last_insert_id":1,"rows_affected":1},""",
            answer,
            StringComparison.Ordinal
        );
        Assert.EndsWith(
            "[[50000]]}]}",
            await Client.GetAsync("/db/query?q=SELECT+count(*)+FROM+t"),
            StringComparison.Ordinal
        );
    }

    /// <summary>Rows such as photos and documents can exceed the maximum size of a log entry.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("/db/execute")]
    [InlineData("/db/request")]
    [InlineData("/db/execute?queue&wait")]
    [InlineData("/db/load")]
    public async Task Every_write_endpoint_accepts_a_row_of_several_megabytes(string path)
    {
        await Client.PostAsync("/db/execute", """["CREATE TABLE t(a)"]""");
        string sql = $"INSERT INTO t VALUES('{new string('x', 3_000_000)}')";

        string answer =
            path == "/db/load"
                ? await Client.AskAsync(HttpMethod.Post, path, sql, "text/plain")
                : await Client.PostAsync(path, $"[\"{sql}\"]");

        Assert.StartsWith(
            """200 {"results":[{"last_insert_id":1,"rows_affected":1}]""",
            answer,
            StringComparison.Ordinal
        );
        Assert.EndsWith(
            "[[3000000]]}]}",
            await Client.GetAsync("/db/query?q=SELECT+length(a)+FROM+t"),
            StringComparison.Ordinal
        );
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_blob_of_several_megabytes_may_be_an_array_of_bytes()
    {
        await Client.PostAsync("/db/execute", """["CREATE TABLE t(a)"]""");

        Assert.DoesNotContain(
            "error",
            await Client.PostAsync(
                "/db/execute",
                $"[[\"INSERT INTO t VALUES(?)\",[{string.Join(',', Enumerable.Repeat('7', 3_000_000))}]]]"
            ),
            StringComparison.Ordinal
        );

        Assert.EndsWith(
            """[[3000000,"blob"]]}]}""",
            await Client.GetAsync("/db/query?q=SELECT+length(a),typeof(a)+FROM+t"),
            StringComparison.Ordinal
        );
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_dump_of_many_megabytes_is_loaded_as_a_whole_by_whatever_node()
    {
        await using SqliteServer first = await SqliteServer.StartAsync(configure: TestServer.BeCalm);
        await using SqliteServer follower = await SqliteServer.StartAsync(first);
        string[] rows =
        [
            .. Enumerable
                .Range(1, 30_000)
                .Select(static i => $"INSERT INTO t VALUES({i},'{new string('x', 80)}',1);\n"),
        ];
        string dump =
            "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\nCREATE TABLE u(a PRIMARY KEY);\nCREATE TABLE t(a, b, c "
            + $"REFERENCES u);\n{string.Concat(rows)}INSERT INTO u VALUES(1);\nCOMMIT;\n";

        string broken = await follower.Client.AskAsync(
            HttpMethod.Post,
            "/db/load",
            $"{dump}INSERT INTO missing VALUES(1);",
            "text/plain"
        );
        const string Error = "no such table: missing (in statement 30007 of the script: INSERT INTO missing VALUES(1))";
        Assert.Equal($$"""400 {"results":[{"error":"{{Error}}"}]}""", broken);
        string loaded = await follower.Client.AskAsync(HttpMethod.Post, "/db/load", dump, "text/plain");
        Assert.StartsWith("""200 {"results":[{""", loaded, StringComparison.Ordinal);
        Assert.DoesNotContain("error", loaded, StringComparison.Ordinal);

        foreach (SqliteServer server in (SqliteServer[])[first, follower])
        {
            Assert.EndsWith(
                "[[30000,450015000]]}]}",
                await server.Client.GetAsync("/db/query?q=SELECT+count(*),sum(t.a)+FROM+t+JOIN+u+ON+c=u.a"),
                StringComparison.Ordinal
            );
        }

        Assert.Equal(
            """200 {"under_way":false,"size":0,"replicated":0}""",
            await follower.Client.GetAsync("/api/v1/load")
        );
        Assert.StartsWith(
            "400 line 30,007 is not valid UTF-8; ",
            await follower.Client.SendBytesAsync("/db/load", [.. System.Text.Encoding.UTF8.GetBytes(dump), 0xC3, 0xEE]),
            StringComparison.Ordinal
        );
    }

    /// <summary>Covers a short body, and one that is large enough to be spooled to a file.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(0)]
    [InlineData(600_000)]
    public async Task SQL_with_a_BOM_is_loaded_unless_it_ends_with_zero_bytes(int blanks)
    {
        string text =
            $"\uFEFFPRAGMA foreign_keys=OFF;\nCREATE TABLE t(a);{new string(' ', blanks)}INSERT INTO t "
            + "VALUES('größer');\n";

        Assert.StartsWith(
            "400 line 3 contains a NUL character",
            await Client.AskAsync(HttpMethod.Post, "/db/load", text + new string('\0', 70_000), "text/plain"),
            StringComparison.Ordinal
        );
        Assert.StartsWith(
            """200 {"results":[{""",
            await Client.AskAsync(HttpMethod.Post, "/db/load", text, "text/plain"),
            StringComparison.Ordinal
        );

        Assert.EndsWith(
            """[["größer"]]}]}""",
            await Client.GetAsync("/db/query?q=SELECT+a+FROM+t"),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("/db/backup", "/db/load")]
    [InlineData("/db/backup?vacuum&fmt=delete", "/boot")]
    [InlineData("/db/backup?compress&noleader", "/db/load?timings")]
    [InlineData("/db/backup?compress", "/boot")]
    public async Task A_backup_of_one_cluster_is_loaded_into_another(string backup, string load)
    {
        await Client.PostAsync(
            "/db/execute",
            """["CREATE TABLE t(a PRIMARY KEY, b)","CREATE INDEX i ON t(b)","INSERT INTO t VALUES('x', """
                + """randomblob(100000))"]"""
        );
        using HttpResponseMessage taken = await Client.SendAsync(HttpMethod.Get, backup);
        byte[] file = await taken.Content.ReadAsByteArrayAsync(TestContext.Current.CancellationToken);
        Assert.Equal(backup.Contains("compress", StringComparison.Ordinal), FileTypeSniffer.IsGzip(file));
        await using SqliteServer other = await SqliteServer.StartAsync();
        await other.Client.PostAsync("/db/execute", """["CREATE TABLE u(a)"]""");
        string loaded = await other.Client.SendBytesAsync(load, file);

        Assert.StartsWith("""200 {"results":[]""", loaded, StringComparison.Ordinal);
        Assert.DoesNotContain("error", loaded, StringComparison.Ordinal);
        const string Contents =
            "/db/query?level=strong&q=SELECT+*+FROM+t+UNION+ALL+SELECT+name,sql+FROM+sqlite_master+WHERE+"
            + "name+NOT+LIKE+'$_graft%25'+ESCAPE+'$'";
        Assert.Equal(await Client.GetAsync(Contents), await other.Client.GetAsync(Contents));
    }

    [Fact]
    public async Task A_backup_as_sql_is_loaded_into_another_cluster()
    {
        await Client.PostAsync(
            "/db/execute",
            """["CREATE TABLE t(a PRIMARY KEY, b)","CREATE INDEX i ON t(b)","INSERT INTO t VALUES('it''s', """
                + """randomblob(100))","CREATE TABLE u(a)"]"""
        );
        using HttpResponseMessage taken = await Client.SendAsync(HttpMethod.Get, "/db/backup?fmt=sql&tables=t");
        string dump = await taken.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);

        await using SqliteServer other = await SqliteServer.StartAsync();
        string loaded = await other.Client.AskAsync(HttpMethod.Post, "/db/load", dump, "text/plain");

        Assert.Equal("application/sql", taken.Content.Headers.ContentType?.MediaType);
        Assert.DoesNotContain("error", loaded, StringComparison.Ordinal);
        const string Contents =
            "/db/query?level=strong&q=SELECT+*+FROM+t+UNION+ALL+SELECT+name,sql+FROM+sqlite_master+WHERE+tbl_name='t'";
        Assert.Equal(await Client.GetAsync(Contents), await other.Client.GetAsync(Contents));
        Assert.Contains(
            "no such table: u",
            await other.Client.GetAsync("/db/query?q=SELECT+*+FROM+u"),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("u", "400 no such table: u")]
    [InlineData("t,u&compress", "400 no such table: u")]
    [InlineData("v,T", "200 PRAGMA")]
    public async Task A_backup_of_a_missing_table_is_rejected(string tables, string answer)
    {
        await Client.PostAsync("/db/execute", """["CREATE TABLE t(a)","CREATE VIEW v AS SELECT * FROM t"]""");

        Assert.StartsWith(
            answer,
            await Client.GetAsync($"/db/backup?fmt=sql&tables={tables}"),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("", 30_000, "{\"end\":true,\"level\":\"linearizable\"")]
    [InlineData(
        "&max_rows=20000",
        20_000,
        "{\"end\":true,\"error\":\"the query has more than 20000 rows; add a LIMIT clause, or raise the row limit "
            + "(max_rows over HTTP, or graft query --limit)\""
    )]
    public async Task A_large_NDJSON_result_has_one_header_and_obeys_limits(string more, int least, string end)
    {
        const string Many =
            "WITH+RECURSIVE+c(i)+AS+(SELECT+1+UNION+ALL+SELECT+i%2B1+FROM+c+LIMIT+30000)+SELECT+i,'some+"
            + "text'+AS+t+FROM+c";
        string answer = await Client.GetAsync($"/db/query?format=ndjson&level=linearizable{more}&q={Many}");

        string[] lines = answer.Split('\n');
        Assert.StartsWith("200 {\"item\":0,\"columns\":[\"i\",\"t\"]", lines[0], StringComparison.Ordinal);
        Assert.StartsWith(end, lines[^1], StringComparison.Ordinal);
        Assert.Equal(Enumerable.Range(1, lines.Length - 2).Select(static i => $"[{i},\"some text\"]"), lines[1..^1]);
        Assert.InRange(lines.Length - 2, least / 2, least);
    }

    [Fact]
    public async Task Creating_an_account_requires_a_cluster_secret()
    {
        string refused = await Client.PostAsync("/api/v1/users", """{"name":"ada","permissions":["admin"]}""");

        Assert.StartsWith("403 This node was started without the cluster secret.", refused, StringComparison.Ordinal);
        Assert.Equal("""200 {"users":[]}""", await Client.GetAsync("/api/v1/users"));
    }

    [Fact]
    public async Task The_log_endpoint_lists_the_entries_after_large_writes()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        for (int i = 0; i < 8; i++)
        {
            await server.Client.PostAsync(
                "/db/execute",
                $"""["CREATE TABLE t{i} AS SELECT '{new string('x', 700_000)}' AS a"]"""
            );
        }

        string log = await server.Client.GetAsync("/api/v1/log?count=100");

        Assert.Contains("CREATE TABLE t0", log, StringComparison.Ordinal);
        Assert.Contains("CREATE TABLE t7", log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_log_endpoint_describes_entries_as_text()
    {
        await Client.PostAsync("/db/execute", """["CREATE TABLE shown(a)","INSERT INTO shown VALUES(1)"]""");

        string last = await Client.GetAsync("/api/v1/log?count=1");
        string from = await Client.GetAsync("/api/v1/log?from=1&count=1000");

        Assert.Matches(
            """^200 \{"commit":(\d+),"entries":\[\{"index":\1,"term":\d+,"kind":"Command","time":"["""
                + """^"]+","bytes":\d+,"text":"CREATE TABLE shown\(a\); INSERT INTO shown VALUES\(1\)"\}\]\}$""",
            last
        );
        Assert.Contains("switch to effects replication", from, StringComparison.Ordinal);
        Assert.StartsWith(
            "400 from must be a log index",
            await Client.GetAsync("/api/v1/log?from=0"),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_file_that_is_no_database_changes_nothing()
    {
        await Client.PostAsync("/db/execute", """["CREATE TABLE t(a)"]""");
        byte[] broken = new byte[100_000];
        "SQLite format 3\0"u8.CopyTo(broken);

        Assert.StartsWith(
            """400 {"results":[],"error":"the database is corrupt""",
            await Client.SendBytesAsync("/db/load", broken),
            StringComparison.Ordinal
        );
        Assert.StartsWith(
            """400 {"results":[],"error":"the database is corrupt""",
            await Client.SendBytesAsync("/boot", broken),
            StringComparison.Ordinal
        );
        Assert.Equal("400 invalid SQLite data", await Client.SendBytesAsync("/boot", new byte[10]));
        Assert.EndsWith(
            """[[0]]}]}""",
            await Client.GetAsync("/db/query?q=SELECT+count(*)+FROM+t"),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("PK\u0003\u0004.", "a ZIP archive")]
    [InlineData("%PDF-1.7", "a PDF document")]
    [InlineData("7\u007f\u0006\u0082", "the WAL file of a database")]
    [InlineData("\u00fd7zXZ\0", "compressed with xz")]
    public async Task An_unsupported_file_is_rejected_with_its_detected_type(string head, string what)
    {
        byte[] file = [.. Encoding.Latin1.GetBytes(head), .. new byte[100]];

        foreach (string path in (string[])["/db/load", "/boot"])
        {
            Assert.StartsWith(
                $"400 can't load the file: it is {what}",
                await Client.SendBytesAsync(path, file),
                StringComparison.Ordinal
            );
            Assert.StartsWith(
                $"400 can't load the file: it is {what}",
                await Client.SendBytesAsync(path, Pack(file)),
                StringComparison.Ordinal
            );
        }
    }

    [Fact]
    public async Task Gzipped_SQL_is_run_unless_it_is_truncated()
    {
        byte[] packed = Pack(Encoding.UTF8.GetBytes("CREATE TABLE t(a); INSERT INTO t VALUES (7)"));

        string loaded = await Client.SendBytesAsync("/db/load", packed);

        Assert.StartsWith("""200 {"results":[{""", loaded, StringComparison.Ordinal);
        Assert.Contains("[[7]]", await Client.GetAsync("/db/query?q=SELECT+a+FROM+t"), StringComparison.Ordinal);
        foreach (int missing in (int[])[1, 8, 20])
        {
            Assert.StartsWith(
                "400 the gzip file is truncated or corrupt",
                await Client.SendBytesAsync("/db/load", packed[..^missing]),
                StringComparison.Ordinal
            );
        }
    }

    [Fact]
    public async Task A_gzipped_upload_is_cleaned_up_without_an_exception()
    {
        Exception? thrown = null;
        AppDomain.CurrentDomain.FirstChanceException += Observe;
        try
        {
            await Client.SendBytesAsync("/db/load", Pack("CREATE TABLE t(a)"u8.ToArray()));

            // The connection serves its next request only after the cleanup.
            await Client.GetAsync("/db/query?q=SELECT+a+FROM+t");
        }
        finally
        {
            AppDomain.CurrentDomain.FirstChanceException -= Observe;
        }

        Assert.Null(thrown);

        void Observe(object? sender, FirstChanceExceptionEventArgs thrownArgs)
        {
            if (
                thrownArgs.Exception is ObjectDisposedException
                && Environment.StackTrace.Contains("UnpackedFile.PackedBytes.Dispose", StringComparison.Ordinal)
            )
            {
                thrown = thrownArgs.Exception;
            }
        }
    }

    [Fact]
    public async Task The_embedded_API_loads_a_gzipped_database()
    {
        using HttpResponseMessage taken = await Client.SendAsync(HttpMethod.Get, "/db/backup?compress");
        byte[] packed = await taken.Content.ReadAsByteArrayAsync(TestContext.Current.CancellationToken);
        await Client.PostAsync("/db/execute", """["CREATE TABLE t(a)"]""");
        SqliteDatabase database = _server.Server.Database;

        SqlWritten cut = await database.LoadAsync(
            new MemoryStream(packed[..^9]),
            TimeSpan.FromHours(1),
            null,
            TestContext.Current.CancellationToken
        );
        SqlWritten whole = await database.LoadAsync(
            new MemoryStream(packed),
            TimeSpan.FromHours(1),
            null,
            TestContext.Current.CancellationToken
        );

        Assert.Contains("truncated or corrupt", cut.Answer.Refusal?.Message, StringComparison.Ordinal);
        Assert.Null(whole.Answer.Refusal);
        string read = await Client.GetAsync("/db/query?q=SELECT+*+FROM+t");
        Assert.Contains("no such table: t", read, StringComparison.Ordinal);
    }

    /// <summary>A hundred megabytes of zeros compress to a hundred kilobytes.</summary>
    [Fact]
    public async Task The_load_limit_applies_to_the_decompressed_size()
    {
        await using SqliteServer small = await SqliteServer.StartAsync(configure: static options =>
            options.LoadBytesMax = 1 << 20
        );
        byte[] database = new byte[2 << 20];
        "SQLite format 3\0"u8.CopyTo(database);

        Assert.StartsWith(
            "400 the gzip file decompresses to more than 1048576 bytes",
            await small.Client.SendBytesAsync("/db/load", Pack(database)),
            StringComparison.Ordinal
        );
    }

    private static byte[] Pack(byte[] content)
    {
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Fastest))
        {
            gzip.Write(content);
        }

        return packed.ToArray();
    }

    [Fact]
    public async Task Queued_writes_are_written_once_and_their_errors_kept()
    {
        await Client.PostAsync("/db/execute", """["CREATE TABLE t(a UNIQUE)"]""");
        for (int i = 0; i < 20; i++)
        {
            await Client.PostAsync(
                "/db/execute?queue",
                string.Create(CultureInfo.InvariantCulture, $"[\"INSERT INTO t VALUES({i % 19})\"]")
            );
        }

        await Client.PostAsync("/db/execute?queue&wait", "[]");

        Assert.EndsWith(
            """[[19]]}]}""",
            await Client.GetAsync("/db/query?q=SELECT+count(*)+FROM+t"),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "UNIQUE constraint failed: t.a",
            await Client.GetAsync("/api/v1/queue"),
            StringComparison.Ordinal
        );
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Vitals_report_disk_commits_and_the_persisted_last_backup()
    {
        string directory = Directory.CreateTempSubdirectory("graft-server-").FullName;
        try
        {
            await using (SqliteServer first = await SqliteServer.StartAsync(directory: directory))
            {
                await first.Client.PostAsync("/db/execute", """["CREATE TABLE t(a)"]""");
                JsonNode before = await VitalsAsync(first);
                Assert.All(
                    [
                        "disk_free",
                        "disk_size",
                        "database_size",
                        "log_size",
                        "commits_per_second",
                        "commit_median_seconds",
                    ],
                    name => Assert.True(before[name]!.GetValue<double>() > 0, name)
                );
                Assert.InRange((long)before["log_size"]!, 1, 1 << 20);
                Assert.Null(before["last_backup"]);
                await first.Client.GetAsync("/db/backup?fmt=sql");
                Assert.Null((await VitalsAsync(first))["last_backup"]);
                await first.Client.GetAsync("/db/backup");
                Assert.NotNull((await VitalsAsync(first))["last_backup"]);
            }

            await using SqliteServer second = await SqliteServer.StartAsync(directory: directory);
            Assert.NotNull((await VitalsAsync(second))["last_backup"]);
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }

        static async Task<JsonNode> VitalsAsync(SqliteServer server) =>
            JsonNode.Parse((await server.Client.GetAsync("/status?key=vitals"))["200 ".Length..])!;
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Data_survives_a_restart()
    {
        string directory = Directory.CreateTempSubdirectory("graft-server-").FullName;
        try
        {
            await using (SqliteServer first = await SqliteServer.StartAsync(directory: directory))
            {
                await first.Client.PostAsync(
                    "/db/execute",
                    """["CREATE TABLE t(a, at DEFAULT CURRENT_TIMESTAMP)","INSERT INTO t(a) VALUES(random())"]"""
                );
            }

            await using SqliteServer second = await SqliteServer.StartAsync(directory: directory);
            Assert.EndsWith(
                """[[1]]}]}""",
                await second.Client.GetAsync("/db/query?q=SELECT+count(*)+FROM+t"),
                StringComparison.Ordinal
            );
            Assert.Equal(
                "200 [+]node ok\n[+]leader ok\n[+]store ok\n[+]db ok",
                await second.Client.GetAsync("/readyz")
            );
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    [Fact]
    public async Task Partial_uploads_are_deleted_at_startup()
    {
        string directory = Directory.CreateTempSubdirectory("graft-server-").FullName;
        string left = Path.Combine(directory, "uploads", "left");
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(left)!);
            await File.WriteAllTextAsync(left, "half of it", TestContext.Current.CancellationToken);

            await using SqliteServer server = await SqliteServer.StartAsync(directory: directory);

            Assert.False(File.Exists(left));
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Three_nodes_hold_the_same_rows_whatever_the_statement()
    {
        await using SqliteServer first = await SqliteServer.StartAsync(configure: TestServer.BeCalm);
        await using SqliteServer b = await SqliteServer.StartAsync(first);
        await using SqliteServer c = await SqliteServer.StartAsync(first);
        SqliteServer[] all = [first, b, c];
        await b.Client.PostAsync(
            "/db/execute",
            """["CREATE TABLE t(a INTEGER PRIMARY KEY, b DEFAULT (random()), c DEFAULT (datetime('now')))"]"""
        );
        string index = "";
        foreach (SqliteServer server in all)
        {
            using HttpResponseMessage written = await server.Client.SendAsync(
                HttpMethod.Post,
                "/db/execute",
                """["INSERT INTO t(b) SELECT random() FROM (VALUES(1),(2),(3)) ORDER BY random()","INSERT INTO """
                    + """t DEFAULT VALUES"]"""
            );
            index = HttpCaller.Header(written, "X-Graft-Index")!;
        }

        List<string> contents = [];
        foreach (SqliteServer server in all)
        {
            contents.Add(await server.Client.GetAsync($"/db/query?q=SELECT+*+FROM+t&min_index={index}"));
        }

        Assert.Equal(contents[0], contents[1]);
        Assert.Equal(contents[0], contents[2]);
        Assert.Equal(
            12,
            JsonElement
                .Parse(contents[0][4..])
                .GetProperty("results")[0]
                .GetProperty("values")
                .EnumerateArray()
                .Select(static row => row[1].GetRawText())
                .Distinct()
                .Count()
        );
    }

    /// <summary>A client that saw only "applied" would assume that the write succeeded.</summary>
    [Fact]
    public async Task The_outcome_of_a_write_that_has_failed_says_so()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        string opened = await server.Client.PostAsync("/api/v1/sessions");
        string session = JsonElement.Parse(opened[4..]).GetProperty("session").GetString()!;
        await server.Client.PostAsync("/db/execute", """["CREATE TABLE t(a UNIQUE)","INSERT INTO t VALUES(1)"]""");

        await server.Client.AskAsync(
            HttpMethod.Post,
            "/db/execute",
            """["INSERT INTO t VALUES(1)"]""",
            headers: ("Idempotency-Key", $"{session}/1")
        );

        string outcome = await server.Client.GetAsync($"/api/v1/outcome?session={session}&sequence=1");
        Assert.StartsWith("""200 {"outcome":"failed","index":""", outcome, StringComparison.Ordinal);
        Assert.Contains("the write was executed, but failed: UNIQUE", outcome, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Timed_out_forwarded_writes_apply_at_most_once_and_can_be_resolved()
    {
        await using SqliteServer first = await SqliteServer.StartAsync(configure: TestServer.BeCalm);
        await using SqliteServer b = await SqliteServer.StartAsync(first);
        SqliteServer follower = first.Server.Node.Group().IsElected ? b : first;
        await follower.Client.PostAsync("/db/execute", """["CREATE TABLE t(a)"]""");
        Dictionary<int, string> outcomes = [];
        for (int i = 0; i < 60; i++)
        {
            using HttpResponseMessage response = await follower.Client.SendAsync(
                HttpMethod.Post,
                string.Create(CultureInfo.InvariantCulture, $"/db/execute?timeout={1 + (i % 5)}ms&retries=3"),
                string.Create(CultureInfo.InvariantCulture, $"[\"INSERT INTO t VALUES({i})\"]")
            );
            string outcome = HttpCaller.Header(response, "X-Graft-Outcome") ?? "applied";
            if (outcome == "unknown")
            {
                string resolved = await follower.Client.GetAsync(
                    $"/api/v1/outcome?{HttpCaller.Header(response, "X-Graft-Write")}"
                );
                outcome = JsonElement.Parse(resolved[4..]).GetProperty("outcome").GetString()!;
            }

            outcomes[i] = outcome;
        }

        string read = await follower.Client.GetAsync(
            "/db/query?level=linearizable&q=SELECT+a,count(*)+FROM+t+GROUP+BY+a"
        );
        Dictionary<int, int> counts = [];
        if (JsonElement.Parse(read[4..]).GetProperty("results")[0].TryGetProperty("values", out JsonElement rows))
        {
            counts = rows.EnumerateArray()
                .ToDictionary(static row => row[0].GetInt32(), static row => row[1].GetInt32());
        }

        foreach ((int value, string outcome) in outcomes)
        {
            Assert.Equal((value, outcome == "applied" ? 1 : 0), (value, counts.GetValueOrDefault(value)));
            Assert.True(outcome is "applied" or "rejected", $"{value}: {outcome}");
        }
    }

    /// <summary>
    /// The unsent part of a response stays in memory until its client reads it, and there may be thousands of such
    /// clients.
    /// </summary>
    [Fact]
    [Trait("Tier", "All")]
    public async Task Unread_responses_share_a_memory_limit_until_disconnect()
    {
        const string Long = """["SELECT printf('%.12000000c', 'x')"]""";
        await using SqliteServer server = await SqliteServer.StartAsync(configure: static options =>
            options.RequestsBytesMax = 20 << 20
        );
        using (
            var slow = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
            {
                ReceiveBufferSize = 4096,
            }
        )
        {
            await slow.ConnectAsync(
                server.Server.Address.Host,
                server.Server.Address.Port,
                TestContext.Current.CancellationToken
            );
            await slow.SendAsync(
                Encoding.ASCII.GetBytes(
                    $"POST /db/query HTTP/1.1\r\nHost: localhost\r\nContent-Length: {Long.Length}\r\n\r\n{Long}"
                ),
                TestContext.Current.CancellationToken
            );
            await slow.ReceiveAsync(new byte[100], TestContext.Current.CancellationToken);

            // On a busy machine, the short timeout can expire before the query has started.
            string refusal = await Poll.UntilAsync(
                () => server.Client.PostAsync("/db/query?timeout=200ms", Long),
                static response => !response.StartsWith("503 The read timed out", StringComparison.Ordinal)
            );

            Assert.StartsWith("503 responses in progress are using too much memory", refusal, StringComparison.Ordinal);
            Assert.StartsWith(
                "200 ",
                await server.Client.PostAsync("/db/query", """["SELECT 1"]"""),
                StringComparison.Ordinal
            );
        }

        // The server notices the disconnect only on its next write.
        string answer = await Poll.UntilAsync(
            () => server.Client.PostAsync("/db/query?timeout=200ms", Long),
            static response => !response.StartsWith("503 ", StringComparison.Ordinal)
        );

        Assert.StartsWith("200 ", answer, StringComparison.Ordinal);
    }
}
