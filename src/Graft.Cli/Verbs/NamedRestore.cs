using System.CommandLine;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>The part of <c>graft restore</c> that finds or creates the target of each database.</summary>
/// <param name="archive">Reads the archive.</param>
/// <param name="dryRun">The command's flag.</param>
/// <param name="yes">The command's flag.</param>
/// <param name="replace">Restores into the selected database, and returns the text to print.</param>
internal sealed class NamedRestore(
    ArchiveRestore archive,
    Option<bool> dryRun,
    Option<bool> yes,
    Func<Invocation, string, RestoreItem?, CancellationToken, Task<string>> replace
)
{
    private readonly Option<bool> _all = new("--all")
    {
        Description = "Restore all databases of an archive, or of a directory from graft backup --all",
    };

    private readonly Option<string?> _as = new("--as")
    {
        Description = "Restore a database from an archive under this name",
        HelpName = "name",
    };

    internal void AddTo(GraftVerb verb)
    {
        verb.Options.Add(_all);
        verb.Options.Add(_as);
    }

    /// <summary>Returns false if the restore creates no database, and reads no named one into a cluster.</summary>
    internal async Task<bool> TryRunAsync(Invocation run, string given, CancellationToken cancellation)
    {
        string? name = run.Typed.GetValue(_as);
        bool isAll = run.Typed.GetValue(_all);
        bool isToCluster = !File.Exists(given) && archive.IsArchiveRestore(run, given) && !archive.IsToFile(run);
        if (name is not null && (isAll || !isToCluster))
        {
            throw Failure.Usage("--as requires an archive, and can't be used with --all or --to");
        }

        if (name is not null && (name.Length == 0 ? "expected a name" : DatabaseNames.FindProblem(name)) is { } problem)
        {
            throw Failure.Usage($"--as: {problem}");
        }

        Invocation root = run.ForDatabase(null);
        if (isAll)
        {
            await RestoreAllAsync(root, given, cancellation);
            return true;
        }

        bool isExplicit = name is not null || archive.HasDatabaseId(run);
        if (!isToCluster || !(isExplicit || run.Database is not null) || archive.ReadSelection(run).Root is not null)
        {
            return isExplicit && isToCluster
                ? throw Failure.Usage("--files can't be used with --as or --database-id")
                : false;
        }

        await using var connection = new Connection(root);
        if (await ProgramTarget.ExistsAsync(root, connection, cancellation))
        {
            return name is not null ? throw Failure.Usage("--as doesn't apply to graft run; use --database") : false;
        }

        IReadOnlyList<DatabaseInfo> present = await DatabaseCalls.ListAsync(run, cancellation);
        using var scratch = new ScratchDirectory();
        using OpenArchive open = archive.Open(run, given);
        if (
            present.FirstOrDefault(each =>
                GroupNames.Comparer.Equals(each.Name, name ?? run.Database)
                && each.Phase is DatabasePhase.Creating or DatabasePhase.Restoring
            ) is
            { } unfinished
        )
        {
            // The client learns the cluster's ID when it connects.
            await connection.CallAsync(
                CallKind.Read,
                static async (client, cancel) => await client.DescribeAsync(default, cancel),
                cancellation
            );
            open.UnfinishedTarget = (connection.Client.Cluster, unfinished.Id);
        }

        RestoreItem item = await archive.ReadOneAsync(run, open, scratch.PathOf("archived.db"), cancellation);
        item = item with { Name = DatabaseNames.Normalize(name ?? run.Database ?? item.Name) };

        // Reading the archive may have taken hours.
        DatabaseInfo? target = item.FindIn(await DatabaseCalls.ListAsync(run, cancellation));
        if (target is { Phase: DatabasePhase.Restoring } && !run.Typed.GetValue(dryRun))
        {
            item = item with { IsCreated = true, FollowsOther = await FindOwnAsync(root, item, cancellation) is null };
        }

        if (target is { Phase: not DatabasePhase.Creating })
        {
            await run.Terminal.Out.WriteAsync(await replace(run.ForGroup(target.Id), given, item, cancellation));
        }
        else if (await PlanAsync(root, connection, [item], keepsDefault: false, cancellation) is [var ready])
        {
            await run.Terminal.Out.WriteAsync(await CreateAsync(run, given, ready, cancellation));
        }

        return true;
    }

    private static void ReportSkipped(Invocation run, RestoreItem item) =>
        run.Inform($"skipping {item.Name}, which is already restored");

    // Repeating the creation changes nothing, and succeeds only with the same request ID.
    private static async Task<DatabaseInfo?> FindOwnAsync(
        Invocation run,
        RestoreItem item,
        CancellationToken cancellation
    )
    {
        try
        {
            return await DatabaseCalls.CreateAsync(run, item.Name, item.MaxBytes, cancellation, item.Request);
        }
        catch (FailureException failed) when (failed.Failure.Code == FailureCode.Refused)
        {
            return null;
        }
    }

    private static FailureException Foreign(RestoreItem item) =>
        new(
            new Failure(FailureCode.Refused, $"the cluster already has a database '{item.Name}'")
            {
                Facts = ["it wasn't created by a restore of the same source and restore point"],
                Outcome = Outcome.NotApplied,
                Hints = ["drop that database, or restore the databases one at a time with --database"],
            }
        );

    // The default database has no state "restoring". Only the marker of its accounts shows an unfinished restore.
    private static async Task<bool> KeepsDefaultAsync(
        Invocation run,
        Connection connection,
        RestoreItem item,
        CancellationToken cancellation
    ) =>
        item.IsDefault
        && (await RestoreVerb.InspectAsync(run, connection, cancellation)).Tables.Count > 0
        && !(
            item.Archived is { Source.Cluster: var source }
            && (await RestoreTarget.QueryAsync(run, connection, true, false, cancellation)).IsRestoring(source)
        );

    private async Task RestoreAllAsync(Invocation run, string given, CancellationToken cancellation)
    {
        archive.CheckFlagsForAll(run);
        if (!archive.IsArchiveRestore(run, given))
        {
            throw Failure.Usage("--all requires an archive, or a directory from graft backup --all");
        }

        if (archive.ReadDestination(run) is { } path)
        {
            await WriteAllAsync(run, given, path, cancellation);
            return;
        }

        await using var connection = new Connection(run);
        if (await ProgramTarget.ExistsAsync(run, connection, cancellation))
        {
            throw Failure.Usage("--all doesn't apply to graft run, whose restore includes everything by default");
        }

        // A caller who isn't an administrator fails here, before the archive is read.
        await DatabaseCalls.ListAsync(run, cancellation);
        bool hasTables = (await RestoreVerb.InspectAsync(run, connection, cancellation)).Tables.Count > 0;
        using var scratch = new ScratchDirectory();
        using OpenArchive? open = archive.IsDirectoryRestore(run, given) ? null : archive.Open(run, given);
        RestoreTarget target = await RestoreTarget.QueryAsync(run, connection, hasTables, false, cancellation);
        List<RestoreItem> items = open is null
            ? RestoreItem.ReadDirectory(given, run.SqliteLibrary, run.Warn)
            : await archive.ReadAllAsync(
                run,
                open,
                target,
                name => scratch.PathOf(name + DatabaseDirectory.Extension),
                cancellation
            );
        if (!items.Exists(static each => each.IsDefault))
        {
            run.Warn($"omitting the default database, which '{given}' doesn't contain");
        }

        // The default database comes last, because a repeated restore recognizes the new cluster by it.
        bool keepsDefault = await KeepsDefaultAsync(run, connection, items[^1], cancellation);
        if (keepsDefault && !run.Typed.GetValue(yes) && !run.Typed.GetValue(dryRun))
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, "the default database has tables, so the cluster isn't new")
                {
                    Outcome = Outcome.NotApplied,
                    Hints = ["add --dry-run to see the plan, or --yes to restore only the other databases"],
                }
            );
        }

        foreach (RestoreItem item in await PlanAsync(run, connection, items, keepsDefault, cancellation) ?? [])
        {
            // The other databases may have taken hours.
            keepsDefault |= await KeepsDefaultAsync(run, connection, item, cancellation);
            if (item.IsDefault && keepsDefault)
            {
                break;
            }

            try
            {
                await run.Terminal.Out.WriteAsync(
                    await (
                        item.IsDefault
                            ? replace(run, given, item, cancellation)
                            : CreateAsync(run, given, item, cancellation)
                    )
                );
            }
            catch (FailureException failed)
            {
                throw new FailureException(
                    failed.Failure with
                    {
                        Message = $"database {item.Name}: {failed.Failure.Message}",
                        Outcome = Outcome.None,
                        Hints =
                        [
                            .. failed.Failure.Hints,
                            "repeat the command with --yes to restore the remaining databases",
                        ],
                    }
                );
            }
        }

        if (keepsDefault && !run.Typed.GetValue(dryRun))
        {
            string[] settingsHints = items[^1].Settings.Keys.IsEmpty
                ? []
                : [$"that command ignores {DatabaseDirectory.SettingsFile}, so first use graft configuration set"];
            throw new FailureException(
                new Failure(FailureCode.Incomplete, "the default database has tables, so it wasn't replaced")
                {
                    Facts = ["the other databases are restored", "an earlier run may have restored this one too"],
                    Hints =
                    [
                        open is null
                            ? $"to replace it: graft restore {ShellWord.Of(items[^1].Path)}{run.Seeds.CommandSuffix}"
                            : "to replace it, use --database default instead of --all",
                        .. settingsHints,
                    ],
                }
            );
        }
    }

    private async Task WriteAllAsync(Invocation run, string url, string path, CancellationToken cancellation)
    {
        if (run.Typed.GetValue(dryRun))
        {
            throw Failure.Usage("--dry-run and --to can't be used together: --to never changes the cluster");
        }

        using var directory = new DatabaseDirectory(path);
        using OpenArchive open = archive.Open(run, url);
        foreach (RestoreItem item in await archive.ReadAllAsync(run, open, null, directory.PathOf, cancellation))
        {
            directory.Add(item.Name, item.Archived!.Database, item.Archived.Last.Value);
            directory.AddSettings(item.Name, SavedSettings.Format(item.Archived.Metadata));
            directory.Expect(item.Name, item.MaxBytes, item.Archived.State is { IsRestoring: true });
        }

        await directory.CompleteAsync(run);
    }

    // Runs all checks. Returns the databases that remain to be restored, or null in a dry run.
    private async Task<List<RestoreItem>?> PlanAsync(
        Invocation run,
        Connection connection,
        List<RestoreItem> items,
        bool keepsDefault,
        CancellationToken cancellation
    )
    {
        IReadOnlyList<DatabaseInfo> present = await DatabaseCalls.ListAsync(run, cancellation);
        List<RestoreItem> remaining = items.FindAll(each => !each.IsDefault || !keepsDefault);
        foreach (RestoreItem item in items.Where(each => !each.IsDefault && each.FindIn(present) is not null))
        {
            // The listed database may have been dropped meanwhile, so only this state decides.
            DatabaseInfo own = await FindOwnAsync(run, item, cancellation) ?? throw Foreign(item);
            if (own.Phase == DatabasePhase.Open)
            {
                remaining.Remove(item);
            }
        }

        (List<RestoreItem> ready, RestoreSpace space) = await RestorePreflight.RunAsync(
            run,
            connection,
            remaining,
            present,
            run.Typed.GetValue(dryRun),
            cancellation
        );
        if (!run.Typed.GetValue(dryRun))
        {
            foreach (RestoreItem item in items.Except(remaining).Where(static each => !each.IsDefault))
            {
                ReportSkipped(run, item);
            }

            return ready;
        }

        string document = JsonText.OfKind("DatabasesRestorePlan", json =>
        {
            json.WriteStartArray("databases");
            foreach (RestoreItem item in items)
            {
                json.WriteStartObject();
                json.WriteString("name", item.Name);
                json.WriteString("action", ActionFor(item));
                json.WriteNumber("bytes", item.Bytes);
                json.WriteEndObject();
            }

            json.WriteEndArray();
            space.Write(json);
        });
        string text =
            $"plan: restore {Words.Count(remaining.Count, "database")} "
            + $"into cluster {connection.Client.Cluster}\n"
            + string.Concat(items.Select(LineFor))
            + $"{space.Describe()}nothing was changed\n";
        await run.Terminal.Out.WriteAsync(run.IsJson ? document : text);
        return null;

        string LineFor(RestoreItem item) => $"  {ActionFor(item)} {item.Name}, {Words.Bytes(item.Bytes)}\n";

        string ActionFor(RestoreItem item) =>
            !remaining.Contains(item) ? "skip"
            : item.FindIn(present) is null ? "create"
            : "replace";
    }

    private async Task<string> CreateAsync(
        Invocation run,
        string given,
        RestoreItem item,
        CancellationToken cancellation
    )
    {
        DatabaseInfo created = await DatabaseCalls.CreateAsync(
            run,
            item.Name,
            item.MaxBytes,
            cancellation,
            item.Request
        );

        // Unlike the list, this state is linearizable. Tables prove nothing, because an application may create them.
        if (created.Phase == DatabasePhase.Restoring)
        {
            return await replace(run.ForGroup(created.Id), given, item with { IsCreated = true }, cancellation);
        }

        ReportSkipped(run, item);
        return "";
    }
}
