using Graft.Consensus;
using Graft.Swarm;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Tests values larger than the maximum log entry, such as photos and documents, and chunked requests.
/// </summary>
public class LargeValueTests : BothModesTests
{
    private const int Mebibyte = 1 << 20;

    private const string FiveThousandRows =
        "INSERT INTO t SELECT i FROM "
        + "(WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 5000) SELECT i FROM n)";

    private static readonly byte[] Photo = MakeBytes(12 * Mebibyte);

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_value_of_many_megabytes_is_written_changed_and_read()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync(
            "CREATE TABLE photo(id INTEGER PRIMARY KEY, name TEXT, taken TEXT DEFAULT CURRENT_TIMESTAMP, data "
                + "BLOB); CREATE INDEX names ON photo(name)"
        );

        SqlAnswer answer = await SendAsync(
            database,
            SqlWire.Encode(
                TestDatabase.Request(
                    "INSERT INTO photo(name, data) VALUES (?, ?)",
                    SqlValue.FromText("sea"u8.ToArray()),
                    SqlValue.FromBlob(Photo)
                )
            )
        );

        Assert.Equal("changed 1 last 1", TestDatabase.Text(answer));
        Assert.Null((await database.ExecuteAsync("UPDATE photo SET name='shore' WHERE name='sea'")).FirstFailure);
        SqlRows rows = Assert.IsType<SqlRows>(
            Assert.Single((await database.QueryAsync("SELECT data FROM photo WHERE name='shore'")).Results)
        );
        Assert.True(rows[0][0].Bytes.Span.SequenceEqual(Photo));
        Assert.Equal("0", await PartsAsync(database));
    }

    /// <summary>Dumps contain blobs as literals.</summary>
    [Fact]
    [Trait("Tier", "All")]
    public async Task A_statement_may_have_many_megabytes()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync("CREATE TABLE photo(data BLOB)");
        string sql = $"INSERT INTO photo VALUES (X'{Convert.ToHexString(Photo.AsSpan(0, 5 * Mebibyte))}')";

        Assert.Null((await SendAsync(database, SqlWire.Encode(TestDatabase.Request(sql)))).FirstFailure);

        Assert.Equal($"{5 * Mebibyte}", await database.RowsAsync("SELECT length(data) FROM photo"));
    }

    [Theory]
    [InlineData("fts3")]
    [InlineData("fts4")]
    [InlineData("fts5")]
    public async Task An_index_with_a_long_text_passes_the_integrity_check(string module)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync($"CREATE VIRTUAL TABLE f USING {module}(a)");
        await database.ExecuteAsync("INSERT INTO f(a) VALUES (replace(hex(zeroblob(20000)), '00', 'word '))");

        Assert.Null((await database.ExecuteAsync("INSERT INTO f(f) VALUES ('integrity-check')")).FirstFailure);
    }

    /// <summary>
    /// Because a statement fails, the commit replays the calls from the start. Later calls must not cost more than they
    /// did on the transaction's copy.
    /// </summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("INSERT INTO t VALUES (json(replace(hex(zeroblob(500000)), '0', 'x')))", "error 1: malformed JSON")]
    [InlineData("INSERT INTO f(f, rowid, a) VALUES ('delete', 0, 'a')", "error 267: database disk image is malformed")]
    public async Task A_failed_statement_does_not_raise_the_cost_of_later_ones(string fails, string error)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync("CREATE VIRTUAL TABLE f USING fts5(a, content=''); CREATE TABLE t(a)");
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);

        Assert.Equal(error, transaction.Execute(fails));
        Assert.StartsWith("changed 5000 ", transaction.Execute(FiveThousandRows), StringComparison.Ordinal);

        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal("5000", await database.RowsAsync("SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task A_request_continues_after_an_index_rejects_a_command()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync("CREATE VIRTUAL TABLE f USING fts5(a, content=''); CREATE TABLE t(a)");

        SqlAnswer answer = await database.ExecuteItemsAsync(
            $"INSERT INTO f(f, rowid, a) VALUES ('delete', 0, 'a'); {FiveThousandRows}"
        );

        Assert.Null(answer.Refusal);
        Assert.Equal(ResultCode.CorruptVirtualTable, answer.FirstFailure?.Code);
        Assert.Equal("5000", await database.RowsAsync("SELECT count(*) FROM t"));
    }

    /// <summary>
    /// The index writes the word when the next statement starts, although that statement needs no large values itself.
    /// </summary>
    [Fact]
    public async Task An_index_keeps_a_long_word()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync("CREATE VIRTUAL TABLE f USING fts5(a); CREATE TABLE t(a)");

        SqlAnswer answer = await database.ExecuteAsync(
            "BEGIN; INSERT INTO f(a) VALUES (replace(hex(zeroblob(2221)), '0', 'x'));"
                + "INSERT INTO f(a) VALUES ('b'); COMMIT"
        );

        Assert.Null(answer.FirstFailure);
        Assert.Equal("0", await database.RowsAsync("SELECT count(*) FROM f_data WHERE block IS NULL"));
        Assert.Equal("1", await database.RowsAsync("SELECT count(*) FROM f WHERE f MATCH 'xx*'"));
    }

    /// <summary>The index writes the entries of many rows as a single value.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("INSERT INTO f(a) SELECT b FROM t")]
    [InlineData("INSERT INTO f(a) SELECT b FROM t; INSERT INTO f(a) VALUES ('another')")]
    [InlineData("INSERT INTO f(a) SELECT b FROM t WHERE id < 9000; INSERT INTO f(f) VALUES ('optimize')")]
    public async Task An_index_keeps_all_that_one_request_writes(string sql)
    {
        const string Rows =
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 20000) "
            + "INSERT INTO t(b) SELECT 'the common words of row ' || i || ' are always the same here' FROM n";
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync("CREATE VIRTUAL TABLE f USING fts4(a); CREATE TABLE t(id INTEGER PRIMARY KEY, b)");
        await database.ExecuteAsync(Rows);

        var request = new SqlRequest([new SqlStatement(sql)]) { StepBudget = SqlRequest.StepBudgetMax };
        Assert.Null((await database.ExecuteAsync(request))[0].FirstFailure);

        string count = await database.RowsAsync("SELECT count(*) FROM f WHERE a LIKE '%common%'");
        Assert.Equal(count, await database.RowsAsync("SELECT count(*) FROM f WHERE f MATCH 'common'"));
    }

    /// <summary>The simulator checks integrity under every rule set, so its schema must avoid the lost block.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(1, false, "'malformed inverted index for FTS4 table main.g'")]
    [InlineData(1, true, "'ok'")]
    [InlineData(3, false, "'ok'")]
    [InlineData(4, false, "'ok'")]
    public async Task A_trigger_corrupts_only_a_large_index_under_old_rules(int number, bool isSmall, string verdict)
    {
        SqlRules rules = RuleSets.All[number - 1];
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode, options =>
            options with
            {
                Rules = rules,
            }
        );
        await database.ExecuteAsync(isSmall ? ScriptDraws.SchemaWithSmallFts4 : ScriptDraws.Schema);

        // The index writes its buffered terms when REINDEX starts, under that statement's value limit.
        SqlAnswer answer = await database.ExecuteAsync(
            "BEGIN; WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 600) "
                + "INSERT INTO c(x, y) SELECT 'two two', 'two two' FROM n; REINDEX; COMMIT"
        );

        Assert.Null(answer.FirstFailure);
        Assert.Equal(isSmall ? "200" : "600", await database.RowsAsync("SELECT count(*) FROM g"));
        Assert.Equal(verdict, await database.RowsAsync("PRAGMA integrity_check"));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Chunked_requests_can_interleave_with_each_other_and_with_a_load()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync("CREATE TABLE t(a, b)");
        byte[][] commands =
        [
            .. Enumerable
                .Range(1, 3)
                .Select(i =>
                    SqlWire.Encode(
                        TestDatabase.Request(
                            "INSERT INTO t VALUES (?, ?)",
                            SqlValue.FromInteger(i),
                            SqlValue.FromBlob(Photo.AsMemory(0, i * Mebibyte))
                        )
                    )
                ),
        ];
        LogIndex[] places = new LogIndex[commands.Length];
        for (int i = 0; i < commands.Length; i++)
        {
            Assert.Null((await ApplyAsync(database, CommandParts.EncodeBegin(commands[i].Length))).Refusal);
            places[i] = new LogIndex(database.Index);
        }

        Assert.Null(
            (await ApplyAsync(database, Upload.EncodeBegin(new Upload(new byte[Upload.HashSize], 5, 60)))).Refusal
        );
        for (int number = 0; number < 7; number++)
        {
            for (int i = 0; i < commands.Length; i++)
            {
                int at = number * CommandParts.PartBytes;
                if (at < commands[i].Length)
                {
                    Assert.Null(
                        (
                            await ApplyAsync(
                                database,
                                CommandParts.EncodePart(
                                    places[i],
                                    number,
                                    commands[i].AsSpan(at, Math.Min(CommandParts.PartBytes, commands[i].Length - at))
                                )
                            )
                        ).Refusal
                    );
                }
            }
        }

        await database.ReopenAsync();
        foreach (LogIndex place in places)
        {
            Assert.Null((await ApplyAsync(database, CommandParts.EncodeEnd(place))).FirstFailure);
        }

        Assert.Equal("1|1048576\n2|2097152\n3|3145728", await database.RowsAsync("SELECT a, length(b) FROM t"));
        Assert.Contains(
            "were discarded",
            (await ApplyAsync(database, CommandParts.EncodeEnd(places[0]))).Refusal?.Message,
            StringComparison.Ordinal
        );
        Assert.Equal("0", await PartsAsync(database));
    }

    [Fact]
    public async Task A_request_without_one_of_its_parts_isnt_run()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        byte[] command = SqlWire.Encode(
            TestDatabase.Request("SELECT ?", SqlValue.FromBlob(Photo.AsMemory(0, Mebibyte)))
        );
        await ApplyAsync(database, CommandParts.EncodeBegin(command.Length));
        var place = new LogIndex(database.Index);
        Assert.Null(
            (
                await ApplyAsync(
                    database,
                    CommandParts.EncodePart(place, 1, command.AsSpan(CommandParts.PartBytes, CommandParts.PartBytes))
                )
            ).Refusal
        );
        Assert.Contains(
            "doesn't match the declared size",
            (await ApplyAsync(database, CommandParts.EncodePart(place, 0, command.AsSpan(0, 7)))).Refusal?.Message,
            StringComparison.Ordinal
        );

        Assert.Contains(
            "524288 of",
            (await ApplyAsync(database, CommandParts.EncodeEnd(place))).Refusal?.Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_request_that_was_only_announced_takes_no_memory()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await ApplyAsync(database, CommandParts.EncodeBegin(CommandParts.BytesMax));
        byte[] end = CommandParts.EncodeEnd(new LogIndex(database.Index));
        long before = GC.GetAllocatedBytesForCurrentThread();

        Assert.Contains("0 of", (await ApplyAsync(database, end)).Refusal?.Message, StringComparison.Ordinal);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, Mebibyte);
    }

    /// <summary>Chunks run with their sender's rights, like an unchunked request.</summary>
    [Fact]
    public async Task A_request_in_parts_has_no_more_rights_than_its_sender()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync("CREATE TABLE t(a)");
        byte[] command = SqlWire.Encode(
            TestDatabase.Request("INSERT INTO t VALUES (?)", SqlValue.FromBlob(Photo.AsMemory(0, Mebibyte)))
        );

        SqlAnswer answer = await SendAsync(database, command, user: "nobody");
        Assert.Contains("user nobody no longer exists", answer.FirstFailure?.Message, StringComparison.Ordinal);

        await ApplyAsync(database, CommandParts.EncodeBegin(command.Length));
        byte[] end = SqlWire.CommandAs("nobody", CommandParts.EncodeEnd(new LogIndex(database.Index)));
        Assert.Contains(
            "were discarded",
            (await ApplyAsync(database, end, "nobody")).Refusal?.Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Rule_set_1_rejects_chunked_requests()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode, static options =>
            options with
            {
                Rules = RuleSets.First,
            }
        );
        byte[] command = SqlWire.Encode(
            TestDatabase.Request("SELECT ?", SqlValue.FromBlob(Photo.AsMemory(0, Mebibyte)))
        );

        SqlAnswer answer = await SendAsync(database, command);

        Assert.Equal("refused 1: Expected a command of a kind from 1 to 11, found kind 12.", TestDatabase.Text(answer));
    }

    private static byte[] MakeBytes(int count)
    {
        byte[] bytes = new byte[count];
        for (int i = 0; i < count; i++)
        {
            bytes[i] = (byte)(((i * 31L) ^ (i >> 8)) & 0xFF);
        }

        return bytes;
    }

    private static async Task<SqlAnswer> SendAsync(TestDatabase database, byte[] command, string? user = null)
    {
        WriteResult result = await SqlParts.SendAsync(command, async (part, _) =>
        {
            ReadOnlyMemory<byte> sent = user is null ? part : SqlWire.CommandAs(user, part.Span);
            ReadOnlyMemory<byte> answer = (await database.ApplyCommandsAsync(sent))[0];
            await database.CommitAsync();
            return new WriteResult(
                new LogIndex(database.Index),
                user is null ? answer : SqlWire.AnswerFor(user, answer)!.Value
            );
        });
        return SqlWire.DecodeAnswer(result.Answer);
    }

    private static async Task<SqlAnswer> ApplyAsync(TestDatabase database, byte[] command, string? user = null)
    {
        ReadOnlyMemory<byte> answer = (await database.ApplyCommandsAsync(command))[0];
        await database.CommitAsync();
        return SqlWire.DecodeAnswer(user is null ? answer : SqlWire.AnswerFor(user, answer)!.Value);
    }

    // Counts the stored chunks by opening an image directly, since SQL clients cannot read these tables.
    private static async Task<string?> PartsAsync(TestDatabase database)
    {
        byte[] image = await database.FileAsync();
        string path = Path.Combine(database.Directory, "look.db");
        await File.WriteAllBytesAsync(path, image, TestContext.Current.CancellationToken);
        using SqliteConnection connection = SqliteConnection.Open(
            SqliteLibrary.Load(null),
            path,
            OpenFlags.ReadWrite,
            vfs: null
        );
        return connection.Scalar(
            "SELECT (SELECT count(*) FROM _graft_load) + (SELECT count(*) FROM _graft_setting WHERE name "
                + "LIKE 'parts %')"
        );
    }
}
