#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.

using Graft.Consensus;
using Graft.Tests;
using static Graft.Sqlite.Tests.LockCluster;

namespace Graft.Sqlite.Tests;

[Trait("Replication", "Effects")]
public sealed class ExtensionTests : IDisposable
{
    private const string Schema =
        "CREATE TABLE t(n); CREATE UNIQUE INDEX i ON t(bucket(n)); INSERT INTO t VALUES (8), (11)";

    private const string Search = "SELECT n FROM t INDEXED BY i WHERE bucket(n) = 1";

    private readonly string _root = Directory.CreateTempSubdirectory("graft-extensions-").FullName;
    private readonly Dictionary<string, SqliteStateMachine> _machines = new(StringComparer.Ordinal);
    private readonly List<SqliteExtension> _others = [];
    private string _lacking = "";

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void An_extension_that_bypasses_the_filter_is_refused()
    {
        var options = new SqliteOptions { Directory = _root, Extensions = [ManagedExtensions.Unsafe] };

        string message = Assert.Throws<SqliteLibraryException>(() => new SqliteStateMachine(options)).Message;

        Assert.Contains(
            "dice must be excluded, but the extension calls SQLite directly",
            message,
            StringComparison.Ordinal
        );
        Assert.Empty(Directory.GetFileSystemEntries(_root));
    }

    [Fact]
    public void Only_an_enabled_extension_is_callable_and_it_stays_while_the_schema_uses_it() =>
        Play(
            async (_, at) =>
            {
                Assert.Contains(
                    "no such function",
                    await QueryAsync(at("a"), "SELECT bucket(1)"),
                    StringComparison.Ordinal
                );
                await at("b").SetExtensionsAsync(["bucket@1"]);
                await WriteAsync(at("a"), Schema);
                await WriteAsync(at("a"), "VACUUM");

                Assert.Equal("11", await QueryAsync(at("c"), Search));
                await AssertRefusedAsync(at("a"), "none", "the index i (bucket)");
                await WriteAsync(at("a"), "DROP INDEX i");
                await at("a").SetExtensionsAsync([]);

                Assert.Contains(
                    "no such function",
                    await QueryAsync(at("c"), "SELECT bucket(1)"),
                    StringComparison.Ordinal
                );
                Assert.NotNull(
                    (await at("a").ExecuteAsync(TestDatabase.Request("UPDATE t SET n = bucket(n)"))).Answer.FirstFailure
                );
            }
        );

    [Fact]
    public void An_extension_keeps_a_function_whose_name_the_Django_backend_also_uses()
    {
        _others.Add(ManagedExtensions.Namesake);
        Play(
            async (_, at) =>
            {
                await at("a").SetExtensionsAsync(["bucket@5"]);
                await WriteAsync(at("a"), Schema.Replace("bucket", "graft_reverse", StringComparison.Ordinal));

                Assert.Equal(
                    "11",
                    await QueryAsync(at("c"), Search.Replace("bucket", "graft_reverse", StringComparison.Ordinal))
                );
                await AssertRefusedAsync(at("a"), "none", "the index i (graft_reverse)");
            }
        );
    }

    [Fact]
    public void A_version_change_rebuilds_the_indexes_or_changes_nothing() =>
        Play(
            async (_, at) =>
            {
                await at("a").SetExtensionsAsync(["bucket@1"]);
                await WriteAsync(at("a"), $"{Schema}, (15); CREATE INDEX earlier ON t(bucket(n + 1))");

                await AssertRefusedAsync(at("a"), "bucket@2", "i can't be reindexed with the new version: UNIQUE");
                Assert.Equal("'ok'", await QueryAsync(at("b"), "PRAGMA integrity_check"));
                await WriteAsync(at("a"), "DELETE FROM t WHERE bucket(n) = 5");
                await at("a").SetExtensionsAsync(["bucket@2"]);
                await WriteAsync(at("a"), "INSERT INTO t VALUES (21)");

                Assert.Equal("8", await QueryAsync(at("b"), Search));
                Assert.Equal("'ok'", await QueryAsync(at("b"), "PRAGMA integrity_check"));
            }
        );

    [Fact]
    public void An_extension_is_not_enabled_while_a_member_lacks_it()
    {
        _lacking = "c";

        Play((_, at) => AssertRefusedAsync(at("b"), "bucket@1", " lacks bucket@1; every node"));
    }

    [Fact]
    public void A_node_with_another_version_replicates_and_backs_up_but_neither_answers_nor_leads() =>
        Play(
            async (world, at) =>
            {
                await at("a").SetExtensionsAsync(["bucket@1"]);
                await WriteAsync(at("a"), Schema);
                await at("a").Group.TakeSnapshotAsync();

                _lacking = "d";
                world.Configure = static (_, options) => options.LeaderPriority = 5;
                GraftNode node = await world.StartAsync("d", "a");
                await world.World.DelayAsync(TimeSpan.FromSeconds(5));
                Assert.Equal(TransferOutcome.Succeeded, (await at("a").Group.TransferLeadershipAsync(node.Id)).Outcome);
                await WriteAsync(at("d"), "INSERT INTO t VALUES (2)");
                await at("d").Group.TakeSnapshotAsync();
                using var backup = new MemoryStream();
                await at("d").Machine.BackupAsync(backup, vacuum: true);
                GroupStatus status = await at("d").Group.StatusAsync();
                await world.World.DelayAsync(TimeSpan.FromMinutes(2));

                Assert.NotEqual(node, world.Leader);
                Assert.Equal(status.Term, (await at("d").Group.StatusAsync()).Term);
                Assert.Contains("--extension bucket@1=FILE", status.Execution!.Problem, StringComparison.Ordinal);
                Assert.Equal("21", await QueryAsync(at("d"), "SELECT sum(n) FROM t"));
                await Assert.ThrowsAsync<ReadFailedException>(() => QueryAsync(at("d"), Search));
                await Assert.ThrowsAsync<ReadFailedException>(() => QueryAsync(at("d"), BuiltInNames.Query));
                await Assert.ThrowsAsync<ReadFailedException>(async () =>
                    await RunAsync(await at("d").BeginAsync(), Search)
                );
                backup.Position = 0;
                SqlWritten loaded = await at("a").LoadAsync(backup, TimeSpan.FromMinutes(1));
                Assert.Null(loaded.Answer.Refusal?.Message ?? loaded.Warning);
                Assert.Equal("11", await QueryAsync(at("a"), Search));
            }
        );

    [Fact]
    public void A_load_names_each_unmet_need_and_each_rebuilt_index() =>
        Play(
            async (_, at) =>
            {
                string path = Path.Join(_root, "other.db");
                DatabaseFile.Make(
                    path,
                    """
                    CREATE TABLE t(id DEFAULT (ulid()), name); CREATE VIEW v AS SELECT bucket(id) FROM t;
                    WITH n(i) AS (SELECT 1 UNION SELECT i + 1 FROM n LIMIT 150) INSERT INTO t SELECT i, 'a' || i FROM n;
                    CREATE TABLE u AS SELECT * FROM t; CREATE INDEX sound ON t(name);
                    CREATE INDEX a ON t(upper(name)); CREATE INDEX b ON u(upper(name));
                    PRAGMA writable_schema=ON; UPDATE sqlite_master SET sql = replace(sql, 'upper', 'lower');
                    """
                );
                await at("a").SetExtensionsAsync(["bucket@1"]);
                using var file = new MemoryStream(Read(path));

                SqlWritten loaded = await at("b").LoadAsync(file, TimeSpan.FromMinutes(1));

                Assert.Null(loaded.Answer.Refusal);
                Assert.Equal(
                    ["the table t needs the missing function ulid", "the index a", "the index b"],
                    loaded.Warning!.Split('\n').Select(static line => line.Split(" didn't match")[0]),
                    StringComparer.Ordinal
                );

                static byte[] Read(string name) => File.ReadAllBytes(name);
            }
        );

    private static async Task AssertRefusedAsync(SqliteDatabase node, string label, string reason)
    {
        Exception refused = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            node.SetExtensionsAsync([label]).AsTask()
        );
        Assert.Contains(reason, refused.Message, StringComparison.Ordinal);
    }

    private void Play(Func<MemoryCluster, Func<string, SqliteDatabase>, Task> story) =>
        MemoryCluster.Play(async world =>
        {
            world.TrailingEntries = 0;
            world.Around = (name, _) =>
                _machines[name] = new SqliteStateMachine(
                    new SqliteOptions
                    {
                        Directory = Path.Join(_root, name),
                        Inline = true,
                        Time = world.World.Time,
                        Extensions =
                            name == _lacking
                                ? [ManagedExtensions.Second]
                                : [ManagedExtensions.First, ManagedExtensions.Second, .. _others],
                    }
                );
            await world.StartThreeAsync();
            await story(world, name => new SqliteDatabase(world.Nodes[name].Group(), _machines[name]));
        });
}
