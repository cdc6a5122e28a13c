using System.Text.Json.Nodes;
using Graft.Archive;
using Graft.Consensus;
using Graft.Sqlite;
using Graft.Testing;
using Checkpoint = Graft.Cli.Tests.AuditedDatabase.Checkpoint;

namespace Graft.Cli.Tests;

/// <summary>Restores, undoes and replays the writes of a running cluster, and checks the result.</summary>
internal sealed class Recoveries(CombinedRun run, CombinedCluster cluster)
{
    /// <summary>Takes a checkpoint, and waits until the archive contains it.</summary>
    internal async Task<Checkpoint> ArchiveAsync(AuditedDatabase database)
    {
        Checkpoint checkpoint = await database.CheckAsync();
        await FindAsync(database, Checkpoint.TextOf(checkpoint.Number));
        return checkpoint;
    }

    /// <summary>Waits until the archive contains a database's log and marker, without writing to it.</summary>
    internal async Task AwaitArchivedAsync(string name)
    {
        GraftGroup group = (await cluster.FindAsync(name)).Group;
        LogIndex applied = (await group.StatusAsync()).Applied;
        await Poll.UntilAsync(() => cluster.Servers[0].Archive!.FindRestorable(group.Id)?.Covered >= applied);

        // The command needs the marker to find the database by its name.
        string[] verify = ["archive", "verify", run.Archive, "--database", name, .. run.KeyFlags];
        var terminal = new TestTerminal();
        await Poll.UntilAsync(
            async () => await (terminal = new()).RunAsync(verify) == 0,
            () => $"graft {string.Join(' ', verify)}\n{terminal.Out}{terminal.Error}"
        );
    }

    /// <summary>Replaces a database's data in one of the ways that an operator can.</summary>
    internal async Task RestoreAsync(AuditedDatabase database)
    {
        Checkpoint earlier = run.Pick(database.Checkpoints);
        Checkpoint now = await ArchiveAsync(database);
        string file = run.PathOf($"backup-{run.NextNumber()}");
        string[] flags = ["--yes", "--no-safety-copy", .. database.Flags, .. run.ExtensionFlags];
        switch (run.Random.Next(0, 3))
        {
            case 0:
                await cluster.RunAsync(["backup", file, .. database.Flags]);
                await cluster.RunAsync(["restore", file, .. flags]);
                await database.RecordRestoreAsync(now, isNewLog: false);
                break;
            case 1:
                string dump = (await cluster.RunAsync(["dump", .. database.Flags])).Out;
                await File.WriteAllTextAsync(file, dump, TestContext.Current.CancellationToken);
                await cluster.RunAsync(["restore", file, .. flags]);
                await database.RecordRestoreAsync(now, isNewLog: false, DatabaseContents.IsAbsentFromDump);
                break;
            case 2 when database.Kind == Feature.NamedDatabase:
                await ReexecuteAsync(database);
                GroupId dropped = (await cluster.FindAsync(database.Name)).Id;
                await cluster.RunAsync("database", "drop", database.Name, "--yes");
                await cluster.RunAsync(["restore", run.Archive, .. flags, .. run.KeyFlags]);
                await EraseAsync(dropped);
                await database.RecordRestoreAsync(now, isNewLog: true);
                break;
            default:
                await cluster.RunAsync([
                    "restore",
                    run.Archive,
                    "--before",
                    $"{earlier.Index.Next.Value}",
                    .. flags,
                    .. run.KeyFlags,
                ]);
                await database.RecordRestoreAsync(earlier, isNewLog: false);
                break;
        }

        await database.CheckAsync();
        database.Succeeded.Add([Feature.EarlierRestore]);
    }

    /// <summary>Undoes a mistake, and returns whether that restored rows rather than being refused.</summary>
    internal async Task<bool> UndoAsync(AuditedDatabase database, AuditedDatabase.Mistake mistake)
    {
        database.Mistakes.Remove(mistake);
        DatabaseContents before = await DatabaseContents.ReadAsync(cluster, database.Name);
        string entry = await FindAsync(database, mistake.Sql);
        string[] undo =
        [
            "archive",
            "undo",
            run.Archive,
            entry,
            "--yes",
            .. database.Flags,
            .. run.KeyFlags,
            .. run.ExtensionFlags,
        ];
        await (mistake.Refusal is { } refusal ? cluster.ExpectAsync(refusal, undo) : cluster.RunAsync(undo));

        DatabaseContents after = await DatabaseContents.ReadAsync(cluster, database.Name);
        bool isRestored = mistake.Refusal is null;

        // A dropped table is created again even if its rows are refused.
        before.AssertEqual(after, "Data that the undo must not change", part =>
            IsOfUndo(part) || (IsOfVictim(part) && (isRestored || DatabaseContents.IsDefinition(part)))
        );
        if (isRestored)
        {
            mistake.Before.AssertEqual(after, "The data after the undo", part => IsOfUndo(part) || !IsOfVictim(part));
        }

        return isRestored;

        bool IsOfVictim(string part) => part.Contains($"victim{mistake.Number}x", StringComparison.Ordinal);

        static bool IsOfUndo(string part) => part.Contains("graft_undo", StringComparison.Ordinal);
    }

    /// <summary>Checks that every archived write gives its logged result and pages when it runs again.</summary>
    internal async Task ReexecuteAsync(AuditedDatabase database)
    {
        run.Log($"{database.Name}: execute the archived log again");
        using var store = new FolderStore(run.Archive, TimeProvider.System);
        ArchiveKeys keys = run.KeyFile is { } path ? new(ArchiveKey.ReadFile(path)) : ArchiveKeys.None;
        GroupId group = (await cluster.FindAsync(database.Name)).Id;
        var source = new GroupSource(store, keys, cluster.Servers[0].Node.Cluster, group);
        var history = new WriteHistory(new LogIndex(1)) { IsCurrent = true };
        await using var replay = new GroupReplay(
            source,
            run.PathOf($"replay-{run.NextNumber()}"),
            null,
            TimeProvider.System
        )
        {
            History = history,
            Extensions = run.Extensions,
        };

        await replay.GoToAsync(RestorePoint.After(new LogIndex(1)), TestContext.Current.CancellationToken);
        await replay.GoToAsync(RestorePoint.Newest, TestContext.Current.CancellationToken);

        Assert.True(history.IsComplete, history.Unobserved ?? "The replay skipped entries.");
    }

    // The later restores show that the other databases in the same tails are intact, including the successor.
    private async Task EraseAsync(GroupId dropped)
    {
        string[] erase = ["archive", "erase", run.Archive, "--database-id", $"{dropped.Value}", .. run.KeyFlags];
        await Poll.UntilAsync(async () => await new TestTerminal().RunAsync([.. erase, "--dry-run"]) == 0);
        await UploadWaitClock.NewTerminal().ExpectAsync(0, [.. erase, "--yes"]);
    }

    // Waits until the archive has a write, and returns its entry. Until then, it may not know the database either.
    private async Task<string> FindAsync(AuditedDatabase database, string text)
    {
        string[] find = ["archive", "find", run.Archive, text, "--json", .. database.Flags, .. run.KeyFlags];
        var terminal = new TestTerminal();
        JsonArray? writes = await Poll.UntilAsync(
            async () =>
                await (terminal = new()).RunAsync(find) == 0
                    ? JsonNode.Parse(terminal.Out)!["writes"]!.AsArray()
                    : null,
            static found => found?.Count > 0,
            () => $"graft {string.Join(' ', find)}\n{terminal.Out}{terminal.Error}"
        );
        return Assert.Single(writes!)!["index"]!.ToJsonString();
    }
}
