using System.Text;
using Graft.Network;
using Graft.Tests.Support;

namespace Graft.Sqlite.Tests;

/// <summary>Tests positions, retention, permissions, waiting and copies of the stream of row changes.</summary>
public sealed class ChangeStreamTests
{
    private const string Tables = "CREATE TABLE t(a); CREATE TABLE u(a)";
    private const string Fill = "INSERT INTO u VALUES (zeroblob(20000))";

    [Fact]
    public async Task A_subscriber_resumes_after_a_commit_and_receives_only_its_tables()
    {
        await using TestDatabase database = await OpenAsync();
        await using ChangeSubscription first = await database.SubscribeAsync("T");
        await database.WriteAsync("INSERT INTO t VALUES (1); INSERT INTO u VALUES (2); UPDATE t SET a=3");
        List<RowChange> changes = await first.DrainAsync();
        await database.WriteAsync("DELETE FROM u");
        await database.ReopenAsync();
        await database.WriteAsync("DROP TABLE t");

        Assert.Equal("Insert t 1; Update t 1 3; Commit", ChangeTesting.Text(changes));
        Assert.Equal((2, TestDatabase.TimeOf(3)), (changes[^1].Count, changes[^1].Time));
        Assert.Equal("Schema t; Commit", await From(database, changes[^1].Position, "t").TextAsync());
        Assert.StartsWith(
            "Schema t; Schema u; Commit; Insert t 1",
            await From(database, 0).TextAsync(),
            StringComparison.Ordinal
        );
        Assert.Equal(ChangeStreamError.PositionUnknown, await From(database, (long)database.Index).ErrorAsync());
        Assert.Equal(ChangeStreamError.NoSuchTable, await From(database, null, "t").ErrorAsync());
        Assert.Equal(ChangeStreamError.NoSuchTable, await From(database, null, "_graft_change").ErrorAsync());
    }

    [Fact]
    public async Task A_table_that_is_renamed_into_a_subscription_is_reset()
    {
        await using TestDatabase database = await OpenAsync();
        await using ChangeSubscription one = await database.SubscribeAsync("t");
        await using ChangeSubscription both = await database.SubscribeAsync("t", "u");

        await database.WriteAsync("DROP TABLE t; ALTER TABLE u RENAME TO t");

        Assert.Equal("Schema t; Reset t; Commit", await one.TextAsync());
        Assert.Equal("Schema t; Schema u; Commit", await both.TextAsync());
    }

    [Fact]
    public async Task A_rebuilt_table_is_reset_and_temporary_tables_have_no_changes()
    {
        await using TestDatabase database = await OpenAsync();
        await database.WriteAsync("INSERT INTO t VALUES (1), (NULL)");
        await using ChangeSubscription all = await database.SubscribeAsync();

        Assert.NotNull((await database.ExecuteAsync("ALTER TABLE t ALTER COLUMN a TO a NOT NULL")).FirstFailure);
        await database.WriteAsync("DELETE FROM t WHERE a IS NULL");
        await database.WriteAsync("ALTER TABLE t ALTER COLUMN a TO a TEXT; UPDATE t SET a=2");
        await database.WriteAsync(
            "CREATE TEMP TABLE u(x, y); INSERT INTO u VALUES (3, 4); INSERT INTO main.u SELECT y FROM u; DROP TABLE u"
        );

        Assert.Equal(
            "Delete t NULL; Commit; Reset t; Update t '1' '2'; Commit; Insert u 4; Commit",
            await all.TextAsync()
        );
    }

    [Fact]
    public async Task The_size_limit_bounds_the_file_and_expires_a_slow_subscriber()
    {
        await using TestDatabase database = await OpenAsync(ChangeTesting.Smallest);
        await using ChangeSubscription slow = await database.SubscribeAsync();
        await using ChangeSubscription fast = await database.SubscribeAsync();
        for (int i = 0; i < 30; i++)
        {
            await database.WriteAsync("INSERT INTO u VALUES (zeroblob(9000)); DELETE FROM u");
            Assert.Equal(3, (await fast.DrainAsync()).Count);
        }

        ChangeStreamException expired = await Assert.ThrowsAsync<ChangeStreamException>(slow.DrainAsync);
        Assert.Equal(ChangeStreamError.PositionExpired, expired.Error);
        Assert.Equal(9, (await From(database, expired.OldestPosition).DrainAsync()).Count);
        Assert.InRange(database.Machine.DatabaseBytes, 0, 2 * ChangeRetention.BytesMin);
    }

    [Fact]
    public async Task The_age_limit_deletes_changes_but_keeps_the_newest_position_valid()
    {
        // The test's entries are one second apart.
        await using TestDatabase database = await OpenAsync(new ChangeRetention(TimeSpan.FromSeconds(2), 1 << 20));
        await using ChangeSubscription slow = await database.SubscribeAsync();
        await database.WriteAsync("INSERT INTO t VALUES (1)");
        await using ChangeSubscription current = await database.SubscribeAsync();
        for (int i = 0; i < 3; i++)
        {
            Assert.NotEmpty(await From(database, 0).DrainAsync());
            await SnapshotTests.ExecuteAloneAsync(database, [SqlFormat.Version, (byte)SqlCommandKind.ExpireChanges]);
        }

        Assert.Empty(await From(database, 0).DrainAsync());
        Assert.Empty(await current.DrainAsync());
        Assert.Equal(ChangeStreamError.PositionExpired, await slow.ErrorAsync());
    }

    [Fact]
    public async Task A_transaction_beyond_the_size_limit_is_a_reset_unless_it_is_rolled_back()
    {
        await using TestDatabase database = await OpenAsync(ChangeTesting.Smallest);
        await using ChangeSubscription all = await database.SubscribeAsync();

        await database.WriteAsync($"INSERT INTO t VALUES (1); BEGIN; {Fill}; {Fill}; ROLLBACK");
        await database.WriteAsync($"{Fill}; {Fill}");

        Assert.Equal("Insert t 1; Commit; Reset; Commit", await all.TextAsync());
    }

    [Fact]
    public async Task A_load_is_a_reset_and_then_a_new_copy()
    {
        await using TestDatabase database = await OpenAsync();
        await using ChangeSubscription plain = await database.SubscribeAsync();
        await using ChangeSubscription copying = database.Subscribe(
            new ChangeStreamOptions
            {
                From = plain.Position,
                Tables = ["x"],
                IncludeRows = true,
            }
        );
        await database.WriteAsync("INSERT INTO t VALUES (1)");

        byte[] file = LoadedDatabaseTests.Make("CREATE TABLE x(a); INSERT INTO x VALUES (7)");
        Assert.Null((await SnapshotTests.LoadAsync(database, file)).Refusal);
        await database.WriteAsync("INSERT INTO x VALUES (8)");

        Assert.Equal("Reset; Commit; Insert x 8; Commit", await plain.TextAsync());
        Assert.Equal("Reset; Schema x; Row x 7; Row x 8; Commit", await copying.TextAsync());
    }

    [Fact]
    public async Task No_subscriber_resumes_over_the_time_when_changes_were_off()
    {
        await using TestDatabase database = await OpenAsync();
        await using ChangeSubscription all = await database.SubscribeAsync();

        await database.SetRetentionAsync(null);
        Assert.Null(database.Machine.ChangeRetention);
        Assert.Equal(ChangeStreamError.Disabled, await all.ErrorAsync());
        await database.WriteAsync("INSERT INTO t VALUES (1)");
        await database.SetRetentionAsync(ChangeTesting.Smallest);

        Assert.Equal(ChangeTesting.Smallest, database.Machine.ChangeRetention);
        Assert.Equal(ChangeStreamError.PositionExpired, await all.ErrorAsync());
    }

    /// <summary>A recovery from quorum loss continues from an older state in a new term.</summary>
    [Fact]
    public async Task A_position_from_a_lost_history_is_rejected()
    {
        await using TestDatabase database = await OpenAsync();
        await using ChangeSubscription survived = await database.SubscribeAsync();
        byte[] image = await database.ImageAsync();
        await database.WriteAsync("INSERT INTO t VALUES ('lost')");
        await using ChangeSubscription lost = await database.SubscribeAsync();

        await database.RestoreAsync(image, database.Index + 1);
        Assert.Equal(ChangeStreamError.PositionUnknown, await lost.ErrorAsync());
        await database.WriteAsync("INSERT INTO t VALUES (1)");
        await database.WriteAsync("INSERT INTO t VALUES (2)");

        Assert.Equal(ChangeStreamError.PositionUnknown, await lost.ErrorAsync());
        Assert.Equal("Insert t 1; Commit; Insert t 2; Commit", await survived.TextAsync());
    }

    [Fact]
    public async Task A_waiting_subscriber_is_woken_only_by_its_tables_and_never_expires()
    {
        await using TestDatabase database = await OpenAsync(ChangeTesting.Smallest);
        await using ChangeSubscription waiting = await database.SubscribeAsync("t");
        Task<IReadOnlyList<RowChange>> page = waiting.PageAsync(seconds: 60).AsTask();
        for (int i = 0; i < 10; i++)
        {
            await database.ApplyAsync(TestDatabase.Request(Fill));
            Assert.True(database.Machine.TryLeaveOpen());
            await database.CommitAsync();
        }

        await database.ApplyAsync(TestDatabase.Request("INSERT INTO t VALUES (1)"));
        Assert.False(page.IsCompleted);
        Assert.False(database.Machine.TryLeaveOpen());
        await database.CommitAsync();

        Assert.Equal("Insert t 1; Commit", ChangeTesting.Text(await page));
    }

    [Fact]
    public async Task Permissions_apply_per_table_and_end_a_waiting_stream()
    {
        await using TestDatabase database = await OpenAsync();
        await GrantAsync(database, "read:t");
        await using ChangeSubscription ada = database.Subscribe(
            new ChangeStreamOptions { User = "ada", IncludeRows = true }
        );
        Assert.Equal("Reset; Schema t; Commit", await ada.TextAsync());
        await database.WriteAsync("INSERT INTO u VALUES (1); INSERT INTO t VALUES (2)");
        Assert.Equal("Insert t 2; Commit", await ada.TextAsync());
        var other = new ChangeStreamOptions { User = "ada", Tables = ["u"] };
        Assert.Equal(ChangeStreamError.Forbidden, await database.Subscribe(other).ErrorAsync());

        Task page = ada.PageAsync(seconds: 60).AsTask();
        await GrantAsync(database, "write:t");

        Assert.Equal(ChangeStreamError.Forbidden, (await Assert.ThrowsAsync<ChangeStreamException>(() => page)).Error);
    }

    [Fact]
    public async Task A_copy_has_the_rows_of_one_version_and_ends_if_nobody_reads_it()
    {
        var time = new VirtualTime();
        await using TestDatabase database = await OpenAsync(time: time);
        await database.WriteAsync("INSERT INTO t VALUES (zeroblob(300000)); INSERT INTO u VALUES (1)");
        await using ChangeSubscription read = database.Subscribe(new ChangeStreamOptions { IncludeRows = true });
        await using ChangeSubscription abandoned = database.Subscribe(new ChangeStreamOptions { IncludeRows = true });
        Assert.Equal("Reset; Schema t", ChangeTesting.Text(await read.PageAsync()));
        await abandoned.PageAsync();
        Assert.Null(read.Position);

        await database.WriteAsync("UPDATE u SET a=2");
        List<RowChange> rest = await read.DrainAsync();
        while (time.Elapsed < TimeSpan.FromSeconds(30))
        {
            time.MoveToNext().ForEach(static timer => timer());
        }

        Assert.Equal(300_000, rest[0].After![0].Bytes.Length);
        Assert.Equal("Schema u; Row u 1; Commit; Update u 1 2; Commit", ChangeTesting.Text(rest.Skip(1)));
        Assert.Equal(ChangeStreamError.CopyLost, await abandoned.ErrorAsync());
    }

    [Fact]
    public async Task Old_values_are_hidden_from_SQL_dumps_and_backups()
    {
        await using TestDatabase database = await OpenAsync(ChangeTesting.Smallest);
        await database.WriteAsync("INSERT INTO t VALUES (replace(hex(zeroblob(1500)), '00', 'secret'))");
        await database.WriteAsync("UPDATE t SET a=replace(a, 'secret', 'public')");
        await database.WriteAsync("ALTER TABLE u RENAME TO v");
        foreach (string table in (string[])["_graft_change", "_graft_savepoints"])
        {
            Assert.NotNull((await database.QueryAsync($"SELECT count(*) FROM {table}")).FirstFailure);
            Assert.NotNull((await database.ExecuteAsync($"DELETE FROM {table}")).FirstFailure);
            Assert.NotNull((await database.ExecuteAsync($"INSERT INTO {table} DEFAULT VALUES")).FirstFailure);
        }

        foreach (ChangeRetention? retention in (ChangeRetention?[])[ChangeRetention.Default, null])
        {
            await database.SetRetentionAsync(retention);
            using var output = new MemoryStream();
            await database.Machine.BackupAsync(output, vacuum: false, TestContext.Current.CancellationToken);
            await database.Machine.DumpAsync(output, [], TestContext.Current.CancellationToken);
            string text = Encoding.Latin1.GetString(output.ToArray());
            Assert.Contains("publicpublic", text, StringComparison.Ordinal);
            Assert.DoesNotContain("secretsecret", text, StringComparison.Ordinal);
            Assert.DoesNotContain("_graft_change", text, StringComparison.Ordinal);
        }

        Assert.NotNull((await database.ExecuteAsync("ALTER TABLE v RENAME TO _graft_change")).FirstFailure);
    }

    [Fact]
    public async Task A_cluster_with_statement_replication_names_the_switch()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(agrees: false);
        await database.AgreeAsync(database.Machine.Proposal);

        SqlAnswer answer = await SnapshotTests.ExecuteAloneAsync(
            database,
            SqlWire.EncodeChangeRetention(ChangeRetention.Default)
        );

        Assert.Contains("configuration set replication=effects", answer.Refusal!.Message, StringComparison.Ordinal);
        Assert.Equal(ChangeStreamError.StatementReplication, await From(database, null).ErrorAsync());
    }

    private static async Task<TestDatabase> OpenAsync(ChangeRetention? retention = null, TimeProvider? time = null)
    {
        TestDatabase database = await ChangeTesting.OpenAsync(retention, time);
        await database.WriteAsync(Tables);
        return database;
    }

    private static ChangeSubscription From(TestDatabase database, long? position, params string[] tables) =>
        database.Subscribe(new ChangeStreamOptions { From = position, Tables = tables });

    private static async Task GrantAsync(TestDatabase database, string permission)
    {
        AccountRights rights = AccountRights.None.Change(permission, isGranted: true)!;
        var change = new AccountChange.Put(database.Machine.Accounts.Revision, "ada", rights, Verifier.OfSecret("x"));
        Assert.Null((await SnapshotTests.ExecuteAloneAsync(database, SqlWire.Encode(change))).Refusal);
    }
}
