using System.Text;
using Graft.Consensus;
using Graft.Network;
using Graft.Server;
using Graft.Storage;
using Graft.Testing;
using Graft.Tests;

namespace Graft.Cli.Tests;

/// <summary>Tests <c>graft backup</c> and <c>graft restore</c> with an application's own state machine.</summary>
public sealed class StateBackupTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("graft-cli-");

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    private string BackupFile => PathOf("app.backup");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    [Trait("Tier", "All")]
    public async Task An_embedded_node_with_a_secret_is_backed_up_and_restored()
    {
        string secret = PathOf("secret");
        await File.WriteAllTextAsync(secret, Credential.NewToken().Text, Cancellation);
        NodeOptions options = OptionsOf("old");
        options.SecretFile = secret;
        var state = new Blob { Bytes = [.. Enumerable.Range(0, 2_500_000).Select(static i => (byte)(i % 251))] };
        await using (GraftNode node = await StartAsync(options, state))
        {
            string[] backup = ["backup", BackupFile, "-c", $"{node.Address}"];
            await NewTerminal().ExpectAsync(4, backup);
            await NewTerminal().ExpectAsync(2, [.. backup, "--secret-file", secret, "--database", "x"]);
            TestTerminal done = await NewTerminal().ExpectAsync(0, [.. backup, "--secret-file", secret]);
            await NewTerminal().ExpectAsync(6, [.. backup, "--secret-file", secret]);
            Assert.Contains($"1 group of cluster {node.Cluster}", done.Out, StringComparison.Ordinal);
        }

        TestTerminal online = await NewTerminal().ExpectAsync(2, "restore", BackupFile, "--yes");
        await NewTerminal().ExpectAsync(6, "restore", BackupFile, "--to", PathOf("old"));
        TestTerminal unusable = await NewTerminal().ExpectAsync(1, "restore", BackupFile, "--to", $"{secret}/x");
        Assert.DoesNotContain("delete", unusable.Talk, StringComparison.Ordinal);
        await NewTerminal().ExpectAsync(0, "restore", BackupFile, "--to", PathOf("new"), "--dry-run");
        Assert.False(Directory.Exists(PathOf("new")));
        TestTerminal json = await NewTerminal().ExpectAsync(0, "restore", BackupFile, "--to", PathOf("new"), "--json");
        var restored = new Blob();
        await using GraftNode again = await GraftNode.StartAsync(OptionsOf("new"), () => restored, Cancellation);
        await again.Group().WaitAsync(cancellation: Cancellation);

        Assert.Contains("--to DIRECTORY", online.Talk, StringComparison.Ordinal);
        Assert.Contains($"\"newCluster\":\"{again.Cluster}\"", json.Out, StringComparison.Ordinal);
        Assert.True(state.Bytes.AsSpan().SequenceEqual(restored.Bytes));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task An_embedded_node_accepts_a_backup_of_everything_and_refuses_commands_that_need_HTTP()
    {
        await using GraftNode node = await StartAsync(OptionsOf("node"), new Blob());

        TestTerminal all = await NewTerminal().ExpectAsync(0, "backup", "--all", BackupFile, "-c", $"{node.Address}");
        TestTerminal snapshot = await NewTerminal().ExpectAsync(1, "snapshot", "now", "-c", $"{node.Address}");

        Assert.Contains($"1 group of cluster {node.Cluster}", all.Out, StringComparison.Ordinal);
        Assert.Contains("is embedded in an application", snapshot.Talk, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task An_encrypted_backup_is_restored_only_with_its_key()
    {
        await File.WriteAllTextAsync(PathOf("key"), new string('1', 64), Cancellation);
        string[] key = ["--archive-key", PathOf("key")];
        await using (GraftNode node = await StartAsync(OptionsOf("old"), new Blob { Bytes = [.. "secret"u8] }))
        {
            await NewTerminal().ExpectAsync(0, ["backup", BackupFile, "--encrypt", "-c", $"{node.Address}", .. key]);
        }

        InvalidDataException direct = Assert.Throws<InvalidDataException>(() =>
            GraftBackup.Restore(BackupFile, PathOf("new"))
        );
        await NewTerminal().ExpectAsync(6, "restore", BackupFile, "--to", PathOf("new"));
        await NewTerminal().ExpectAsync(0, ["restore", BackupFile, "--to", PathOf("new"), .. key]);
        var restored = new Blob();
        await using GraftNode again = await GraftNode.StartAsync(OptionsOf("new"), () => restored, Cancellation);
        await again.Group().WaitAsync(cancellation: Cancellation);

        Assert.Contains("graft decrypt", direct.Message, StringComparison.Ordinal);
        Assert.Equal("secret", Encoding.UTF8.GetString(restored.Bytes!));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_download_counts_as_a_backup_only_once_it_is_confirmed()
    {
        await using GraftNode node = await StartAsync(OptionsOf("old"), new Blob { Bytes = [1] });
        int counted = 0;
        node.Runtime.Callbacks.BackedUp += () => counted++;
        await using CallConnection connection = await CallConnection.OpenAsync(
            new CallConnectionOptions(),
            new SocketNetwork(),
            node.Address,
            SlowClock.WithoutStalls,
            Cancellation
        );

        CallReply reply;
        byte[] request = BackupService.EncodeStart(allowStale: false, HangLimit.Duration, willConfirm: true);
        do
        {
            reply = await connection.CallAsync(
                CallMethod.Backup,
                GraftNode.DefaultGroup,
                request,
                HangLimit.Duration,
                Cancellation
            );
            Assert.Equal(ReplyStatus.Done, reply.Status);
            request = [];
        } while (!reply.Body.IsEmpty);
        int unconfirmed = counted;
        await NewTerminal().ExpectAsync(0, "backup", BackupFile, "-c", $"{node.Address}");

        Assert.Equal((0, 1), (unconfirmed, counted));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task An_embedded_node_reports_its_last_backup_after_a_restart()
    {
        DateTimeOffset? recorded;
        await using (GraftNode node = await StartAsync(OptionsOf("node"), new Blob()))
        {
            await NewTerminal().ExpectAsync(0, "backup", BackupFile, "-c", $"{node.Address}");
            recorded = await ReadLastBackupAsync(node);
        }

        await using GraftNode restarted = await StartAsync(OptionsOf("node"), new Blob());

        Assert.NotNull(recorded);
        Assert.Equal(recorded, await ReadLastBackupAsync(restarted));

        static async Task<DateTimeOffset?> ReadLastBackupAsync(GraftNode member)
        {
            Invocation run = GraftProgram.Read(["status", "-c", $"{member.Address}"], NewTerminal().ForRealCluster);
            return (await NodeReport.QueryAsync(run, member.Address, run.Timeout, false, Cancellation)).Vitals.BackupAt;
        }
    }

    /// <summary>The fixture is a backup of the Counter example, whose snapshot is its total in JSON.</summary>
    [Theory]
    [InlineData("0.3.0", "3")]
    [InlineData("0.4.0", "3")]
    [InlineData("0.5.0", "4")]
    [InlineData("0.6.0", "3")]
    public async Task A_backup_of_a_released_version_is_restored(string release, string total)
    {
        var restored = new Blob();

        GraftBackup.Restore(Path.Join(SourceTree.Root, "tests", "Releases", release, "counter.backup"), PathOf("new"));
        await using GraftNode node = await GraftNode.StartAsync(OptionsOf("new"), () => restored, Cancellation);
        await node.Group().WaitAsync(cancellation: Cancellation);

        Assert.Equal(total, Encoding.UTF8.GetString(restored.Bytes!));
    }

    [Fact]
    public async Task A_failed_backup_reports_the_state_machines_error_and_leaves_no_file()
    {
        await using GraftNode node = await StartAsync(OptionsOf("node"), new Blob { Bytes = null });

        TestTerminal failed = await NewTerminal().ExpectAsync(1, "backup", BackupFile, "-c", $"{node.Address}");

        Assert.Contains("This state has no snapshots", failed.Talk, StringComparison.Ordinal);
        Assert.Empty(_directory.GetFiles());
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_partial_backup_must_be_requested_and_its_restore_confirmed()
    {
        await using GraftNode node = await StartAsync(OptionsOf("node"), new Blob());
        await node.CreateGroupAsync(new GroupId(7), HangLimit.Duration, Cancellation);
        int counted = 0;
        node.Runtime.Callbacks.BackedUp += () => counted++;
        string[] backup = ["backup", BackupFile, "-c", $"{node.Address}"];

        TestTerminal failed = await NewTerminal().ExpectAsync(1, backup);
        TestTerminal saved = await NewTerminal().ExpectAsync(0, [.. backup, "--partial", "--json"]);
        TestTerminal refused = await NewTerminal().ExpectAsync(6, "restore", BackupFile, "--to", PathOf("new"));
        Assert.Throws<InvalidDataException>(() => GraftBackup.Restore(BackupFile, PathOf("new")));
        Assert.Throws<InvalidDataException>(() => GraftBackup.RestorePartial(BackupFile, PathOf("new"), [new(8)]));
        GraftBackup.RestorePartial(BackupFile, PathOf("other"), [new(7)]);
        TestTerminal done = await NewTerminal().ExpectAsync(0, "restore", BackupFile, "--to", PathOf("new"), "--yes");

        Assert.Contains("--partial", failed.Talk, StringComparison.Ordinal);
        Assert.Contains("\"missingGroups\":[\"g7\"]", saved.Out, StringComparison.Ordinal);
        Assert.All([refused, done], static each => Assert.Contains("lacks g7", each.Talk, StringComparison.Ordinal));
        Assert.Equal((0, 1), (counted, _directory.GetFiles().Length));
    }

    [Fact]
    public void A_backup_of_silent_nodes_fails_about_as_soon_as_status() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            Array.ForEach(["a", "b", "c"], name => world.Network.Cut(SimulatedCommands.Host, name));

            // Both commands diagnose the failure after their timeout.
            double status = await MeasureAsync("status");
            Assert.InRange(await MeasureAsync("backup", BackupFile), 1, status + 0.6);

            async Task<double> MeasureAsync(params string[] command)
            {
                long began = world.World.Time.GetTimestamp();
                await world.NewTerminal().ExpectAsync(3, [.. command, "-c", "a:4001,b:4001,c:4001", "--timeout", "1s"]);
                return world.World.Time.GetElapsedTime(began).TotalSeconds;
            }
        });

    [Fact]
    public async Task A_backup_that_cannot_be_opened_is_reported_as_unreadable()
    {
        await File.WriteAllTextAsync(BackupFile, "GRAFTBAK and no more", Cancellation);

        // File modes don't apply to root, but a lock does.
        await using var locked = new FileStream(BackupFile, FileMode.Open, FileAccess.ReadWrite, FileShare.None);
        TestTerminal failed = await NewTerminal().ExpectAsync(6, "restore", BackupFile, "--to", PathOf("new"));

        Assert.Contains("can't read", failed.Talk, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_corrupt_backup_is_not_restored()
    {
        await File.WriteAllTextAsync(BackupFile, "GRAFTBAK and no more", Cancellation);

        TestTerminal failed = await NewTerminal().ExpectAsync(6, "restore", BackupFile, "--to", PathOf("new"));

        Assert.Contains("truncated", failed.Talk, StringComparison.Ordinal);
        Assert.False(Directory.Exists(PathOf("new")));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_server_with_another_state_machine_is_backed_up_and_records_the_backup()
    {
        ServerOptions options = ServerOptionsOf("node");
        options.StateMachine = static () => new Blob();
        await using GraftServer server = await StartAsync(options);

        await NewTerminal().ExpectAsync(0, "backup", BackupFile, "-c", $"{server.Address}");

        Assert.True(StateRestore.IsBackup(BackupFile));
        Assert.True(File.Exists(Path.Join(options.DataDirectory, "last-backup")));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task The_sqlite_state_machine_is_restored_from_a_backup_of_its_node()
    {
        await using (GraftServer server = await StartAsync(ServerOptionsOf("old")))
        {
            await NewTerminal()
                .ExpectAsync(0, "sql", "CREATE TABLE t(a); INSERT INTO t VALUES (40)", "-c", $"{server.Address}");
            await using FileStream file = File.Create(BackupFile);
            await server.Node.BackupAsync(file, cancellation: Cancellation);
        }

        GraftBackup.Restore(BackupFile, PathOf("new"));
        await using GraftServer restored = await StartAsync(ServerOptionsOf("new"));
        await NewTerminal().ExpectAsync(0, "sql", "INSERT INTO t VALUES (4671)", "-c", $"{restored.Address}");
        TestTerminal sum = await NewTerminal()
            .ExpectAsync(0, "sql", "SELECT sum(a) FROM t", "-c", $"{restored.Address}");

        Assert.Contains("4711", sum.Out, StringComparison.Ordinal);
    }

    // Both ends ignore stalls, because either would close a connection that has been silent for three seconds.
    private static TestTerminal NewTerminal() => new() { Time = SlowClock.WithoutStalls };

    private static Task<GraftServer> StartAsync(ServerOptions options) =>
        GraftServer.StartAsync(options, new ServerParts { Time = SlowClock.WithoutStalls }, Cancellation);

    private static Task<GraftNode> StartAsync(NodeOptions options, Blob state)
    {
        var seams = new NodeSeams
        {
            Disk = new FileDisk(options.DataDirectory!),
            Time = SlowClock.WithoutStalls,
            Seed = 1,
            Network = new SocketNetwork(),
            Guard = options.SecretFile is { } secret ? new SecretGuard(secret) : null,
        };
        return GraftNode.StartAsync(
            options,
            seams,
            id => id == GraftNode.DefaultGroup ? state : new Blob { Bytes = null },
            Cancellation
        );
    }

    private string PathOf(string name) => Path.Join(_directory.FullName, name);

    private NodeOptions OptionsOf(string name) =>
        new()
        {
            DataDirectory = PathOf(name),
            Found = true,
            SegmentBytes = 1 << 20,
            CommandBytesMax = 1 << 10,
        };

    private ServerOptions ServerOptionsOf(string name) =>
        new()
        {
            DataDirectory = PathOf(name),
            Listen = new NodeAddress("127.0.0.1", 0),
            Found = true,
        };

    private sealed class Blob : IStateMachine, IStateImage
    {
        internal byte[]? Bytes { get; set; } = [];

        public ValueTask ApplyAsync(CommandBatch batch) => default;

        public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
            default;

        public ValueTask<IStateImage> CaptureAsync() =>
            Bytes is null ? throw new NotSupportedException("This state has no snapshots.") : new(this);

        public async ValueTask RestoreAsync(Stream image)
        {
            using var copy = new MemoryStream();
            await image.CopyToAsync(copy, CancellationToken.None);
            Bytes = copy.ToArray();
        }

        public ValueTask WriteAsync(Stream image, CancellationToken cancellation) =>
            image.WriteAsync(Bytes, cancellation);

        public void Dispose() { }
    }
}
