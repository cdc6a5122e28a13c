using static Graft.Cli.Tests.Experiment;

namespace Graft.Cli.Tests;

/// <summary>The table of <see cref="HealthPredictionTests"/>.</summary>
internal static class Faults
{
    private static readonly string OldKey = new('a', 64);
    private static readonly string NewKey = new('b', 64);

    private static readonly Func<FaultCluster, Task> One = static cluster => cluster.FormAsync(1);
    private static readonly Func<FaultCluster, Task> Three = static cluster => cluster.FormAsync(3);
    private static readonly Func<FaultCluster, Task> Compacted = static cluster => cluster.FormWithSnapshotAsync();
    private static readonly Func<FaultCluster, Task> Tls = static cluster => cluster.FormWithTlsAsync();
    private static readonly Func<FaultCluster, Task> Secret = static cluster => cluster.FormWithSecretAsync();
    private static readonly Func<FaultCluster, Task> Archived = static cluster => cluster.FormWithArchiveAsync();
    private static readonly Func<FaultCluster, Task> Configured = static c => c.FormWithConfigurationAsync();
    private static readonly Func<FaultCluster, Task> Nothing = static _ => Task.CompletedTask;

    internal static readonly Dictionary<string, Fault> All = new(StringComparer.Ordinal)
    {
        ["none"] = new(Three, Nothing, "", Restart(1), Works: true),
        ["one voter stopped"] = new(Three, static c => c.StopAsync(2), "down failing", Write, true),
        ["two voters stopped"] = new(
            Three,
            static c => Task.WhenAll(c.StopAsync(1), c.StopAsync(2)),
            "no-quorum failing",
            Write,
            false
        ),
        ["the only disk full"] = new(One, FillDisks(0), "unwritable failing", Write, false),
        ["one of three disks full"] = new(Three, FillDisks(2), "disk failing", Write, true),
        ["all three disks full"] = new(Three, FillDisks(0, 1, 2), "unwritable failing", Write, false),
        ["the only disk hangs while idle"] = new(
            static c => c.FormWithFaultyDisksAsync(1),
            HangDisk(0),
            "unwritable failing",
            Write,
            false
        )
        {
            IsSlow = true,
            StallsFirstNode = true,
        },
        ["one of three disks hangs while idle"] = new(
            static c => c.FormWithFaultyDisksAsync(3),
            HangDisk(2),
            "disk-stalled failing",
            Restart(1),
            false
        )
        {
            IsSlow = true,
        },
        ["snapshot overwritten, and later the database truncated"] = new(
            Compacted,
            static async c =>
            {
                await OverwriteSnapshotAsync(c, "n0");
                await c.SucceedAsync("status", "--check");
                TruncateDatabase(c, "n0");
            },
            "repair warning",
            Write,
            true
        )
        {
            IsSlow = true,
        },
        ["a follower's snapshot overwritten and its database truncated"] = new(
            static c => c.FormWithSnapshotAsync(3),
            static async c =>
            {
                await OverwriteSnapshotAsync(c, "n1");
                TruncateDatabase(c, "n1");
            },
            "repair warning",
            Restart(2),
            true
        )
        {
            IsSlow = true,
        },
        ["data directory deleted"] = new(Three, Remove("n2"), "down failing", Restart(1), false),
        ["identity deleted"] = new(Three, Remove("n2/identity"), "down failing", Write, true),
        ["two logs deleted"] = new(Three, Remove("n1/log", "n2/log"), "no-quorum failing", Write, false),
        ["database deleted"] = new(Compacted, Remove("n0/sqlite"), "state-files failing", Restart(0), true),
        ["lock deleted"] = new(One, Remove("n0/lock"), "state-files warning", Restart(0), true),
        ["snapshots deleted"] = new(Compacted, Remove("n0/snapshots"), "", Restart(0), true),
        ["snapshot lost for good"] = new(Compacted, BlockSnapshotsAsync, "data-files failing", Restart(0), false),
        ["configuration deleted"] = new(Configured, Remove("graft.yml"), "configuration failing", Restart(0), false),
        ["setting invalid"] = new(
            Configured,
            Configure("archive-days: many"),
            "configuration failing",
            Restart(0),
            false
        ),
        ["setting changed"] = new(Configured, Configure("archive-days: 7"), "", Restart(0), true),
        ["missing certificate configured"] = new(
            Configured,
            Configure("cert: missing.pem"),
            "certificate-file failing",
            Restart(0),
            false
        ),
        ["other data directory configured"] = new(
            Configured,
            static c => Put("graft.yml", $"data: {c.PathOf("other")}")(c),
            "configuration failing",
            Restart(0),
            false
        ),
        ["certificate without its key"] = new(
            Tls,
            Put("node.pem", TestAuthority.Create("127.0.0.1", 400).Certificate),
            "certificate-file failing",
            Restart(0),
            false
        ),
        ["private key deleted"] = new(Tls, Remove("key.pem"), "certificate-file failing", Restart(0), false),
        ["CA file emptied"] = new(Tls, Put("ca.pem", ""), "certificate-file failing", Restart(0), false),
        ["private key put back"] = new(Tls, RemoveBriefly("key.pem"), "", ConnectNextWeek, true),
        ["certificate expires"] = new(
            static c => c.FormWithTlsAsync(leafDays: 1),
            Nothing,
            "certificate warning",
            ConnectNextWeek,
            false
        ),
        ["intermediate expires"] = new(
            static c => c.FormWithTlsAsync(middleDays: 1),
            Nothing,
            "certificate warning",
            ConnectNextWeek,
            false
        ),
        ["root expires"] = new(
            static c => c.FormWithTlsAsync(rootDays: 1),
            Nothing,
            "certificate warning",
            ConnectNextWeek,
            false
        ),
        ["plaintext allowed"] = new(
            static c => c.FormWithTlsAsync(allowsPlain: true),
            Nothing,
            "plaintext warning",
            RejectPlaintext,
            false
        ),
        ["secret deleted"] = new(Secret, Remove("secret"), "secret-file failing", Restart(0), false),
        ["secret truncated"] = new(Secret, Put("secret", "short"), "secret-file failing", Restart(0), false),
        ["secret put back"] = new(Secret, RemoveBriefly("secret"), "", RejectAnonymous, true),
        ["anonymous access left on"] = new(
            Secret,
            static c => File.AppendAllTextAsync(c.PathOf("secret"), "\n*", TestContext.Current.CancellationToken),
            "authentication warning",
            RejectAnonymous,
            false
        ),
        ["token expired"] = new(Secret, ExpireTokenAsync, "token warning", UseToken, false),
        ["token about to expire, and a restart"] = new(Secret, UseTokenAndRestartAsync, "token warning", Write, true),
        ["backup failed"] = new(
            One,
            static c => c.RunAsync("backup", c.PathOf("backups/copy.db")),
            "backup warning",
            RestoreBackup,
            false
        ),
        ["dump instead of a backup"] = new(
            One,
            static c => c.SucceedAsync("dump"),
            "backup warning",
            RestoreBackup,
            false
        ),
        ["none, and a backup"] = new(One, BackUpAsync, "", RestoreBackup, true),
        ["archive key deleted"] = new(Archived, Remove("archive-key"), "archive-key-file failing", Restart(0), false),
        ["archive key overwritten"] = new(
            Archived,
            Put("archive-key", NewKey),
            "archive-key failing",
            RestoreArchive,
            false
        ),
        ["archive key replaced"] = new(
            Archived,
            RestartWithKeys(NewKey),
            "archive-history failing",
            RestoreArchive,
            false
        ),
        ["archive key rotated"] = new(Archived, RestartWithKeys($"{NewKey}\n{OldKey}"), "", RestoreArchive, true),
        ["archive key setting removed"] = new(
            Archived,
            static c => RestartAsync(c, hasArchiveKey: false),
            "archive-encryption failing",
            UploadSnapshot,
            false
        ),
        ["archive encryption turned off"] = new(Archived, TurnOffEncryptionAsync, "", Write, true),
        ["archive key added later"] = new(
            static c =>
            {
                c.HasArchiveKey = false;
                return c.FormWithArchiveAsync();
            },
            static c => RestartAsync(c, hasArchiveKey: true),
            "",
            RestoreAsAdvised,
            true
        ),
        ["archive shared with another cluster"] = new(Archived, ShareArchiveAsync, "", RestoreAsAdvised, true),
        ["archive history deleted"] = new(
            Archived,
            DeleteHistoryAsync,
            "archive-history failing",
            RestoreArchive,
            false
        ),
        ["archive loss accepted"] = new(Archived, AcceptLossAsync, "", Write, true),
    };

    /// <summary>Whether a fault takes seconds, as the elections and timeouts of several nodes do.</summary>
    internal static bool IsSlow(string name) => All[name].IsSlow || All[name].Form == Three;

    private static Func<FaultCluster, Task> Put(string name, string text) =>
        cluster => File.WriteAllTextAsync(cluster.PathOf(name), text, TestContext.Current.CancellationToken);

    private static Func<FaultCluster, Task> Configure(string line) =>
        cluster => Put("graft.yml", cluster.Read("graft.yml") + line)(cluster);

    private static Func<FaultCluster, Task> FillDisks(params int[] nodes) =>
        cluster =>
        {
            Array.ForEach(nodes, cluster.FillDisk);
            return Task.CompletedTask;
        };

    private static Func<FaultCluster, Task> HangDisk(int node) =>
        cluster =>
        {
            cluster.HangDisk(node);
            return Task.CompletedTask;
        };

    // The node may be pruning an older snapshot, so only the newest one is certain to exist.
    private static async Task OverwriteSnapshotAsync(FaultCluster cluster, string node)
    {
        await using var file = new FileStream(
            cluster.Find($"{node}/snapshots", "*.snap")[^1],
            FileMode.Open,
            FileAccess.Write,
            FileShare.ReadWrite
        );
        await file.WriteAsync(new byte[file.Length], TestContext.Current.CancellationToken);
    }

    private static void TruncateDatabase(FaultCluster cluster, string node) =>
        File.WriteAllBytes(cluster.Find($"{node}/sqlite", "journal-*")[^1], []);

    // A rename is atomic, whereas a recursive deletion would race with the node's creation of files.
    private static Func<FaultCluster, Task> Remove(params string[] names) =>
        cluster =>
        {
            Array.ForEach(names, name =>
                Directory.Move(cluster.PathOf(name), cluster.PathOf(Path.GetRandomFileName()))
            );
            return Task.CompletedTask;
        };

    private static Func<FaultCluster, Task> RemoveBriefly(string name) =>
        async cluster =>
        {
            File.Move(cluster.PathOf(name), cluster.PathOf("aside"));
            await cluster.UntilAsync(async () => (await cluster.RunAsync("status", "--check")).Code == 8);
            File.Move(cluster.PathOf("aside"), cluster.PathOf(name));
        };

    private static Func<FaultCluster, Task> RestartWithKeys(string keys) =>
        cluster =>
        {
            cluster.Write("archive-key", keys);
            return cluster.RestartAsync(0);
        };

    private static async Task RestartAsync(FaultCluster cluster, bool hasArchiveKey)
    {
        cluster.HasArchiveKey = hasArchiveKey;
        await cluster.RestartAsync(0);
        await cluster.SucceedAsync("command", "INSERT INTO t VALUES (2)");
        Assert.Equal(hasArchiveKey, (await cluster.RunAsync("archive", "snapshot")).Code == 0);
    }

    private static async Task TurnOffEncryptionAsync(FaultCluster cluster)
    {
        Assert.NotEqual(0, (await cluster.RunAsync("archive", "snapshot", "--no-encrypt")).Code);
        await RestartAsync(cluster, hasArchiveKey: false);
        Assert.NotEqual(0, (await cluster.RunAsync("archive", "snapshot", "--accept-loss")).Code);
        await cluster.SucceedAsync("archive", "snapshot", "--no-encrypt");
        await cluster.UntilAsync(async () =>
            (await cluster.RunAsync("doctor")).Output.Contains("lost restore points", StringComparison.Ordinal)
        );
        await cluster.SucceedAsync("archive", "snapshot", "--accept-loss");
        await cluster.RestartAsync(0);
    }

    private static async Task ShareArchiveAsync(FaultCluster cluster)
    {
        await using var other = new FaultCluster();
        await other.FormWithArchiveAsync();
        await other.StopAsync(0);
        string objects = Assert.Single(Directory.GetDirectories(other.PathOf("archive")), static path =>
            !Path.GetFileName(path).StartsWith('.')
        );
        Directory.Move(objects, cluster.PathOf($"archive/{Path.GetFileName(objects)}"));
    }

    // A file takes the directory's place, so the node can't write another snapshot. The node may be faster.
    private static Task BlockSnapshotsAsync(FaultCluster cluster) =>
        cluster.UntilAsync(async () =>
        {
            await Remove("n0/snapshots")(cluster);
            try
            {
                cluster.Write("n0/snapshots", "");
                return true;
            }
            catch (UnauthorizedAccessException)
            {
                return false;
            }
        });

    private static async Task ExpireTokenAsync(FaultCluster cluster)
    {
        string token = (await cluster.SucceedAsync("token", "create", "app", "--expires", "1s")).Trim();
        cluster.Write("token", token);
        await cluster.UntilAsync(async () =>
            await cluster.GetAsync("/api/v1/cluster", token) is null
            && cluster.Transcript.Contains(": 401", StringComparison.Ordinal)
        );
    }

    private static async Task UseTokenAndRestartAsync(FaultCluster cluster)
    {
        cluster.Write("token", (await cluster.SucceedAsync("token", "create", "app", "--expires", "2d")).Trim());
        await cluster.UntilAsync(() => UseToken.Try(cluster));
        await cluster.UntilAsync(async () =>
            (await cluster.RunAsync("doctor")).Output.Contains("uses the token", StringComparison.Ordinal)
        );
        await cluster.RestartAsync(0);
    }

    private static async Task BackUpAsync(FaultCluster cluster)
    {
        Directory.CreateDirectory(cluster.PathOf("backups"));
        await new TestTerminal().ExpectAsync(
            0,
            "backup",
            cluster.PathOf("backups/copy.db"),
            "-c",
            $"{cluster[0].Address}"
        );
    }

    private static async Task DeleteHistoryAsync(FaultCluster cluster)
    {
        await cluster.StopAsync(0);
        string[] bases = Array.FindAll(cluster.Find("archive", "*"), static path =>
            path.Contains("/base/", StringComparison.Ordinal)
        );
        Array.ForEach(bases[..^1], File.Delete);
        await cluster.RestartAsync(0);
    }

    private static async Task AcceptLossAsync(FaultCluster cluster)
    {
        await DeleteHistoryAsync(cluster);
        await cluster.UntilAsync(async () =>
            (await cluster.RunAsync("doctor")).Output.Contains("--accept-loss", StringComparison.Ordinal)
        );
        await cluster.SucceedAsync("archive", "snapshot", "--accept-loss");
    }
}
