using Graft.Consensus;
using static Graft.Sqlite.Tests.HostCluster;

namespace Graft.Sqlite.Tests;

/// <summary>Tests that a copy is either complete or unusable, and has only the source's current data.</summary>
public sealed class DatabaseCopyTests
{
    private const string Rows = "SELECT group_concat(a) FROM t";

    private static CancellationToken None => CancellationToken.None;

    [Fact]
    public void A_copy_has_the_rows_and_settings_but_no_accounts_and_nothing_of_deleted_rows() =>
        Play(static async cluster =>
        {
            SqliteDatabase source = await StartAsync(cluster, "a");
            string[] settings = ["time-zone=+05:30", "drop-table-cascade=on", "changes=on", "max-size=9MiB"];
            foreach (string[] pair in settings.Select(static each => each.Split('=')))
            {
                await source.Group.WriteAsync(
                    ReplicatedSettings.Find(pair[0])!.Parse(pair[1]).EncodeCommand(),
                    default,
                    None
                );
            }

            var user = new AccountChange.Put(source.Machine.Accounts.Revision, "secretuser", AccountRights.None, null);
            await source.Group.WriteAsync(SqlWire.Encode(user), default, None);
            string[] script =
            [
                "CREATE VIRTUAL TABLE f5 USING fts5(a)",
                "CREATE VIRTUAL TABLE f4 USING fts4(a)",
                "CREATE VIRTUAL TABLE r USING rtree_i32(id, x0, x1, +note)",
                "INSERT INTO t VALUES ('secretrow')",
                "INSERT INTO f5 VALUES ('kept'), ('secretfive')",
                "INSERT INTO f4 VALUES ('kept'), ('secretfour')",
                // The coordinates spell "secrtree".
                "INSERT INTO r VALUES (1, 1, 2, 'kept'), (2, 0x73656372, 0x74726565, '')",
                .. from table in (string[])["t", "f5", "f4", "r"] select $"DELETE FROM {table} WHERE rowid = 2",
            ];
            foreach (string sql in script)
            {
                Assert.Null(await WriteAsync(source, sql));
            }

            using var buffer = new MemoryStream();
            SqliteDatabase copy = cluster["a"].Find((await CopyAsync(cluster, "a", () => buffer)).Id)!.Database;

            Assert.Equal(-1, buffer.ToArray().AsSpan().IndexOf("secr"u8));
            Assert.Contains(
                "row 1 1 kept",
                await ReadAsync(
                    copy,
                    $"SELECT ({Rows}) || ' ' || (SELECT rowid FROM f5('kept')) || ' ' || (SELECT rowid FROM f4 WHERE "
                        + "a MATCH 'kept') || ' ' || (SELECT note FROM r WHERE x0 >= 1)"
                ),
                StringComparison.Ordinal
            );
            Assert.Equal(SettingsOf(source), SettingsOf(copy));
            Assert.Equal((1, 0), (source.Machine.Accounts.Accounts.Count, copy.Machine.Accounts.Accounts.Count));

            static string SettingsOf(SqliteDatabase database) =>
                string.Join(' ', ReplicatedSettings.Read(database.Machine));
        });

    [Theory]
    [InlineData("fts4(a)")]
    [InlineData("fts5(a)")]
    [InlineData("fts5(a)", "secure-delete")]
    [InlineData("fts5(a, detail=none)")]
    [InlineData("fts5(a, prefix='2 6')")]
    [InlineData("fts5(a, content=t)")]
    [InlineData("fts5(a, content='')")]
    [InlineData("fts5(a, content='', contentless_delete=1)")]
    public void A_full_text_index_of_a_copy_finds_the_same_rows_and_has_no_deleted_terms(
        string module,
        string? option = null
    ) =>
        Play(async cluster =>
        {
            // Insert a row that is kept, or a large one. Delete the large ones. Optimize, or begin a merge. After the
            // first histories, a plain 'optimize' leaves deleted terms in the index.
            var random = new SeededRandom(1);
            string[] histories =
            [
                "lkokodo",
                "lkokmd",
                "",
                .. from _ in Enumerable.Range(0, 6)
                select string.Concat(Enumerable.Range(0, 10).Select(_ => "kkldom"[random.Next(0, 5)])) + "d",
            ];
            SqliteDatabase source = await StartAsync(cluster, "a");
            foreach (string history in histories)
            {
                foreach (string sql in ScriptOf($"f_{history}", module, option, history))
                {
                    Assert.Null(await WriteAsync(source, sql));
                }
            }

            using var buffer = new MemoryStream();
            SqliteDatabase copy = cluster["a"].Find((await CopyAsync(cluster, "a", () => buffer)).Id)!.Database;

            Assert.Equal(-1, buffer.ToArray().AsSpan().IndexOf("zzz"u8));
            foreach (string history in histories)
            {
                string table = $"f_{history}";
                foreach (SqliteDatabase database in (SqliteDatabase[])[source, copy])
                {
                    if (history.IndexOf('k', StringComparison.Ordinal) is >= 0 and int row)
                    {
                        Assert.Null(await WriteAsync(database, DeleteOf(table, module, row, "kept")));
                    }

                    Assert.Null(await WriteAsync(database, $"INSERT INTO {table}(rowid, a) VALUES (99, 'kept')"));
                }

                foreach (string term in (string[])["kept", "ke*", "1zzz"])
                {
                    string query = $"SELECT group_concat(rowid) FROM {table} WHERE {table} MATCH '{term}'";
                    string found = await ReadAsync(copy, query);
                    Assert.Equal(await ReadAsync(source, query), found);
                    Assert.Equal(term != "1zzz", found.Contains("99", StringComparison.Ordinal));
                }
            }
        });

    [Fact]
    public void The_rows_and_settings_of_a_copy_are_of_one_moment() =>
        Play(static async cluster =>
        {
            SqliteDatabase source = await StartAsync(cluster, "a");
            using var first = new PausedBuffer { PausesExport = true };
            using var second = new PausedBuffer { PausesExport = true };
            Queue<Stream> buffers = new([first, second]);
            Task<DatabaseInfo> copying = CopyAsync(cluster, "a", buffers.Dequeue);

            await first.Paused;
            Assert.Null(await WriteAsync(source, "INSERT INTO t VALUES ('before the setting')"));
            await source.Group.WriteAsync(SqlWire.EncodeDropTableCascade(true), default, None);
            first.Resume();
            await second.Paused;
            Assert.Null(await WriteAsync(source, "INSERT INTO t VALUES ('too late')"));
            second.Resume();

            SqliteDatabase copy = cluster["a"].Find((await copying).Id)!.Database;
            Assert.True(copy.Machine.DropTableCascade);
            string rows = await ReadAsync(copy, $"SELECT ({Rows}) || ';'");
            Assert.Contains("row,before the setting;", rows, StringComparison.Ordinal);
        });

    [Fact]
    public void A_copy_is_never_usable_after_a_crash_of_the_whole_cluster() =>
        Play(static async cluster =>
        {
            await StartAsync(cluster, "a");
            using var buffer = new PausedBuffer();
            _ = CopyAsync(cluster, "a", () => buffer);
            await buffer.Paused;

            await cluster.StopAsync("a");
            await cluster.StartAsync("a");

            Assert.Null(await cluster["a"].ResolveAsync("copy", TimeSpan.FromSeconds(30), None));
            await cluster.WaitAsync(seconds: 10);
            Assert.Equal("source Open", cluster.List());
        });

    [Fact]
    public void A_copy_is_closed_until_it_is_complete_and_a_retry_on_another_node_waits_for_it() =>
        Play(static async cluster =>
        {
            await StartAsync(cluster, "a", "b", "c");
            using var buffer = new PausedBuffer();
            var id = Guid.NewGuid();
            Task<DatabaseInfo> first = CopyAsync(cluster, "b", () => buffer, id);
            Task<DatabaseInfo> retry = RetryAsync();

            await cluster.WaitAsync(seconds: 30);

            Assert.False(retry.IsCompleted);
            Assert.True((await cluster["c"].Lifecycle.ListAsync(default, None))[^1].IsCopying);
            await Assert.ThrowsAsync<RejectedException>(() => cluster.ResolveAsync("a", "copy"));
            await FailsAsync(DatabaseError.Exists, cluster.CreateAsync("copy"));
            buffer.Resume();
            Assert.Equal((await first).Id, (await retry).Id);
            await AssertCompleteAsync(cluster, "c");

            async Task<DatabaseInfo> RetryAsync()
            {
                await buffer.Paused;
                return await CopyAsync(cluster, "c", static () => throw new InvalidOperationException(), id);
            }
        });

    [Theory]
    [InlineData("a", true)]
    [InlineData("a", false)]
    [InlineData("b", true)]
    [InlineData("b", false)]
    public void The_copy_of_a_crashed_node_is_dropped_and_a_retry_starts_again(string node, bool restarts) =>
        Play(async cluster =>
        {
            await StartAsync(cluster, "a", "b", "c");
            using var buffer = new PausedBuffer();
            var id = Guid.NewGuid();
            _ = CopyAsync(cluster, node, () => buffer, id);
            await buffer.Paused;
            GroupId interrupted = cluster[node].Find("copy")!.Id;

            await cluster.StopAsync(node);
            if (restarts)
            {
                await cluster.StartAsync(node);
            }

            DatabaseInfo again = await CopyAsync(cluster, "c", id: id);

            Assert.NotEqual(interrupted, again.Id);
            Assert.True(cluster["c"].Node.NamedGroups.IsDeleted(interrupted));
            await AssertCompleteAsync(cluster, "c");
        });

    [Fact]
    public void A_copy_survives_the_loss_of_its_leader() =>
        Play(static async cluster =>
        {
            await StartAsync(cluster, "a", "b", "c");
            using var buffer = new PausedBuffer { PausesExport = true };
            Queue<Stream> buffers = new([buffer]);
            Task<DatabaseInfo> copying = CopyAsync(cluster, "c", () =>
                buffers.TryDequeue(out Stream? next) ? next : new MemoryStream()
            );
            await buffer.Paused;
            await cluster["c"].Find("copy")!.Group.TransferLeadershipAsync(cluster["b"].Node.Id, cancellation: None);

            await cluster.StopAsync("b");
            buffer.Resume();

            await copying;
            await AssertCompleteAsync(cluster, "a");
        });

    [Fact]
    public void A_late_abandonment_leaves_a_finished_copy_open() =>
        Play(static async cluster =>
        {
            await StartAsync(cluster, "a");
            GraftGroup copy = cluster["a"].Find((await CopyAsync(cluster, "a")).Id)!.Group;

            await copy.WriteAsync(new DatabaseChange(DatabaseChangeKind.AbandonCopy, "copy").Encode(), default, None);
            await cluster.WaitAsync(seconds: 5);

            await AssertCompleteAsync(cluster, "a");
        });

    [Theory]
    [InlineData("source", "", "The source was dropped")]
    [InlineData("copy", "source Open", "The copy was dropped")]
    public void A_drop_of_either_database_fails_the_copy(string dropped, string left, string reason) =>
        Play(async cluster =>
        {
            await StartAsync(cluster, "a");
            using var buffer = new PausedBuffer { PausesExport = true };
            Task<DatabaseInfo> copying = CopyAsync(cluster, "a", () => buffer);
            await buffer.Paused;

            await cluster.DropAsync(dropped);
            buffer.Resume();

            Assert.Contains(reason, await FailsAsync(DatabaseError.CopyFailed, copying), StringComparison.Ordinal);
            Assert.Equal(left, cluster.List());
        });

    [Fact]
    public void A_copy_that_is_refused_leaves_no_database() =>
        Play(static async cluster =>
        {
            await StartAsync(cluster, "a");
            await cluster["a"].Lifecycle.CreateAsync("half", 0, default, default, None, isRestoring: true);

            await FailsAsync(DatabaseError.NotFound, RequestAsync(new("copy", "missing")));
            await FailsAsync(DatabaseError.InvalidName, RequestAsync(new("copy", "")));
            await FailsAsync(DatabaseError.Exists, RequestAsync(new("source", "source")));
            await FailsAsync(DatabaseError.CopyFailed, RequestAsync(new("copy", "half")));
            string tooLarge = await FailsAsync(
                DatabaseError.CopyFailed,
                RequestAsync(new("copy", "source") { MaxBytes = 1024 })
            );

            Assert.Contains("max-size", tooLarge, StringComparison.Ordinal);
            Assert.Equal("source Open, half Restoring", cluster.List());

            Task RequestAsync(CopyRequest request) =>
                cluster["a"].Copier.CopyAsync(request, static () => new MemoryStream(), None);
        });

    [Fact]
    public void A_copy_of_an_old_default_database_waits_for_its_conversion() =>
        Play(static async cluster =>
        {
            cluster.Options = static options => options with { StatementRules = RuleSets.Seventh };
            await cluster.StartAsync("a");
            SqliteDatabase source = cluster["a"].Find("default")!.Database;
            Assert.Null(await WriteAsync(source, "CREATE TABLE t AS SELECT 'row' AS a"));

            await cluster["a"].Copier.CopyAsync(new("copy", "default"), static () => new MemoryStream(), None);

            Assert.Equal(ReplicationMode.Effects, source.Machine.Replication);
            await AssertCompleteAsync(cluster, "a");
        });

    [Fact]
    public void A_copy_is_refused_under_graft_run() =>
        Play(static async cluster =>
        {
            await StartAsync(cluster, "a");
            cluster["a"].Lifecycle.RunsApplication = true;

            await FailsAsync(DatabaseError.Unsupported, CopyAsync(cluster, "a"));
        });

    [Fact]
    public void A_copy_is_refused_until_the_conversion() =>
        Play(static async cluster =>
        {
            cluster.Options = static options => options with { Rules = RuleSets.Sixth };
            await StartAsync(cluster, "a");
            await cluster.StopAsync("a");
            cluster.Options = static options => options with { HoldsConversion = true };
            await cluster.StartAsync("a");

            await FailsAsync(DatabaseError.Unsupported, CopyAsync(cluster, "a"));

            Assert.Equal("source Open", cluster.List());
        });

    private static IEnumerable<string> ScriptOf(string table, string module, string? option, string history)
    {
        string words = string.Join(' ', Enumerable.Range(0, 1000).Select(static each => $"{each}zzz"));
        string command = $"INSERT INTO {table}({table}";
        yield return $"CREATE VIRTUAL TABLE {table} USING {module}";
        if (option is not null)
        {
            yield return $"{command}, rank) VALUES ('{option}', 1)";
        }

        Queue<int> large = [];
        foreach ((int row, char step) in history.Index())
        {
            switch (step)
            {
                case 'k':
                    yield return $"INSERT INTO {table}(rowid, a) VALUES ({row}, 'kept')";
                    break;
                case 'l':
                    large.Enqueue(row);
                    yield return $"INSERT INTO {table}(rowid, a) VALUES ({row}, '{words}')";
                    break;
                case 'o':
                    yield return $"{command}) VALUES ('optimize')";
                    break;
                case 'm':
                    yield return command
                        + (module == "fts4(a)" ? ") VALUES ('merge=1,2')" : ", rank) VALUES ('merge', -1)");
                    break;
                default:
                    while (large.TryDequeue(out int deleted))
                    {
                        yield return DeleteOf(table, module, deleted, words);
                    }

                    break;
            }
        }
    }

    private static string DeleteOf(string table, string module, int row, string text) =>
        module is "fts5(a, content=t)" or "fts5(a, content='')"
            ? $"INSERT INTO {table}({table}, rowid, a) VALUES ('delete', {row}, '{text}')"
            : $"DELETE FROM {table} WHERE rowid = {row}";

    private static async Task<SqliteDatabase> StartAsync(HostCluster cluster, params string[] nodes)
    {
        await cluster.StartAsync(nodes);
        await cluster.WaitAsync(seconds: nodes.Length > 1 ? 5 : 0);
        SqliteDatabase source = await cluster.CreateAsync("source");
        Assert.Null(await WriteAsync(source, "CREATE TABLE t AS SELECT 'row' AS a"));
        return source;
    }

    private static Task<DatabaseInfo> CopyAsync(
        HostCluster cluster,
        string node,
        Func<Stream>? createBuffer = null,
        Guid id = default
    ) =>
        cluster[node]
            .Copier.CopyAsync(
                new CopyRequest("copy", "source") { Id = id },
                createBuffer ?? (static () => new MemoryStream()),
                None
            );

    private static async Task AssertCompleteAsync(HostCluster cluster, string node)
    {
        SqliteDatabase copy = (await cluster.ResolveAsync(node, "copy"))!.Database;
        Assert.Contains("row", await ReadAsync(copy, Rows), StringComparison.Ordinal);
        Assert.Null(await WriteAsync(copy, "INSERT INTO t VALUES (1)"));
    }

    private static async Task<string> FailsAsync(DatabaseError expected, Task operation)
    {
        DatabaseException failure = await Assert.ThrowsAsync<DatabaseException>(() => operation);
        Assert.True(failure.Error == expected, failure.Message);
        return failure.Message;
    }

    /// <summary>Pauses a copy after its data has been loaded, and before it is opened.</summary>
    private sealed class PausedBuffer : MemoryStream
    {
        private readonly TaskCompletionSource _paused = new();
        private readonly TaskCompletionSource _resumed = new();

        internal Task Paused => _paused.Task;

        /// <summary>Whether to pause earlier, once the source's data has been captured.</summary>
        internal bool PausesExport { get; init; }

        public override async ValueTask WriteAsync(
            ReadOnlyMemory<byte> buffer,
            CancellationToken cancellationToken = default
        )
        {
            await (PausesExport ? PauseAsync() : Task.CompletedTask);
            await base.WriteAsync(buffer, cancellationToken);
        }

        public override async ValueTask DisposeAsync()
        {
            await PauseAsync();
            await base.DisposeAsync();
        }

        internal void Resume() => _resumed.SetResult();

        private Task PauseAsync()
        {
            _paused.TrySetResult();
            return _resumed.Task;
        }
    }
}
