using System.Globalization;
using System.Security.Cryptography;
using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Storage;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Injects a single disk failure at any call. A client gets either the result that a healthy disk would give, or none.
/// </summary>
public sealed class FaultTests
{
    private const string Many = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 400) ";

    private static readonly string[][] Batches =
    [
        [
            "CREATE TABLE t(a, b); CREATE INDEX ta ON t(a); CREATE VIRTUAL TABLE f USING fts5(x); "
                + "CREATE TABLE u(x UNIQUE)",
            $"{Many} INSERT INTO t SELECT random(), hex(randomblob(40)) FROM n",
        ],
        [
            "INSERT INTO f SELECT b FROM t LIMIT 50",
            "INSERT INTO u VALUES (1); INSERT INTO u VALUES (1); INSERT INTO u VALUES (2)",
            "ANALYZE",
        ],
        [
            "SELECT b FROM t ORDER BY b LIMIT 3",
            "SELECT count(*) FROM f WHERE f MATCH 'a*'",
            "UPDATE OR FAIL u SET x=x+1",
        ],
        ["VACUUM"],
        [
            "DELETE FROM t WHERE a < 0",
            "INSERT INTO f(f) VALUES ('integrity-check')",
            "INSERT INTO missing VALUES (1)",
            "SELECT count(*), min(b) FROM t",
        ],
    ];

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(ResultCode.InputOutput)]
    [InlineData(ResultCode.Full)]
    [InlineData(ResultCode.CannotOpen)]
    [InlineData(ResultCode.NoMemory)]
    public async Task A_failed_disk_call_yields_no_result_and_loses_no_commit(int code)
    {
        (List<string> sound, List<UInt128> digests, int calls) = await SoundAsync();
        for (int fails = 0; fails < calls; fails += 1 + (fails / 20))
        {
            await FailAsync(fails, code, sound, digests);
        }
    }

    /// <summary>
    /// SQLite ignores some read errors, for example while it loads statistics or the settings of a full-text index.
    /// </summary>
    [Fact]
    [Trait("Tier", "All")]
    public async Task An_entry_stops_at_a_failed_disk_call_and_takes_effect_once_after_a_restart()
    {
        const int LargeTablePages = 100;
        const string State =
            "SELECT (SELECT count(*) FROM log), (SELECT count(*) FROM f), (SELECT count(*) FROM "
            + "pragma_table_info('t'))";
        SqlRequest entry = TestDatabase.Request(
            "INSERT INTO log VALUES (1); INSERT INTO f VALUES ('a'); ALTER TABLE t ADD COLUMN b; "
                + "INSERT INTO log VALUES (2); SELECT count(*) FROM large"
        );
        var disk = new SimulatedDisk(new SeededRandom(1));
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements, options =>
            options with
            {
                Disk = disk,
            }
        );
        await database.ExecuteAsync(
            "CREATE TABLE t(a UNIQUE); INSERT INTO t VALUES (1); CREATE TABLE log(n); CREATE TABLE large(x); "
                + "CREATE VIRTUAL TABLE f USING fts4(x); CREATE VIRTUAL TABLE g USING fts3(x); "
                + $"INSERT INTO g VALUES ('a'); {Many} INSERT INTO large SELECT zeroblob(1000) FROM n; ANALYZE"
        );

        for (int fails = 0; fails < Graft.Testing.TestTier.Size(12, 30); fails++)
        {
            await database.ReopenAsync();
            int calls = 0;
            database.Machine.WriterFiles.InjectFault = (_, _) => calls++ == fails ? ResultCode.InputOutput : 0;

            await Assert.ThrowsAsync<SqliteException>(async () => await database.ApplyAsync(entry));

            Assert.InRange(calls, fails + 1, fails + (LargeTablePages / 2));
            await database.ReopenAsync();
            Assert.Equal("0|0|1", await database.RowsAsync(State));
            Assert.Null((await database.ExecuteAsync(entry)).Single().FirstFailure);
            Assert.Equal("2|1|2", await database.RowsAsync(State));
            await database.ExecuteAsync("DELETE FROM log; DELETE FROM f; ALTER TABLE t DROP COLUMN b");
        }
    }

    [Fact]
    public async Task A_write_to_a_full_disk_waits_for_space_without_failing()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        await database.ExecuteAsync("CREATE TABLE t(a)");
        bool isFull = true;
        int asked = 0;
        database.Machine.WriterFiles.InjectFault = (call, _) => call == VfsCall.Write && isFull ? ResultCode.Full : 0;
        database.Machine.WriterFiles.OnDiskFull = () =>
        {
            isFull = ++asked < 3;
            return true;
        };

        await database.ExecuteAsync($"{Many} INSERT INTO t SELECT hex(randomblob(40)) FROM n");
        await database.CommitAsync();

        Assert.Equal(3, asked);
        Assert.False(database.Machine.WriterFiles.SawFailure);
        Assert.Equal("400", await database.RowsAsync("SELECT count(*) FROM t"));

        // Once the callback stops waiting, the write fails and the state is that of the last commit.
        isFull = true;
        database.Machine.WriterFiles.OnDiskFull = static () => false;
        await Assert.ThrowsAsync<SqliteException>(async () =>
        {
            await database.ExecuteAsync("INSERT INTO t VALUES (1)");
            await database.CommitAsync();
        });
        await database.ReopenAsync();
        Assert.Equal("400", await database.RowsAsync("SELECT count(*) FROM t"));
    }

    /// <summary>Halting here would require a restart, and all nodes reach this point at the same time.</summary>
    [Theory]
    [InlineData("another SQLite")]
    [InlineData("a loaded database")]
    [InlineData("a snapshot")]
    public async Task Replacing_the_state_on_a_full_disk_waits_for_space(string what)
    {
        var disk = new SimulatedDisk(new SeededRandom(1));
        int asked = 0;
        bool HasRoom()
        {
            disk.QuotaBytes = ++asked < 3 ? disk.QuotaBytes : null;
            return true;
        }

        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements, options =>
            options with
            {
                Disk = disk,
                OnDiskFull = HasRoom,
            }
        );
        await database.ExecuteAsync($"CREATE TABLE t(a); {Many} INSERT INTO t SELECT hex(randomblob(1000)) FROM n");
        await database.Machine.CheckpointAsync();
        Func<Task> take = await PrepareAsync(database, what);
        disk.QuotaBytes = disk.UsedBytes + (200 << 10);

        await take();

        Assert.Equal(3, asked);
        Assert.Equal("400", await database.RowsAsync("SELECT count(*) FROM t"));
        Assert.Null((await database.ExecuteAsync("INSERT INTO t VALUES (1)")).FirstFailure);
    }

    [Theory]
    [InlineData(ReplicationMode.Effects, false)]
    [InlineData(ReplicationMode.Statements, false)]
    [InlineData(ReplicationMode.Effects, true)]
    [InlineData(ReplicationMode.Statements, true)]
    public async Task A_backup_on_a_full_disk_fails_and_leaves_no_files(ReplicationMode mode, bool isText)
    {
        var disk = new SimulatedDisk(new SeededRandom(1));
        await using TestDatabase database = await TestDatabase.OpenAsync(mode, options => options with { Disk = disk });
        await database.ExecuteAsync($"CREATE TABLE t(a); {Many} INSERT INTO t SELECT hex(randomblob(1000)) FROM n");
        IReadOnlyList<string> files = disk.ListFiles("");
        disk.QuotaBytes = disk.UsedBytes + (200 << 10);

        QueryFailedException failed = await Assert.ThrowsAsync<QueryFailedException>(async () =>
            await (
                isText
                    ? database.Machine.DumpAsync(Stream.Null, [], TestContext.Current.CancellationToken)
                    : database.Machine.BackupAsync(Stream.Null, cancellation: TestContext.Current.CancellationToken)
            )
        );

        Assert.Contains("disk is full", failed.Message, StringComparison.Ordinal);
        Assert.Equal(files, disk.ListFiles(""));
        Assert.Equal("400", await database.RowsAsync("SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task A_failed_fsync_is_not_retried_and_the_state_is_discarded()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        await database.ExecuteAsync("CREATE TABLE t(a)");
        int flushes = 0;
        database.Machine.WriterFiles.InjectFault = (call, _) =>
            call == VfsCall.Flush && flushes++ == 0 ? ResultCode.InputOutputFlush : 0;
        await Assert.ThrowsAsync<SqliteException>(async () => await database.Machine.CheckpointAsync());
        Assert.True(database.Machine.IsDiscarded);
        Assert.Equal(0UL, database.Machine.Durable.Value);
        await Assert.ThrowsAsync<SqliteException>(async () => await database.Machine.CheckpointAsync());
        await Assert.ThrowsAsync<SqliteException>(async () => await database.ExecuteAsync("INSERT INTO t VALUES (1)"));
        await Assert.ThrowsAsync<SqliteException>(async () => await database.CommitAsync());
        Assert.Equal(1, flushes);
        Assert.Single(Directory.GetFiles(database.Directory, "*.failed"));

        await database.ReopenAsync();
        Assert.Empty(database.OpenedWith);
        Assert.Contains(
            "no such table",
            (await database.QueryAsync("SELECT * FROM t")).FirstFailure!.Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_read_failure_in_a_full_text_index_is_not_returned_as_a_sql_error()
    {
        int failed = 0;
        for (int fails = 0; fails < 12; fails++)
        {
            await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements);
            await database.ExecuteAsync(
                $"CREATE VIRTUAL TABLE f USING fts4(x); {Many} INSERT INTO f SELECT hex(randomblob(30)) FROM n"
            );
            await database.ReopenAsync();
            int reads = 0;
            database.Machine.WriterFiles.InjectFault = (call, _) =>
                call == VfsCall.Read && reads++ == fails ? ResultCode.InputOutput : 0;
            try
            {
                Assert.Equal(
                    "400",
                    TestDatabase.Text(
                        await database.ExecuteAsync(
                            "SELECT count(*) FROM f WHERE f MATCH '0* OR 1* OR 2* OR 3* OR 4* OR 5* OR 6* OR 7* OR "
                                + "8* OR 9* OR A* OR B* OR C* OR D* OR E* OR F*'"
                        )
                    )
                );
            }
            catch (SqliteException)
            {
                failed++;
            }
        }

        Assert.InRange(failed, 1, 12);
    }

    /// <summary>Each result code is either returned to the client on all nodes or halts this node.</summary>
    [Theory]
    [InlineData(ResultCode.Error, true)]
    [InlineData(ResultCode.ConstraintForeignKey, true)]
    [InlineData(ResultCode.Mismatch, true)]
    [InlineData(ResultCode.TooBig, true)]
    [InlineData(ResultCode.Range, true)]
    [InlineData(ResultCode.Authorization, true)]
    [InlineData(ResultCode.Abort, true)]
    [InlineData(ResultCode.Locked, true)]
    [InlineData(ResultCode.CorruptVirtualTable, true)]
    [InlineData(ResultCode.Full, true)]
    [InlineData(ResultCode.InputOutput, false)]
    [InlineData(ResultCode.InputOutputFlush, false)]
    [InlineData(ResultCode.NoMemory, false)]
    [InlineData(ResultCode.CannotOpen, false)]
    [InlineData(ResultCode.Corrupt, false)]
    [InlineData(ResultCode.NotADatabase, false)]
    [InlineData(ResultCode.Protocol, false)]
    [InlineData(ResultCode.Busy, false)]
    [InlineData(ResultCode.ReadOnly, false)]
    [InlineData(ResultCode.Internal, false)]
    [InlineData(ResultCode.Schema, false)]
    [InlineData(ResultCode.Interrupt, false)]
    [InlineData(ResultCode.Misuse, false)]
    [InlineData(77, false)]
    public void EachCodeIsAResultOrStopsTheNode(int code, bool isResult)
    {
        Assert.Equal(isResult, ErrorClass.IsResult(code, fileFailed: false));
        Assert.False(ErrorClass.IsResult(code, fileFailed: true));
    }

    private static async Task<Func<Task>> PrepareAsync(TestDatabase database, string what)
    {
        if (what == "a snapshot")
        {
            byte[] image = await database.ImageAsync();
            return () => database.RestoreAsync(image, database.Index);
        }

        if (what == "another SQLite")
        {
            Fingerprint next = new Engine(SqliteLibrary.Load(null), foreignKeys: false, RuleSets.Seventh).Fingerprint;
            await database.AgreeAsync(SqlCommandCodec.EncodeOffer(new NodeId(1), next));
            return async () =>
                Assert.Null((await database.AgreeAsync(SqlCommandCodec.EncodeRenewal(database.InForce, next))).Refusal);
        }

        using var backup = new MemoryStream();
        await database.Machine.BackupAsync(backup, cancellation: TestContext.Current.CancellationToken);
        byte[] bytes = backup.ToArray();
        byte[] hash = SHA256.HashData(bytes);
        await database.AgreeAsync(Upload.EncodeBegin(new Upload(hash, bytes.Length, 60)));
        for (int offset = 0; offset < bytes.Length; offset += Upload.PieceBytes)
        {
            await database.AgreeAsync(
                Upload.EncodePiece(
                    hash,
                    offset,
                    bytes.AsSpan(offset, Math.Min(Upload.PieceBytes, bytes.Length - offset))
                )
            );
        }

        return async () => Assert.Null((await database.AgreeAsync(Upload.EncodeEnd(hash))).Refusal);
    }

    private static async Task<(List<string> Answers, List<UInt128> Digests, int Calls)> SoundAsync()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        var digests = new List<UInt128> { await database.DigestAsync() };
        var answers = new List<string>();
        int calls = 0;
        await RunAsync(
            database,
            _ =>
            {
                calls++;
                return 0;
            },
            answers,
            async () => digests.Add(await database.DigestAsync())
        );
        return (answers, digests, calls);
    }

    private static async Task FailAsync(int fails, int code, List<string> sound, List<UInt128> digests)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        var answers = new List<string>();
        int calls = 0;
        int committed = 0;
        int flushesBehind = 0;
        bool flushFailed = false;
        int Interfere(VfsCall call)
        {
            flushesBehind += flushFailed && call == VfsCall.Flush ? 1 : 0;
            if (calls++ != fails)
            {
                return 0;
            }

            flushFailed = call == VfsCall.Flush;
            return code;
        }

        try
        {
            await RunAsync(database, Interfere, answers, () =>
            {
                committed++;
                return Task.CompletedTask;
            });
            Assert.Fail($"Call {fails} failed with {code}, and nobody has noticed.");
        }
        catch (Exception failure) when (failure is SqliteException or DiskException)
        {
            Assert.Equal(sound[..answers.Count], answers);
        }

        Assert.Equal(0, flushesBehind);
        await database.ReopenAsync();
        if (flushFailed && database.OpenedWith.Count == 0)
        {
            return;
        }

        // The commit in progress may or may not have taken effect; no client was acknowledged.
        int found =
            database.OpenedWith.Count == 0
                ? 0
                : int.Parse(database.OpenedWith[0].Value!.Value.Span, CultureInfo.InvariantCulture);
        Assert.InRange(found, committed, committed + 1);
        Assert.Equal(digests[found], await database.DigestAsync());
        Assert.Equal("ok", (await database.RowsAsync("PRAGMA integrity_check")).Trim('\''));
    }

    // A result counts only after its batch commits, because the node does not return it earlier.
    private static async Task RunAsync(
        TestDatabase database,
        Func<VfsCall, int> interfere,
        List<string> answers,
        Func<Task> committed
    )
    {
        for (int batch = 0; batch < Batches.Length; batch++)
        {
            database.Machine.WriterFiles.InjectFault = (call, _) => interfere(call);
            SqlAnswer[] given = await database.ApplyAsync([
                .. Batches[batch].Select(static sql => TestDatabase.Request(sql)),
            ]);
            byte[] number = System.Text.Encoding.ASCII.GetBytes((batch + 1).ToString(CultureInfo.InvariantCulture));
            await database.CommitAsync(new StateRow("batch"u8.ToArray(), number));
            answers.AddRange(given.Select(TestDatabase.Text));
            await committed();
            if (batch % 2 == 1)
            {
                await database.Machine.CheckpointAsync();
                await database.ReopenAsync();
            }
        }
    }
}
