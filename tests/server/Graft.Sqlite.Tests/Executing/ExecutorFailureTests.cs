using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Pages;
using Graft.Simulation.Disks;
using Graft.Storage;
using Graft.Testing;

namespace Graft.Sqlite.Tests;

/// <summary>Tests what each kind of failure in the leader's executor costs.</summary>
public sealed class ExecutorFailureTests
{
    private const int PageSize = FixedSettings.PageSize;

    private const string Schema =
        "CREATE TABLE t(a INTEGER PRIMARY KEY AUTOINCREMENT, b UNIQUE); CREATE TABLE audit(a INTEGER PRIMARY KEY, b);"
        + " CREATE VIRTUAL TABLE f USING fts5(b); CREATE TRIGGER noted AFTER INSERT ON t BEGIN"
        + " INSERT INTO audit(b) VALUES (new.a); INSERT INTO f VALUES (new.b); END";

    public static TheoryData<ulong> Seeds => TestTier.Seeds(quick: 2, all: 8, soak: 30);

    /// <summary>A second database receives only the commands that weren't hit, and must stay the same.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Seeds))]
    public async Task An_exception_at_any_point_of_an_execution_costs_only_that_request(ulong seed)
    {
        var random = new SeededRandom(seed);
        var observer = new ActionObserver();
        await using TestDatabase database = await TestDatabase.OpenAsync(options =>
            options with
            {
                Observer = observer,
            }
        );
        await using TestDatabase healthy = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Schema);
        await healthy.ExecuteAsync(Schema);
        int hits = 0;

        // Continue until at least five requests have failed and five have succeeded.
        for (int round = 0; round < 40 || hits < 5 || round - hits < 5; round++)
        {
            Assert.True(round < 100, $"The exception was injected into {hits} of {round} requests.");
            byte[] command = Draw(random, round, healthy.Machine.Accounts.Revision);
            int pointsLeft = random.Next(0, 1 << random.Next(1, 7));
            var executor = (SqlExecutor)await database.Leader.GetExecutorAsync();
            executor.InjectFault = observer.AtAnyPoint = () =>
                _ = pointsLeft-- == 0 ? throw new FormatException("bug") : 0;
            SqlAnswer answer = SqlWire.DecodeAnswer((await database.ApplyCommandsAsync(command))[0]);
            executor.InjectFault = observer.AtAnyPoint = null;

            if (pointsLeft < 0)
            {
                hits++;
                Assert.Equal(ResultCode.Internal, answer.Refusal?.Code);
                Assert.Contains("bug", answer.Refusal!.Message, StringComparison.Ordinal);
                Assert.Equal(PageChange.None, SqlEffects.Read(database.Leader.LastApplied.Effects.Span).Change);
            }
            else
            {
                healthy.RewindTo(database.Index - 1);
                SqlAnswer expected = SqlWire.DecodeAnswer((await healthy.ApplyCommandsAsync(command))[0]);
                await healthy.CommitAsync();
                Assert.Equal(TestDatabase.Text(expected), TestDatabase.Text(answer));
            }

            // Some failures meet the layers of earlier, uncommitted executions.
            if (random.Chance(300))
            {
                await database.CommitAsync();
            }
        }

        await database.CommitAsync();
        Assert.Equal(await healthy.DigestAsync(), await database.DigestAsync());
        Assert.Equal(healthy.Machine.Accounts.Accounts.Keys, database.Machine.Accounts.Accounts.Keys);
        Assert.Equal("'ok'", await database.RowsAsync("PRAGMA integrity_check"));
        Assert.Empty(Directory.GetFiles(database.Directory, "image-*"));
    }

    [Fact]
    public async Task An_exception_while_parts_are_read_rejects_the_write_and_keeps_the_executor()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        database.Leader.PartBytesMax = 1000;
        await database.ExecuteAsync("CREATE TABLE t(a)");
        var executor = (SqlExecutor)await database.Leader.GetExecutorAsync();
        int points = 0;
        executor.InjectFault = () => _ = ++points == 8 ? throw new FormatException("bug") : 0;

        await Assert.ThrowsAsync<ExecutorBugException>(() =>
            database.ExecuteAsync("INSERT INTO t VALUES (randomblob(2e4))")
        );

        Assert.Equal("changed 1 last 1", TestDatabase.Text(await database.ExecuteAsync("INSERT INTO t VALUES (1)")));
        Assert.Equal("1", await database.RowsAsync("SELECT * FROM t"));
    }

    [Fact]
    public async Task The_error_of_a_restricted_account_is_tagged_with_its_name()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        ICommandExecutor executor = await database.Leader.GetExecutorAsync();
        byte[] command = SqlWire.Encode(TestDatabase.Request("SELECT 1") with { User = "ada" });

        Execution refused = executor.Refuse(new ExecutionId(9, 1), command, "crashed twice");

        Assert.Equal(
            "crashed twice",
            SqlWire.DecodeAnswer(SqlWire.AnswerFor("ada", refused.Result)!.Value).Refusal?.Message
        );
    }

    [Theory]
    [InlineData("WITH n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i<5000) UPDATE t SET a=1 FROM n", 1)]
    [InlineData(
        "INSERT INTO t SELECT * FROM (WITH n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n) SELECT i FROM n)",
        200
    )]
    [InlineData("INSERT INTO t VALUES (1); INSERT INTO t VALUES (2)", 1)]
    public async Task The_stop_flag_ends_this_execution_and_all_later_ones(string sql, int rowsMax)
    {
        var observer = new ActionObserver();
        await using TestDatabase database = await TestDatabase.OpenAsync(options =>
            options with
            {
                Observer = observer,
            }
        );
        await database.ExecuteAsync("CREATE TABLE t(a); INSERT INTO t VALUES (0)");
        ICommandExecutor executor = await database.Leader.GetExecutorAsync();
        int rows = 0;
        observer.AtRow = () =>
        {
            rows++;
            executor.Stop();
        };

        await Assert.ThrowsAsync<OperationCanceledException>(() => database.ExecuteAsync(sql));

        Assert.InRange(rows, 1, rowsMax);
        await Assert.ThrowsAsync<OperationCanceledException>(() => database.ExecuteAsync("SELECT 1"));
        await database.Leader.DisposeAsync();
        Assert.Equal("0", TestDatabase.Text(await database.ExecuteAsync("SELECT * FROM t")));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("VACUUM")]
    [InlineData("UPDATE t SET b=randomblob(1e6)")]
    public async Task Lack_of_scratch_space_rejects_the_write(string sql)
    {
        var disk = new SimulatedDisk(new SeededRandom(1));
        await using TestDatabase database = await TestDatabase.OpenAsync(options => options with { Disk = disk });
        await database.ExecuteAsync(
            "CREATE TABLE t(a INTEGER PRIMARY KEY, b); WITH n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i<9)"
                + " INSERT INTO t SELECT i, zeroblob(1e6) FROM n"
        );
        IReadOnlyList<string> files = disk.ListFiles("");
        disk.QuotaBytes = disk.UsedBytes + (100 << 10);

        RejectedException rejected = await Assert.ThrowsAsync<RejectedException>(() => database.ExecuteAsync(sql));

        Assert.Equal(RejectReason.DiskFull, rejected.Reason);
        Assert.Equal(files, disk.ListFiles(""));
        disk.QuotaBytes = null;
        Assert.Equal(
            "9",
            TestDatabase.Text(await database.ExecuteAsync("SELECT count(*) FROM t WHERE b=zeroblob(1e6)"))
        );
    }

    [Fact]
    public async Task A_change_to_an_engine_that_the_leader_lacks_is_an_error()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        var unknown = new Fingerprint(new string('a', 32), "SQLite 9.0");
        await database.AgreeAsync(SqlCommandCodec.EncodeOffer(new NodeId(1), unknown));

        SqlAnswer answer = await database.AgreeAsync(SqlCommandCodec.EncodeRenewal(database.InForce, unknown));

        Assert.Equal(SqlErrors.LeaderLacksEngine("SQLite 9.0"), answer.Refusal?.Message);
        Assert.Null((await database.ExecuteAsync("CREATE TABLE t(a)")).FirstFailure);
    }

    [Fact]
    public async Task An_io_error_is_a_fault_and_not_a_result()
    {
        var disk = new SimulatedDisk(new SeededRandom(1));
        await using TestDatabase database = await TestDatabase.OpenAsync(options => options with { Disk = disk });
        await database.ExecuteAsync("CREATE TABLE t(a INTEGER PRIMARY KEY)");
        disk.SetRate(DiskCall.Write, DiskFault.Fail, perMille: 1000);

        await Assert.ThrowsAsync<SqliteException>(() => database.ExecuteAsync("VACUUM"));

        disk.StopFaults();
    }

    [Fact]
    public async Task A_vacuumed_copy_that_changes_on_disk_is_a_fault()
    {
        var disk = new SimulatedDisk(new SeededRandom(1));
        await using TestDatabase database = await TestDatabase.OpenAsync(options => options with { Disk = disk });
        await database.ExecuteAsync("CREATE TABLE t(a INTEGER PRIMARY KEY)");
        var executor = (SqlExecutor)await database.Leader.GetExecutorAsync();
        executor.InjectFault = () =>
        {
            foreach (string name in disk.ListFiles("").Where(IsImage))
            {
                using IDiskFile file = disk.Open(name, DiskAccess.ReadWrite);
                file.Write("X"u8, PageSize + 1000);
            }
        };

        SqliteException failure = await Assert.ThrowsAsync<SqliteException>(() => database.ExecuteAsync("VACUUM"));

        Assert.Equal(ResultCode.InputOutputRead, failure.Code);

        static bool IsImage(string name) => name.StartsWith("image-", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("VACUUM", 1)]
    [InlineData("VACUUM", 2)]
    [InlineData("INSERT INTO t VALUES (1)", 1)]
    [InlineData("INSERT INTO t VALUES (1)", 2)]
    public async Task An_executor_that_outlives_the_state_machine_leaves_the_directory_alone(string sql, int point)
    {
        var disk = new SimulatedDisk(new SeededRandom(1));
        await using TestDatabase database = await TestDatabase.OpenAsync(options =>
            options with
            {
                Disk = disk,
                Inline = true,
            }
        );
        await database.ExecuteAsync("CREATE TABLE t(a INTEGER PRIMARY KEY)");
        var executor = (SqlExecutor)await database.Leader.GetExecutorAsync();
        IReadOnlyList<string> files = [];
        executor.InjectFault = () =>
        {
            if (--point == 0)
            {
                executor.Stop();
                Assert.True(database.Machine.DisposeAsync().AsTask().IsCompletedSuccessfully);

                // The directory's next owner uses the same names.
                for (int number = 1; number < 10; number++)
                {
                    disk.DeleteIfExists($"image-{number}.db");
                    disk.Open($"image-{number}.db", DiskAccess.Create).Dispose();
                }

                files = disk.ListFiles("");
            }
        };

        await Assert.ThrowsAsync<OperationCanceledException>(() => database.ExecuteAsync(sql));
        await executor.DisposeAsync();

        Assert.Equal(files, disk.ListFiles(""));
    }

    [Fact]
    public async Task Damage_under_valid_hashes_fails_the_requests_that_meet_it_until_a_database_is_loaded()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync("CREATE TABLE hurt(a); CREATE TABLE sound(a); INSERT INTO hurt VALUES (1)");
        using var backup = new MemoryStream();
        await database.Machine.BackupAsync(backup, cancellation: TestContext.Current.CancellationToken);
        int root = int.Parse(await database.RowsAsync("SELECT rootpage FROM sqlite_master WHERE name='hurt'"), null);
        await DamageAsync(database, file => file[(root - 1) * PageSize] = 0xFF);

        for (int attempt = 0; attempt < 2; attempt++)
        {
            SqlAnswer failed = await database.ExecuteAsync("INSERT INTO sound VALUES (0); INSERT INTO hurt VALUES (2)");
            Assert.Equal(ResultCode.Corrupt, failed.Refusal?.Code);
        }

        Assert.NotNull(database.Machine.StructuralDamage);
        Assert.False(database.Machine.IsDiscarded);
        Assert.Equal(
            "changed 1 last 1",
            TestDatabase.Text(await database.ExecuteAsync("INSERT INTO sound VALUES (1)"))
        );
        Assert.Null((await SnapshotTests.LoadAsync(database, backup.ToArray())).FirstFailure);
        Assert.Equal("changed 1 last 2", TestDatabase.Text(await database.ExecuteAsync("INSERT INTO hurt VALUES (2)")));
    }

    [Fact]
    public async Task A_database_with_a_damaged_freelist_can_be_replaced()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync("CREATE TABLE t(a); INSERT INTO t VALUES (zeroblob(2e4)); UPDATE t SET a=1");
        using var backup = new MemoryStream();
        await database.Machine.BackupAsync(backup, cancellation: TestContext.Current.CancellationToken);
        await DamageAsync(database, static file => BinaryPrimitives.WriteUInt32BigEndian(file.AsSpan(32), 1 << 20));

        SqlAnswer loaded = await SnapshotTests.LoadAsync(database, backup.ToArray());

        Assert.Null(loaded.FirstFailure);
        Assert.Equal("'ok'\n1", await database.RowsAsync("PRAGMA integrity_check; SELECT * FROM t"));
    }

    [Theory]
    [InlineData("schema")]
    [InlineData("_graft_row")]
    [InlineData("_graft_load")]
    public async Task A_database_whose_schema_or_own_tables_are_damaged_can_be_replaced(string part)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        byte[] backup = await BackUpAndDamageAsync(database, part);
        byte[] damaged = await database.FileAsync();

        byte[] hash = await SnapshotTests.SendAsync(database, backup);
        Assert.Equal(damaged, await database.FileAsync());
        SqlAnswer loaded = await database.AgreeAsync(Upload.EncodeEnd(hash));

        Assert.Null(loaded.FirstFailure);
        Assert.Equal("'ok'\n1", await database.RowsAsync("PRAGMA integrity_check; SELECT * FROM t"));
        Assert.Equal(["ada"], database.Machine.Accounts.Accounts.Keys);
        Assert.Null(database.Machine.StructuralDamage);
    }

    [Fact]
    public async Task An_upload_onto_a_damaged_database_never_restores_a_removed_account()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        byte[] backup = await BackUpAndDamageAsync(database, "_graft_load");
        byte[] hash = await SnapshotTests.SendAsync(database, backup);
        await database.AgreeAsync(SqlWire.Encode(new AccountChange.Remove(database.Machine.Accounts.Revision, "ada")));

        Assert.NotNull((await database.AgreeAsync(Upload.EncodeEnd(hash))).FirstFailure);

        Assert.Null((await SnapshotTests.LoadAsync(database, backup)).FirstFailure);
        Assert.Empty(database.Machine.Accounts.Accounts);
    }

    [Fact]
    public async Task A_load_replaces_unreadable_accounts_with_one_that_keeps_the_cluster_closed()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        byte[] backup = await BackUpAndDamageAsync(database, "_graft_setting");

        SqlAnswer loaded = await SnapshotTests.LoadAsync(database, backup);

        Assert.Null(loaded.FirstFailure);
        Assert.Equal(SettingRows.LostWarning, SettingRows.WarningIn(loaded));
        Account account = Assert.Single(database.Machine.Accounts.Accounts.Values);
        Assert.Equal((SettingRows.LostAccount, null, false), (account.Name, account.Password, account.Rights.IsFull));
        Assert.Null((await database.ExecuteAsync("INSERT INTO t VALUES (2)")).FirstFailure);
    }

    [Fact]
    public async Task A_load_keeps_the_accounts_that_the_leader_had_read_before_the_damage()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync("CREATE TABLE t(a)");
        await database.AgreeAsync(SqlWire.Encode(new AccountChange.Put(0, "ada", AccountRights.None, null)));
        using var backup = new MemoryStream();
        await database.Machine.BackupAsync(backup, cancellation: TestContext.Current.CancellationToken);
        ExecutorPin pin = database.Machine.PinPages()!.Value;
        using (pin.Lease)
        {
            // Unlike a replacement, a delta doesn't reload the settings. Page 3 is the root of _graft_setting.
            byte[] page = new byte[PageSize];
            ulong checksum = unchecked(pin.Pages.Checksum - pin.Pages.Read(3, page));
            page[0] = (byte)'X';
            byte[] effects = [1, 1, 0, 0, 0, 2, 12, .. new byte[12], 3, 1 << 1, 0, page[0], 0];
            BinaryPrimitives.WriteUInt32LittleEndian(effects.AsSpan(7), pin.Pages.PageCount);
            BinaryPrimitives.WriteUInt64LittleEndian(effects.AsSpan(11), unchecked(checksum + PageHash.Of(3, page)));
            await ApplyAsync(database, effects);
        }

        Assert.NotNull((await database.ExecuteAsync("INSERT INTO t VALUES (1)")).FirstFailure);
        SqlAnswer loaded = await SnapshotTests.LoadAsync(database, backup.ToArray());

        Assert.Null(loaded.FirstFailure);
        Assert.Null(SettingRows.WarningIn(loaded));
        Assert.Equal(["ada"], database.Machine.Accounts.Accounts.Keys);
    }

    // Graft's tables have the root pages 2 to 4, in the order of their creation.
    private static async Task<byte[]> BackUpAndDamageAsync(TestDatabase database, string part)
    {
        await database.ExecuteAsync("CREATE TABLE t(a); INSERT INTO t VALUES (1)");
        await database.AgreeAsync(SqlWire.Encode(new AccountChange.Put(0, "ada", AccountRights.None, null)));
        using var backup = new MemoryStream();
        await database.Machine.BackupAsync(backup, cancellation: TestContext.Current.CancellationToken);
        int table = Array.IndexOf(["schema", "_graft_row", "_graft_setting", "_graft_load"], part);
        await DamageAsync(database, file =>
            file[table == 0 ? file.AsSpan().IndexOf("TABLE t(a)"u8) : table * PageSize] = (byte)'X'
        );
        return backup.ToArray();
    }

    private static byte[] Draw(SeededRandom random, int round, ulong revision) =>
        random.Next(0, 9) switch
        {
            0 => SqlWire.Encode(TestDatabase.Request("VACUUM")),
            1 => SqlWire.Encode(new AccountChange.Put(revision, $"user{round}", AccountRights.None, Password: null)),
            2 => SqlWire.Encode(TestDatabase.Request($"CREATE TABLE u{round} AS SELECT b FROM t; ANALYZE")),
            3 => SqlWire.Encode(TestDatabase.Request("DELETE FROM t WHERE a%3=0; UPDATE audit SET b=b+1")),
            4 => SqlWire.Encode(
                TestDatabase.Request(
                    $"INSERT INTO t(b) VALUES ({round}); INSERT OR ROLLBACK INTO t(b) VALUES ({round})"
                )
            ),
            _ => SqlWire.Encode(
                TestDatabase.Request("INSERT INTO t(b) VALUES (hex(randomblob(900))), (random()) RETURNING a")
            ),
        };

    // Applies a replacement whose pages are damaged but match their checksum, as a faulty leader would send.
    private static async Task DamageAsync(TestDatabase database, Action<byte[]> damage)
    {
        const int HeaderBytes = SqlEffects.HeaderBytes + SqlEffects.ReplacementBytes;
        byte[] file = await database.FileAsync();
        damage(file);
        ulong checksum = 0;
        for (int at = 0; at < file.Length; at += PageSize)
        {
            checksum = unchecked(checksum + PageHash.Of((uint)(at / PageSize) + 1, file.AsSpan(at, PageSize)));
        }

        byte[] effects = [.. new byte[HeaderBytes], .. file];
        SqlEffects.WriteReplacement(effects, ReplacementCause.Vacuum, (uint)(file.Length / PageSize), checksum);
        await ApplyAsync(database, effects);
    }

    private static async Task ApplyAsync(TestDatabase database, byte[] effects)
    {
        byte[] done = SqlAnswerCodec.EncodeDone();
        await database.Leader.DisposeAsync();
        await database.Leader.ApplyAsync(
            new TestLeader.Executed(
                new ExecutionId(99, 1),
                database.NextEntry(),
                default,
                new Execution(done, done, effects),
                []
            )
        );
        await database.CommitAsync();
    }
}
