using System.Text;

namespace Graft.Sqlite.Tests;

/// <summary>Tests the effects that the leader's executor produces. The rest of the suite tests its results.</summary>
public sealed class ExecutorTests
{
    private const string WithFreePages =
        "CREATE TABLE t(a UNIQUE, b); INSERT INTO t VALUES (1, zeroblob(1e5)); UPDATE t SET b=0";

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("SELECT * FROM t")]
    [InlineData("UPDATE t SET b=0")]
    [InlineData("INSERT INTO t VALUES (2, randomblob(5e4)), (1, 0)")]
    [InlineData("INSERT OR ROLLBACK INTO t VALUES (2, randomblob(5e4)), (1, 0)")]
    [InlineData("BEGIN; INSERT INTO t VALUES (2, randomblob(5e4)); ROLLBACK")]
    [InlineData("BEGIN; CREATE TABLE u AS SELECT randomblob(2e5)")]
    public async Task A_request_in_which_nothing_took_effect_logs_no_pages(string sql)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(WithFreePages);
        byte[] before = await database.FileAsync();

        await database.ExecuteAsync(sql);

        Assert.Equal(PageChange.None, EffectsOf(database).Change);
        Assert.Equal(before, await database.FileAsync());
        await database.ExecuteAsync("INSERT INTO t VALUES (3, randomblob(9e4))");
        Assert.Equal("'ok'\n1\n3", await database.RowsAsync("PRAGMA integrity_check; SELECT a FROM t ORDER BY a"));
    }

    [Theory]
    [InlineData("INSERT OR FAIL INTO t VALUES (2, 0), (1, 0)")]
    [InlineData("INSERT INTO t VALUES (2, 0); INSERT OR ROLLBACK INTO t VALUES (3, randomblob(5e4)), (1, 0)")]
    public async Task A_request_that_failed_in_part_keeps_the_rest(string sql)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(WithFreePages);

        Assert.NotNull((await database.ExecuteAsync(sql)).FirstFailure);

        Assert.Equal("1\n2", await database.RowsAsync("SELECT a FROM t ORDER BY a"));
    }

    [Fact]
    public async Task Only_the_executor_sees_executions_that_are_not_applied()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        AccountRights rights = AccountRights.None.Change("read", isGranted: true)!;
        byte[][] commands =
        [
            SqlWire.Encode(TestDatabase.Request("CREATE TABLE t AS SELECT 7")),
            SqlWire.Encode(new AccountChange.Put(0, "ada", rights, Password: null)),
            SqlWire.Encode(SqlTimeZone.Parse(SqlTimeZone.Utc.ToText())),
            SqlWire.Encode(TestDatabase.Request("SELECT * FROM t") with { User = "ada" }),
        ];

        var executed = new List<TestLeader.Executed>();
        foreach (byte[] command in commands)
        {
            executed.Add(await database.Leader.ExecuteAsync(command, database.NextEntry()));
        }

        Assert.Equal("7", TestDatabase.Text(SqlWire.DecodeAnswer(executed[^1].Execution.Result)));
        Assert.Equal(
            [false, true, true, false],
            executed.Select(static each => SqlEffects.Read(each.Execution.Effects.Span).ChangesSettings)
        );
        Assert.Empty(database.Machine.Accounts.Accounts);
        await database.Leader.DisposeAsync();
        Assert.Equal("error 1: no such table: t", TestDatabase.Text(await database.ExecuteAsync("SELECT * FROM t")));
    }

    [Fact]
    public async Task An_executor_rejects_commands_once_another_leaders_execution_is_committed()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        IExecutingStateMachine machine = database.Machine;
        await using ICommandExecutor deposed = await machine.OpenExecutorAsync(database.Machine.LastExecution, 1000);
        await database.ExecuteAsync("CREATE TABLE t(a)");
        byte[] command = SqlWire.Encode(TestDatabase.Request("SELECT 1"));

        RejectedException rejected = Assert.Throws<RejectedException>(() =>
            deposed.Execute(new ExecutionId(1, 9), command, database.NextEntry())
        );

        Assert.Equal(RejectReason.NotLeader, rejected.Reason);
    }

    [Theory]
    [InlineData(SqlExecutors.PartBytesMin)]
    [InlineData(FixedSettings.PageSize + SqlEffectsPart.HeaderBytes)]
    [InlineData(10_000)]
    public async Task Large_deltas_and_replacements_are_sent_in_parts(int partBytesMax)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await using TestDatabase whole = await TestDatabase.OpenAsync();
        database.Leader.PartBytesMax = partBytesMax;

        foreach (
            string sql in new[] { "CREATE TABLE t(a PRIMARY KEY); INSERT INTO t VALUES (randomblob(3e4))", "VACUUM" }
        )
        {
            await database.ExecuteAsync(sql);
            await whole.ExecuteAsync(sql);

            Assert.InRange(database.Leader.LastPartCount, 3, 1000);
            Assert.Equal(0, whole.Leader.LastPartCount);
            Assert.Equal(await whole.FileAsync(), await database.FileAsync());
        }

        Assert.Empty(Directory.GetFiles(database.Directory, "image-*"));
    }

    [Theory]
    [InlineData("", "1|2")]
    [InlineData("CREATE INDEX i ON t(a);", "2|2")]
    public async Task Vacuum_renumbers_the_same_rows_as_in_sqlite(string index, string expected)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync($"CREATE TABLE t(a); {index} INSERT INTO t VALUES (zeroblob(1e5)), (2)");
        await database.ExecuteAsync("DELETE FROM t WHERE rowid=1");
        int cookie = int.Parse(await database.RowsAsync("SELECT * FROM pragma_schema_version"), null);

        await database.ExecuteAsync("VACUUM");

        Assert.Equal(ReplacementCause.Vacuum, EffectsOf(database).Cause);
        Assert.Equal(
            $"{expected}\n0\n{cookie + 1}",
            await database.RowsAsync("SELECT rowid, a FROM t; PRAGMA freelist_count; PRAGMA schema_version")
        );
    }

    [Fact]
    public async Task Vacuum_closes_rowid_gaps_in_the_tables_of_sqlite()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            "CREATE TABLE t(a INTEGER PRIMARY KEY AUTOINCREMENT); CREATE TABLE u(a INTEGER PRIMARY KEY AUTOINCREMENT);"
                + "INSERT INTO t VALUES (5); INSERT INTO u VALUES (7); DROP TABLE t"
        );

        await database.ExecuteAsync("VACUUM");

        Assert.Equal("1|7", await database.RowsAsync("SELECT rowid, seq FROM sqlite_sequence"));
    }

    [Fact]
    public async Task Effects_carry_the_highest_inserted_rowid_of_each_table()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            "CREATE TABLE t(a INTEGER PRIMARY KEY); CREATE TABLE u(a); INSERT INTO t VALUES (99)"
        );
        Assert.True(EffectsOf(database).ChangesSchema);
        var listener = new Listener();

        await database.ExecuteAsync("INSERT INTO t VALUES (7), (9), (8); INSERT INTO u VALUES (0)");

        EffectsOf(database).ReportRowIds(listener);
        Assert.Equal(["t 9", "u 1"], listener.Records);
        Assert.Equal(EffectsTraits.None, EffectsOf(database).Traits);
    }

    [Fact]
    public void Rowid_records_that_do_not_fit_are_omitted()
    {
        var ids = new InsertedIds(bytesMax: 25);
        var listener = new Listener();

        ids.RecordConflict("t");
        ids.RecordApplied("longer"u8, 1);
        ids.RecordApplied("t"u8, 2);

        InsertedIds.Report(ids.Records, listener);
        Assert.Equal(["t conflict", "t 2"], listener.Records);
    }

    [Fact]
    public async Task The_brief_result_is_only_the_first_error()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync("SELECT zeroblob(1e5)");
        Assert.Empty(SqlWire.DecodeAnswer(database.Leader.LastApplied.BriefResult).Results);

        await database.ExecuteAsync(
            new SqlRequest([new("SELECT zeroblob(1e5)"), new($"SELECT {new string('é', 1000)}"), new("SELECT b")])
        );

        ReadOnlyMemory<byte> brief = database.Leader.LastApplied.BriefResult;
        SqlFailure failure = Assert.IsType<SqlFailure>(Assert.Single(SqlWire.DecodeAnswer(brief).Results));
        Assert.Equal(1, failure.Item);
        Assert.Matches("^no such column: é+$", failure.Message);
        Assert.InRange(brief.Length, 100, 500);
    }

    [Fact]
    public async Task Only_the_entry_of_a_binary_upload_chunk_omits_the_command()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();

        await SnapshotTests.SendAsync(database, new byte[100]);

        Assert.True(database.Leader.LastApplied.OmitsCommand);
        await SnapshotTests.SendAsync(database, "SELECT 1"u8.ToArray());
        Assert.False(database.Leader.LastApplied.OmitsCommand);
    }

    [Fact]
    public void Only_account_changes_and_the_start_of_a_request_in_parts_need_their_index()
    {
        Assert.True(
            SqlExecutors.NeedsIndex(CommandSender.Anonymous.Wrap(SqlWire.Encode(new AccountChange.Remove(0, "a"))))
        );
        Assert.True(SqlExecutors.NeedsIndex(SqlWire.CommandAs("ada", CommandParts.EncodeBegin(1))));
        Assert.False(SqlExecutors.NeedsIndex(SqlWire.Encode(TestDatabase.Request("SELECT 1"))));
        Assert.False(SqlExecutors.NeedsIndex(SqlWire.CommandAs("ada", [])));
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("0200000000", true)]
    [InlineData("0103000000", true)]
    [InlineData("0100080000", false)]
    [InlineData("0100100000", true)]
    [InlineData("0100000000ff", false)]
    [InlineData("0101000000", false)]
    [InlineData("0100000100", false)]
    [InlineData("0100000a0000010000000000000000", false)]
    [InlineData("010203000001", false)]
    [InlineData("010203000005010000000000000000000000", true)]
    public void Malformed_and_unknown_effects_are_rejected(string hex, bool isUnknown) =>
        Assert.Equal(
            isUnknown,
            Assert.Throws<SqlFormatException>(() => SqlEffects.Read(Convert.FromHexString(hex)).Change).IsUnknown
        );

    private static SqlEffects EffectsOf(TestDatabase database) =>
        SqlEffects.Read(database.Leader.LastApplied.Effects.Span);

    private sealed class Listener : IRowIdListener
    {
        internal List<string> Records { get; } = [];

        public void RecordApplied(ReadOnlySpan<byte> table, long rowId) =>
            Records.Add($"{Encoding.UTF8.GetString(table)} {rowId}");

        public void RecordConflict(string table) => Records.Add($"{table} conflict");
    }
}
