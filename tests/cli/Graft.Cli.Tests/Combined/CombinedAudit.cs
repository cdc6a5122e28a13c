using System.Text;
using Graft.Sqlite;
using Checkpoint = Graft.Cli.Tests.AuditedDatabase.Checkpoint;

namespace Graft.Cli.Tests;

/// <summary>Gets the data of a <see cref="CombinedRun"/> back in every way, and checks it.</summary>
internal sealed class CombinedAudit(CombinedRun run, CombinedCluster cluster)
{
    private readonly Recoveries _recoveries = new(run, cluster);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    internal async Task RunAsync(List<AuditedDatabase> databases)
    {
        // The restore from the archive must bring this account back with its permission.
        string? backupToken = null;
        if (run.Has(Feature.Accounts))
        {
            await cluster.RunAsync("user", "add", "nightly", "backup", "--no-password");
            backupToken = (await cluster.RunAsync("token", "create", "nightly")).Out.Trim();
        }

        foreach (AuditedDatabase database in databases)
        {
            while (database.Mistakes is [.., var latest])
            {
                await _recoveries.UndoAsync(database, latest);
            }

            await _recoveries.ArchiveAsync(database);
            await _recoveries.ReexecuteAsync(database);
            if (database.Copy is var (copy, _))
            {
                await _recoveries.AwaitArchivedAsync(copy);
            }
        }

        await CheckBackupAsync(databases, backupToken);
        await CheckArchiveAsync(databases);
    }

    /// <summary>Describes the accounts, webhooks and settings, which a restore from an archive promises.</summary>
    private static List<string> MetadataOf(SqliteStateMachine machine) =>
        [
            .. AccountsOf(machine),
            .. machine.Webhooks.Current.Select(static each => $"webhook {each.Name} {each.Url} {each.Secret}"),
            .. SettingsOf(machine),
        ];

    private static List<string> AccountsOf(SqliteStateMachine machine) =>
        [
            .. machine.Accounts.Accounts.Values.Select(AccountCodec.ToText),
            .. machine.Accounts.Tokens.Values.Select(AccountCodec.ToText),
        ];

    /// <summary>Describes the settings, which a restore from a backup directory promises too.</summary>
    private static List<string> SettingsOf(SqliteStateMachine machine) =>
        [.. ReplicatedSettings.Read(machine).Select(static each => $"{each}")];

    private async Task CheckBackupAsync(List<AuditedDatabase> databases, string? backupToken)
    {
        await using var target = new CombinedCluster(run, "from-backup");
        await target.StartAsync();
        string directory = run.PathOf("backup");

        // Only an encrypted backup with the secret includes the accounts.
        bool hasAccounts = run.Has(Feature.Encryption) && run.Random.Next(0, 2) == 0;
        string[] backup = ["backup", directory, "--all", .. run.KeyFlags];
        await cluster.RunWithTokenAsync(hasAccounts ? null : backupToken, backup);
        if (run.Has(Feature.Encryption))
        {
            await target.ExpectAsync(DocumentedRefusal.MissingKey, "restore", directory, "--all");
        }

        await target.RunAsync(["restore", directory, "--all", "--dry-run", .. run.KeyFlags]);
        Assert.Single(target.Servers[0].Databases!.All);
        await target.RunAsync(["restore", directory, "--all", .. run.KeyFlags]);

        foreach (AuditedDatabase database in databases)
        {
            await CompareAsync(database, target, machine =>
                [.. hasAccounts ? AccountsOf(machine) : [], .. SettingsOf(machine)]
            );
            Assert.True(hasAccounts || (await target.FindAsync(database.Name)).Machine.Accounts.Accounts.IsEmpty);
            await CheckDumpAsync(database, target);
        }
    }

    private async Task CheckDumpAsync(AuditedDatabase database, CombinedCluster target)
    {
        (string file, string copy) = (run.PathOf($"{database.Name}.sql"), $"imported-{database.Name}");
        TestTerminal dump = await cluster.RunAsync(["dump", .. database.Flags, .. run.EncryptFlags]);
        await File.WriteAllBytesAsync(file, run.KeyFile is null ? Encoding.UTF8.GetBytes(dump.Out) : dump.Bytes, Token);
        string[] import = ["import", file, "--database", copy, .. run.KeyFlags];
        await target.RunAsync("database", "create", copy);
        if (run.Has(Feature.Extension) && run.Has(database.Kind))
        {
            await target.RunAsync("configuration", "set", "extensions=none", "--database", copy);
            await target.ExpectAsync(DocumentedRefusal.MissingExtension, import);
            await target.RunAsync("configuration", "set", NativeExtensions.Setting, "--database", copy);
        }

        await target.RunAsync(import);

        DatabaseContents imported = await DatabaseContents.ReadAsync(target, copy);
        database.Checkpoints[^1].Contents.AssertEqual(imported, "The imported dump", DatabaseContents.IsAbsentFromDump);
    }

    private async Task CheckArchiveAsync(List<AuditedDatabase> databases)
    {
        await using var target = new CombinedCluster(run, "from-archive");
        await target.StartAsync();
        if (run.Has(Feature.Encryption))
        {
            await target.ExpectAsync(DocumentedRefusal.MissingKey, "restore", run.Archive, "--all");
            run.ClusterFeatures.Add(Feature.Encryption);
        }

        await target.RunAsync(["archive", "verify", run.Archive, "--all", .. run.KeyFlags]);
        await target.RunAsync(["restore", run.Archive, "--all", .. run.KeyFlags]);

        foreach (AuditedDatabase database in databases)
        {
            await CompareAsync(database, target, MetadataOf);
            await using (
                ProtocolClient client = await ProtocolClient.OpenAsync(
                    Feature.Http,
                    target,
                    target.Servers[0],
                    database
                )
            )
            {
                // The application's token is still valid.
                await client.ExecuteAsync("DELETE FROM ledger");
            }

            foreach (Checkpoint point in database.Checkpoints.OrderBy(_ => run.Random.NextUInt64()).Take(2))
            {
                string copy = $"{database.Name}-{point.Number}";
                await target.RunAsync([
                    "restore",
                    run.Archive,
                    "--before",
                    $"{point.Index.Next.Value}",
                    "--as",
                    copy,
                    .. database.Flags,
                    .. run.KeyFlags,
                ]);
                point.Contents.AssertEqual(
                    await DatabaseContents.ReadAsync(target, copy),
                    $"Checkpoint {point.Number}"
                );
            }
        }
    }

    private async Task CompareAsync(
        AuditedDatabase database,
        CombinedCluster target,
        Func<SqliteStateMachine, List<string>> describe
    )
    {
        DatabaseContents restored = await DatabaseContents.ReadAsync(target, database.Name);
        database.Checkpoints[^1].Contents.AssertEqual(restored, $"The restored database {database.Name}");
        if (database.Copy is var (name, contents))
        {
            contents.AssertEqual(await DatabaseContents.ReadAsync(target, name), $"The restored database {name}");
        }

        Assert.Equal(
            describe((await cluster.FindAsync(database.Name)).Machine),
            describe((await target.FindAsync(database.Name)).Machine)
        );
    }
}
