using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.IO.Compression;
using System.Text;
using Graft.Consensus;
using Graft.Network;
using Graft.Pages;
using Graft.Server;
using Graft.Sqlite;
using Graft.Testing;
using Microsoft.Extensions.Logging;

namespace Graft.Cli.Tests;

/// <summary>Tests that a command fails with the cluster's reason when the cluster rejects a load.</summary>
[Trait("Tier", "All")]
public sealed class RestoreTests
{
    [Theory]
    [InlineData("")]
    [InlineData("-- nothing was dumped\n")]
    [InlineData(" \n")]
    public async Task An_empty_dump_cannot_replace_the_database(string text)
    {
        string file = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(file, text, TestContext.Current.CancellationToken);

            Assert.Contains(
                "the file creates no tables",
                (await new TestTerminal().ExpectAsync(6, "restore", file, "--yes")).Talk,
                StringComparison.Ordinal
            );
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_gzipped_backup_is_restored(bool isDatabase)
    {
        string directory = Directory.CreateTempSubdirectory("graft-cli-").FullName;
        try
        {
            const string Sql = "CREATE TABLE t(a); INSERT INTO t VALUES (1), (2);";
            string database = Path.Combine(directory, "night.db");
            DatabaseFile.Make(database, Sql);
            string packed = Path.Combine(directory, "night.gz");
            await using (var gzip = new GZipStream(File.Create(packed), CompressionLevel.Fastest))
            {
                byte[] bytes = isDatabase
                    ? await File.ReadAllBytesAsync(database, TestContext.Current.CancellationToken)
                    : Encoding.UTF8.GetBytes(Sql);
                await gzip.WriteAsync(bytes, TestContext.Current.CancellationToken);
            }

            await using GraftServer server = await GraftServer.StartAsync(
                new ServerOptions
                {
                    DataDirectory = Path.Combine(directory, "node"),
                    Listen = new NodeAddress("127.0.0.1", 0),
                    Found = true,
                    ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
                },
                TestContext.Current.CancellationToken
            );

            TestTerminal restored = await new TestTerminal().ExpectAsync(
                0,
                "restore",
                packed,
                "--yes",
                "-c",
                server.Address.ToString()
            );

            Assert.Contains("1 table, 2 rows", restored.Out, StringComparison.Ordinal);
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    [Fact]
    public async Task A_database_whose_schema_is_damaged_is_replaced_without_a_safety_copy()
    {
        string directory = Directory.CreateTempSubdirectory("graft-cli-").FullName;
        try
        {
            string backup = Path.Combine(directory, "night.db");
            DatabaseFile.Make(backup, "CREATE TABLE t(a); INSERT INTO t VALUES (7)");
            var options = new ServerOptions
            {
                DataDirectory = Path.Combine(directory, "node"),
                Listen = new NodeAddress("127.0.0.1", 0),
                Found = true,
                Replication = ReplicationMode.Effects,
                ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
            };
            CancellationToken cancellation = TestContext.Current.CancellationToken;
            await using (GraftServer sound = await GraftServer.StartAsync(options, cancellation))
            {
                await new TestTerminal().ExpectAsync(0, "restore", backup, "-c", sound.Address.ToString());
            }

            await DamageAsync(Path.Combine(options.DataDirectory, "sqlite"), static image =>
                image.AsSpan().IndexOf("TABLE t(a)"u8)
            );
            await using GraftServer server = await GraftServer.StartAsync(options, cancellation);
            string peer = server.Address.ToString();

            TestTerminal refused = await new TestTerminal().ExpectAsync(1, "restore", backup, "--yes", "-c", peer);
            await new TestTerminal().ExpectAsync(0, "restore", backup, "--yes", "--no-safety-copy", "-c", peer);

            Assert.Contains("--no-safety-copy", refused.Talk, StringComparison.Ordinal);
            TestTerminal plan = await new TestTerminal().ExpectAsync(0, "restore", backup, "--dry-run", "-c", peer);
            Assert.Contains("now    1 table", plan.Out, StringComparison.Ordinal);
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    [Fact]
    public async Task Unreadable_settings_are_reported_as_damage_and_a_restore_warns_of_their_reset()
    {
        string directory = Directory.CreateTempSubdirectory("graft-cli-").FullName;
        try
        {
            CancellationToken cancellation = TestContext.Current.CancellationToken;
            string backup = Path.Combine(directory, "night.db");
            DatabaseFile.Make(backup, "CREATE TABLE t(a); INSERT INTO t VALUES (7)");
            string secret = Path.Combine(directory, "secret");
            await File.WriteAllTextAsync(secret, new string('s', 32), cancellation);
            var options = new ServerOptions
            {
                DataDirectory = Path.Combine(directory, "node"),
                Listen = new NodeAddress("127.0.0.1", 0),
                Found = true,
                Replication = ReplicationMode.Effects,
                SecretFile = secret,
                ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
            };
            await using (GraftServer sound = await GraftServer.StartAsync(options, cancellation))
            {
                await RunAsync(sound, 0, "sql", "CREATE TABLE t(a)");
            }

            // In a database that was never restored, page 3 is the root of _graft_setting.
            await DamageAsync(Path.Combine(options.DataDirectory, "sqlite"), static _ =>
                EffectsImageHeader.Bytes + (2 * FixedSettings.PageSize)
            );
            var log = new LineLogger();
            options.ConfigureNode += node => node.Logger = log;
            await using GraftServer server = await GraftServer.StartAsync(options, cancellation);

            TestTerminal write = await RunAsync(server, 7, "sql", "INSERT INTO t VALUES (8)");
            TestTerminal restored = await RunAsync(server, 0, "restore", backup, "--yes", "--no-safety-copy", "--json");

            Assert.Contains("malformed", write.Talk, StringComparison.Ordinal);
            Assert.Contains($"warning: {SettingRows.LostWarning}", restored.Talk, StringComparison.Ordinal);
            Assert.Contains("\"warning\"", restored.Out, StringComparison.Ordinal);

            // The node writes its log in a separate work item.
            await Poll.UntilAsync(
                () => log.Lines.Any(static line => line.Contains(SettingRows.LostWarning, StringComparison.Ordinal)),
                () => string.Join('\n', log.Lines)
            );

            Task<TestTerminal> RunAsync(GraftServer node, int exitCode, params string[] arguments) =>
                new TestTerminal().ExpectAsync(
                    exitCode,
                    [.. arguments, "-c", node.Address.ToString(), "--secret-file", secret]
                );
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    [Fact]
    public async Task The_clusters_reason_for_a_rejection_is_reported()
    {
        string directory = Directory.CreateTempSubdirectory("graft-cli-").FullName;
        try
        {
            var options = new ServerOptions
            {
                DataDirectory = Path.Combine(directory, "node"),
                Listen = new NodeAddress("127.0.0.1", 0),
                Found = true,
                ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
            };
            await using GraftServer server = await GraftServer.StartAsync(
                options,
                TestContext.Current.CancellationToken
            );
            string peer = server.Address.ToString();
            string database = Path.Combine(directory, "wide.db");
            DatabaseFile.Make(database, "PRAGMA encoding='UTF-16le'; CREATE TABLE t(a)");
            string migration = Path.Combine(directory, "migration.sql");

            // Too large for one request. A file that drops a table is imported atomically.
            string rows = string.Concat(
                Enumerable.Repeat($"INSERT INTO t VALUES ('{new string('x', 100_000)}');\n", 12)
            );
            await File.WriteAllTextAsync(
                migration,
                $"PRAGMA foreign_keys=OFF;\nCREATE TABLE t(a);\n{rows}DROP TABLE t;\nINSERT INTO missing VALUES (1);\n",
                TestContext.Current.CancellationToken
            );

            TestTerminal tried = await new TestTerminal().ExpectAsync(6, "restore", database, "--dry-run", "-c", peer);
            TestTerminal restored = await new TestTerminal().ExpectAsync(6, "restore", database, "--yes", "-c", peer);
            TestTerminal imported = await new TestTerminal().ExpectAsync(6, "import", migration, "-c", peer);

            Assert.Contains("the cluster rejected the database", restored.Talk, StringComparison.Ordinal);
            Assert.Contains("must be encoded as UTF-8, but is UTF-16le", restored.Talk, StringComparison.Ordinal);
            Assert.Equal(restored.Talk, tried.Talk);
            Assert.Contains("the cluster rejected the file", imported.Talk, StringComparison.Ordinal);
            Assert.Contains("no such table: missing", imported.Talk, StringComparison.Ordinal);
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    /// <summary>The node would reject the same rows if they were inserted one by one.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Foreign_key_violations_are_reported_if_keys_are_enforced(bool isEnforced)
    {
        string directory = Directory.CreateTempSubdirectory("graft-cli-").FullName;
        try
        {
            var options = new ServerOptions
            {
                DataDirectory = Path.Combine(directory, "node"),
                Listen = new NodeAddress("127.0.0.1", 0),
                Found = true,
                ForeignKeys = isEnforced,
                ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
            };
            await using GraftServer server = await GraftServer.StartAsync(
                options,
                TestContext.Current.CancellationToken
            );
            string database = Path.Combine(directory, "orders.db");
            DatabaseFile.Make(
                database,
                "PRAGMA foreign_keys=OFF; CREATE TABLE buyers(id INTEGER PRIMARY KEY);"
                    + "CREATE TABLE orders(buyer REFERENCES buyers); INSERT INTO orders VALUES (1), (2);"
                    + "CREATE TABLE notes(text); CREATE TABLE pins(note REFERENCES notes(text))"
            );

            TestTerminal restored = await new TestTerminal { Time = new StoppedStopwatch() }.ExpectAsync(
                0,
                "restore",
                database,
                "--yes",
                "-c",
                server.Address.ToString()
            );

            string[] told = restored.Error.Split('\n', StringSplitOptions.RemoveEmptyEntries);
            Assert.Equal(isEnforced ? 3 : 0, told.Length);
            Assert.Equal(
                isEnforced
                    ?
                    [
                        $"{database} has foreign key violations, which will be restored unchanged:",
                        "  rows in orders that reference missing rows in buyers: 2",
                    ]
                    : [],
                told.Take(2)
            );
            const string Unclear = "  the foreign keys of pins can't be checked: ";
            Assert.All(told.Skip(2), static line => Assert.StartsWith(Unclear, line, StringComparison.Ordinal));
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    // Restores pages that are damaged but match their checksum, as a faulty leader would send.
    private static async Task DamageAsync(string directory, Func<byte[], int> position)
    {
        await using var machine = new SqliteStateMachine(new SqliteOptions { Directory = directory });
        await machine.OpenAsync(new MachineContext(new ClusterId(7), new NodeId(1), GraftNode.DefaultGroup));
        using var written = new MemoryStream();
        using (IStateImage captured = await machine.CaptureAsync())
        {
            await captured.WriteAsync(written, CancellationToken.None);
        }

        byte[] image = written.ToArray();
        image[position(image)] = (byte)'X';
        ulong checksum = 0;
        uint page = 0;
        foreach (byte[] bytes in image.Skip(EffectsImageHeader.Bytes).Chunk(FixedSettings.PageSize))
        {
            checksum = unchecked(checksum + PageHash.Of(++page, bytes));
        }

        BinaryPrimitives.WriteUInt64LittleEndian(image.AsSpan(20), checksum);
        await machine.RestoreAsync(new MemoryStream(image));
        await machine.CommitAsync(new StateCommit(new EntryId(default, machine.Durable), [], ReplacesRows: false));
    }

    private sealed class LineLogger : ILogger
    {
        internal ConcurrentQueue<string> Lines { get; } = new();

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        ) => Lines.Enqueue(formatter(state, exception));
    }
}
