using Graft.Consensus;
using Graft.Tests;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Tests the database on full nodes: single-threaded, on virtual time, with SQLite's files in a real directory.
/// </summary>
public sealed class ClusterTests
{
    [Fact]
    public void EveryNodeServesWritesAndReads() =>
        Play(
            static async (world, at) =>
            {
                await world.StartThreeAsync();
                SqliteDatabase a = at("a");
                SqliteDatabase b = at("b");
                SqliteDatabase c = at("c");
                await WriteAsync(
                    a,
                    "CREATE TABLE t(id INTEGER PRIMARY KEY, at DEFAULT CURRENT_TIMESTAMP, r DEFAULT (random()))"
                );
                SqlWritten written = await WriteAsync(b, "INSERT INTO t(id) VALUES (1), (2) RETURNING id");
                Assert.Equal("1\n2", TestDatabase.Text(written.Answer));
                Assert.Equal("2", await TextAsync(c, "SELECT count(*) FROM t"));
                Assert.Equal("2", await TextAsync(c, "SELECT count(*) FROM t", ReadConsistency.AtLeast(written.Index)));
                string[] all =
                [
                    await TextAsync(a, "SELECT * FROM t"),
                    await TextAsync(b, "SELECT * FROM t"),
                    await TextAsync(c, "SELECT * FROM t"),
                ];
                Assert.Single(all.Distinct(StringComparer.Ordinal));
                Assert.All([a, b, c], static node => Assert.Equal(ReplicationMode.Effects, node.Machine.Replication));
            }
        );

    [Fact]
    [Trait("Tier", "All")]
    public void Row_changes_are_read_on_a_follower_through_a_failover_and_expire_when_idle() =>
        Play(
            static async (world, at) =>
            {
                await world.StartThreeAsync();
                await WriteAsync(at("a"), "CREATE TABLE t(a); INSERT INTO t VALUES (1)");
                await at("b")
                    .SetChangeRetentionAsync(
                        new ChangeRetention(TimeSpan.FromSeconds(20), 1 << 20),
                        default,
                        CancellationToken.None
                    );
                await using IAsyncEnumerator<RowChange> stream = at("c")
                    .ReadChangesAsync(new ChangeStreamOptions { IncludeRows = true }, CancellationToken.None)
                    .GetAsyncEnumerator(CancellationToken.None);
                Assert.Equal("Reset; Schema t; Row t 1; Commit", await NextTransactionAsync(stream));

                Task<string> waiting = NextTransactionAsync(stream);
                await world.StopAsync("a");
                await WriteAsync(at("b"), "UPDATE t SET a=2");
                Assert.Equal("Update t 1 2; Commit", await waiting);

                await using SqlTransaction transaction = await at("c").BeginAsync(cancellation: CancellationToken.None);
                await transaction.ExecuteAsync(
                    TestDatabase.Request("INSERT INTO t VALUES (3)"),
                    CancellationToken.None
                );
                await transaction.CommitAsync(cancellation: CancellationToken.None);
                Assert.Equal("Insert t 3; Commit", await NextTransactionAsync(stream));

                await Task.Delay(TimeSpan.FromSeconds(2), world.World.Time, CancellationToken.None);
                Assert.NotEqual(0, at("c").Machine.ChangeStatistics!.Bytes);
                await Task.Delay(TimeSpan.FromSeconds(23), world.World.Time, CancellationToken.None);
                Assert.Equal(0, at("c").Machine.ChangeStatistics!.Bytes);

                static async Task<string> NextTransactionAsync(IAsyncEnumerator<RowChange> stream)
                {
                    var changes = new List<RowChange>();
                    while (changes is not [.., { Kind: RowChangeKind.Commit }] && await stream.MoveNextAsync())
                    {
                        changes.Add(stream.Current);
                    }

                    return ChangeTesting.Text(changes);
                }
            }
        );

    [Fact]
    [Trait("Tier", "All")]
    public void A_node_that_was_down_catches_up_from_a_snapshot() =>
        Play(
            static async (world, at) =>
            {
                await world.StartThreeAsync();
                SqliteDatabase a = at("a");
                await WriteAsync(a, "CREATE TABLE t(id INTEGER PRIMARY KEY, r DEFAULT (random()))");
                await world.StopAsync("c");
                for (int i = 0; i < 40; i++)
                {
                    await WriteAsync(at("a"), "INSERT INTO t DEFAULT VALUES");
                }

                await world.Nodes["a"].Group().TakeSnapshotAsync();
                await world.Nodes["b"].Group().TakeSnapshotAsync();
                await world.StartAsync("c", "a");
                Assert.Equal("40", await TextAsync(at("c"), "SELECT count(*) FROM t"));
                Assert.Equal(await TextAsync(at("a"), "SELECT * FROM t"), await TextAsync(at("c"), "SELECT * FROM t"));

                // The node resumes from the installed snapshot after a restart.
                await WriteAsync(at("c"), "INSERT INTO t DEFAULT VALUES");
                await world.StopAsync("c");
                await world.StartAsync("c", "a");
                Assert.Equal("41", await TextAsync(at("c"), "SELECT count(*) FROM t"));
                Assert.Null(at("c").Group.Halted);
            },
            trailing: 5
        );

    /// <summary>Members running the first release would treat the command as corrupt.</summary>
    [Fact]
    public void An_expected_row_count_is_rejected_until_the_conversion() =>
        Play(
            static async (world, at, _) =>
            {
                await world.StartThreeAsync();
                SqliteDatabase a = at("a");
                await WriteAsync(a, "CREATE TABLE t(a)");
                var request = new SqlRequest([new SqlStatement("DELETE FROM t") { ExpectedRowCount = 0 }]);

                RejectedException refused = await Assert.ThrowsAsync<RejectedException>(async () =>
                    await a.ExecuteAsync(request, default, TestContext.Current.CancellationToken)
                );

                Assert.Contains(
                    "check row counts until the database has been converted",
                    refused.Message,
                    StringComparison.Ordinal
                );
            },
            rules: RuleSets.First
        );

    [Fact]
    public void AWriteInASessionIsRunOnceHoweverOftenItIsSent() =>
        Play(
            static async (world, at) =>
            {
                await world.StartThreeAsync();
                SqliteDatabase a = at("a");
                SqliteDatabase b = at("b");
                await WriteAsync(a, "CREATE TABLE t(id INTEGER PRIMARY KEY)");
                ulong session = await a.Group.OpenSessionAsync(TimeSpan.FromHours(1));
                var options = new WriteOptions { Session = session, Sequence = 1 };
                SqlWritten first = await WriteAsync(a, "INSERT INTO t DEFAULT VALUES RETURNING id", options);
                SqlWritten again = await WriteAsync(b, "INSERT INTO t DEFAULT VALUES RETURNING id", options);
                Assert.Equal(TestDatabase.Text(first.Answer), TestDatabase.Text(again.Answer));
                Assert.Equal("1", await TextAsync(b, "SELECT count(*) FROM t"));
            }
        );

    [Fact]
    public void TheFirstTimeZoneThatANodeProposesIsThatOfAllNodes() =>
        Play(
            static async (world, at, _) =>
            {
                await world.StartThreeAsync();
                const string Noon = "SELECT time('2026-07-01 12:00', 'localtime')";
                Assert.Equal("'14:00:00'", TestDatabase.Text((await WriteAsync(at("b"), Noon)).Answer));
                await at("a").AgreeAsync(cancellation: TestContext.Current.CancellationToken);
                foreach (string name in (string[])["a", "b", "c"])
                {
                    Assert.Equal("'14:00:00'", await TextAsync(at(name), Noon));
                }

                await at("c")
                    .SetTimeZoneAsync(SqlTimeZone.Find("+05:30"), cancellation: TestContext.Current.CancellationToken);

                foreach (string name in (string[])["a", "b", "c"])
                {
                    Assert.Equal("'17:30:00'", await TextAsync(at(name), Noon));
                }
            },
            zoneOf: static name => SqlTimeZone.Find(name == "b" ? "+02:00" : "+09:00")
        );

    [Fact]
    [Trait("Tier", "All")]
    public void A_load_continues_after_a_leader_change() =>
        Play(
            static async (world, at) =>
            {
                world.FlushTime = static _ => TimeSpan.FromMilliseconds(20);

                // A chunk is half a megabyte.
                world.Configure = static (_, options) =>
                    (options.SegmentBytes, options.LogCacheBytes, options.CommandBytesMax) = (
                        8 << 20,
                        8 << 20,
                        600 << 10
                    );
                await world.StartThreeAsync();
                string leader = world.Nodes.Single(static node => node.Value.Group().IsLeader).Key;
                string[] others = [.. world.Nodes.Keys.Where(name => name != leader)];
                await WriteAsync(
                    at(leader),
                    "CREATE TABLE t(a); INSERT INTO t VALUES (zeroblob(1000000)), (zeroblob(1000000)), "
                        + "(zeroblob(1000000))"
                );
                using var file = new MemoryStream();
                await at(leader).Group.WaitAsync(ReadConsistency.Local, default, CancellationToken.None);
                await at(leader).Machine.BackupAsync(file, vacuum: false, CancellationToken.None);
                file.Position = 0;
                await WriteAsync(at(leader), "DELETE FROM t");

                SqlWritten loaded = await at(others[0])
                    .LoadAsync(
                        file,
                        TimeSpan.FromHours(1),
                        new Told(bytes =>
                        {
                            if (bytes >= 1_000_000)
                            {
                                _ = CutAsync();
                            }
                        }),
                        CancellationToken.None
                    );

                // Partition while the next chunk is being flushed, so that its outcome is unknown.
                async Task CutAsync()
                {
                    await Task.Delay(TimeSpan.FromMilliseconds(10), world.World.Time, CancellationToken.None);
                    Array.ForEach(others, other => world.Network.Cut(leader, other));
                }

                Assert.Null(loaded.Answer.Refusal);
                Assert.Equal("3|3000000", await TextAsync(at(others[1]), "SELECT count(*), sum(length(a)) FROM t"));
            }
        );

    /// <summary>
    /// First-release nodes renumber the rows of a database with a different page size, so the file is sent with their
    /// page size.
    /// </summary>
    [Fact]
    public void ALoadKeepsRowIdsWhileTheFirstRulesAreInForce() =>
        Play(
            static async (world, at, _) =>
            {
                await world.StartThreeAsync();
                using var file = new MemoryStream(LoadedDatabaseTests.Make("PRAGMA page_size=1024"));
                long told = 0;

                SqlWritten loaded = await at("b")
                    .LoadAsync(file, TimeSpan.FromHours(1), new Told(bytes => told = bytes), CancellationToken.None);

                Assert.Null(loaded.Answer.Refusal);
                Assert.Equal(file.Length, told);
                foreach (string name in world.Nodes.Keys)
                {
                    Assert.Equal(LoadedDatabaseTests.Kept, await TextAsync(at(name), LoadedDatabaseTests.Rows));
                }
            },
            rules: RuleSets.First
        );

    [Fact]
    [Trait("Tier", "All")]
    public void ADatabaseThatDiffersFromTwoOthersIsReplacedAndKeptAside() =>
        Play(
            static async (world, at, root) =>
            {
                world.Configure = static (_, options) => options.CompareInterval = TimeSpan.FromSeconds(30);
                await world.StartThreeAsync();
                await WriteAsync(at("a"), "CREATE TABLE t(x); INSERT INTO t VALUES ('right')");
                SqliteDatabase wrong = at("c");
                Assert.Equal("'right'", await TextAsync(wrong, "SELECT x FROM t"));
                await BendAsync(wrong, "UPDATE t SET x='wrong'");
                Assert.Equal("'wrong'", await TextAsync(wrong, "SELECT x FROM t"));
                await WriteAsync(at("a"), "INSERT INTO t VALUES ('later')");

                await world.World.UntilAsync(() => wrong.Group.Halted is not null, "it's found");
                await world.World.UntilAsync(() => wrong.Group.Halted is null, "it's replaced");

                Assert.Equal("'right'\n'later'", await TextAsync(wrong, "SELECT x FROM t"));
                string aside = Path.Combine(root, "c", "g1", "wrong.db");
                using (DatabaseFile kept = DatabaseFile.Open(aside))
                using (var dump = new StringWriter())
                {
                    kept.Dump(dump, ["t"]);
                    Assert.Contains("'wrong'", dump.ToString(), StringComparison.Ordinal);
                }

                // After a restart, the node resumes from the replacement and retains the diverged file.
                await world.StopAsync("c");
                await world.StartAsync("c", "a");
                await WriteAsync(at("c"), "INSERT INTO t VALUES ('last')");
                Assert.Equal("'right'\n'later'\n'last'", await TextAsync(at("c"), "SELECT x FROM t"));
                Assert.True(File.Exists(aside));
            },
            isUnconverted: true
        );

    // Simulates this node alone applying an entry differently.
    private static async Task BendAsync(SqliteDatabase database, string sql)
    {
        LogIndex applied = database.Group.Applied;
        var batch = new CommandBatch();
        batch.Add(SqlWire.Encode(TestDatabase.Request(sql)), new AppliedAt(applied, TestDatabase.Start, 0));
        await database.Machine.ApplyAsync(batch);
        await database.Machine.CommitAsync(new StateCommit(new EntryId(new Term(1), applied), [], ReplacesRows: false));
    }

    [Theory]
    [InlineData(28_800)]
    [InlineData(90)]
    [InlineData(31_536_000)]
    public void Now_recovers_after_a_fast_clock_is_corrected(int seconds) =>
        Play(
            async (world, at) =>
            {
                SkewedTime clock = await StartAheadAsync(world, at, seconds);

                List<string> expected = await WriteEachSecondAsync(world, at);
                await world.StopAsync("a");
                await world.StartAsync("a");
                expected.AddRange(await WriteEachSecondAsync(world, at));

                Assert.Equal(TimeSpan.Zero, clock.Skew);
                Assert.Equal(expected, (await TextAsync(at("a"), "SELECT at FROM t WHERE rowid > 1")).Split('\n'));
            }
        );

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(90, 10, true)]
    [InlineData(90, 60, true)]
    [InlineData(600, 10, false)]
    public void NowDoesNotJumpAheadWhenACorrectedClockReachesTheTimeOfTheLog(int seconds, int bound, bool isBusy) =>
        Play(
            async (world, at) =>
            {
                Action<string, NodeOptions>? configure = world.Configure;
                world.Configure = (name, options) =>
                {
                    configure?.Invoke(name, options);
                    options.ClockBound = TimeSpan.FromSeconds(bound);
                };
                await StartAheadAsync(world, at, seconds);
                await WriteAsync(at("a"), "CREATE TABLE e(sent, at DEFAULT (unixepoch()))");

                await world.World.DelayAsync(TimeSpan.FromSeconds(isBusy ? 0 : seconds - 8));
                for (int i = 0; i < 36; i++)
                {
                    await world.World.DelayAsync(TimeSpan.FromSeconds(3));
                    await WriteAsync(
                        at("a"),
                        $"INSERT INTO e(sent) VALUES ({world.World.Time.GetUtcNow().ToUnixTimeSeconds()})"
                    );
                }

                Assert.Equal(
                    "",
                    await TextAsync(at("a"), "SELECT at - sent FROM e WHERE at - sent NOT BETWEEN 0 AND 10")
                );
                Assert.Equal("0", await TextAsync(at("a"), "SELECT at - sent FROM e ORDER BY rowid DESC LIMIT 1"));
            }
        );

    [Fact]
    public void A_transaction_begun_after_a_clock_correction_commits() =>
        Play(
            static async (world, at) =>
            {
                await StartAheadAsync(world, at, seconds: 28_800);

                await using SqlTransaction transaction = await at("a").BeginAsync(cancellation: CancellationToken.None);
                await transaction.ExecuteAsync(
                    TestDatabase.Request("INSERT INTO t DEFAULT VALUES"),
                    CancellationToken.None
                );
                await transaction.CommitAsync(cancellation: CancellationToken.None);

                Assert.Equal(
                    $"'{world.World.Time.GetUtcNow():yyyy-MM-dd HH:mm:ss}'",
                    await TextAsync(at("a"), "SELECT at FROM t WHERE rowid=2")
                );
            }
        );

    /// <summary>Members running earlier releases give SQL a time that never decreases.</summary>
    [Fact]
    public void Under_rule_set_2_now_advances_slowly_after_a_clock_correction() =>
        Play(
            static async (world, at, _) =>
            {
                await StartAheadAsync(world, at, seconds: 28_800);

                await WriteEachSecondAsync(world, at);

                string[] times = (await TextAsync(at("a"), "SELECT at FROM t")).Split('\n');
                Assert.Equal(3, times.Distinct(StringComparer.Ordinal).Count());
                Assert.Equal(times.Order(StringComparer.Ordinal), times);
            },
            rules: RuleSets.Second
        );

    private static async Task<SkewedTime> StartAheadAsync(
        MemoryCluster world,
        Func<string, SqliteDatabase> at,
        int seconds
    )
    {
        var clock = new SkewedTime(world.World.Time, TimeSpan.FromSeconds(seconds));
        world.Clock = _ => clock;
        await world.StartAsync("a");
        await WriteAsync(at("a"), "CREATE TABLE t(at DEFAULT (strftime('%Y-%m-%d %H:%M:%S', 'now')))");
        await WriteAsync(at("a"), "INSERT INTO t DEFAULT VALUES");
        clock.Skew = TimeSpan.Zero;
        return clock;
    }

    private static async Task<List<string>> WriteEachSecondAsync(MemoryCluster world, Func<string, SqliteDatabase> at)
    {
        var times = new List<string>();
        for (int i = 0; i < 4; i++)
        {
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            times.Add($"'{world.World.Time.GetUtcNow():yyyy-MM-dd HH:mm:ss}'");
            await WriteAsync(at("a"), "INSERT INTO t DEFAULT VALUES");
        }

        return times;
    }

    private static async Task<SqlWritten> WriteAsync(
        SqliteDatabase database,
        string sql,
        WriteOptions options = default
    ) => await database.ExecuteAsync(TestDatabase.Request(sql), options, CancellationToken.None);

    private static async Task<string> TextAsync(
        SqliteDatabase database,
        string sql,
        ReadConsistency consistency = default
    ) =>
        TestDatabase.Text(
            (
                await database.QueryAsync(
                    new SqlQuery([new SqlStatement(sql)]),
                    consistency,
                    default,
                    CancellationToken.None
                )
            ).Answer
        );

    /// <summary>Runs a scenario on simulated nodes with databases.</summary>
    internal static void Play(
        Func<MemoryCluster, Func<string, SqliteDatabase>, Task> story,
        ulong trailing = 10_000,
        IWriterObserver? observer = null,
        SqliteExtension? extension = null,
        bool isUnconverted = false
    ) =>
        Play(
            (world, at, _) => story(world, at),
            trailing,
            observer: observer,
            extension: extension,
            isUnconverted: isUnconverted
        );

    internal static void Play(
        Func<MemoryCluster, Func<string, SqliteDatabase>, string, Task> story,
        ulong trailing = 10_000,
        SqlRules? rules = null,
        Func<string, SqlTimeZone>? zoneOf = null,
        IWriterObserver? observer = null,
        SqliteExtension? extension = null,
        bool isUnconverted = false
    )
    {
        string root = TestDatabase.NewRoot();
        var machines = new Dictionary<string, SqliteStateMachine>(StringComparer.Ordinal);
        try
        {
            MemoryCluster.Play(async world =>
            {
                world.TrailingEntries = trailing;
                world.Around = (name, _) =>
                    machines[name] = new SqliteStateMachine(
                        new SqliteOptions
                        {
                            Directory = Path.Combine(root, name),
                            Inline = true,
                            Time = world.Clock(new SkewedTime(world.World.Time, world.Skews.GetValueOrDefault(name))),
                            Rules = rules ?? RuleSets.Newest,
                            StatementRules = isUnconverted ? RuleSets.Seventh : null,
                            HoldsConversion = true,
                            TimeZone = zoneOf?.Invoke(name),
                            Observer = observer,
                            Extensions = extension is null ? [] : [extension],
                        }
                    );
                await story(world, name => new SqliteDatabase(world.Nodes[name].Group(), machines[name]), root);
            });
        }
        finally
        {
            if (Directory.Exists(root))
            {
                Directory.Delete(root, recursive: true);
            }
        }
    }

    private sealed class Told(Action<long> tell) : IProgress<long>
    {
        public void Report(long value) => tell(value);
    }
}
