using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>The part of <c>graft restore</c> that finds or creates the target of each database.</summary>
internal sealed class NamedRestore(RestoreRequest request, ArchiveRestore archive)
{
    /// <summary>Restores one database under its name, or under that of <c>--as</c>.</summary>
    internal async Task RestoreOneAsync(Invocation run, CancellationToken cancellation)
    {
        string? name = request.NewName;
        Invocation root = run.ForDatabase(null);
        await using var connection = new Connection(root);
        IReadOnlyList<DatabaseInfo> present = await DatabaseCalls.ListAsync(run, cancellation);
        using var scratch = new ScratchDirectory();
        using OpenArchive? open = request.MayBeArchive ? archive.Open(run) : null;
        if (
            open is not null
            && present.FirstOrDefault(each =>
                GroupNames.Comparer.Equals(each.Name, name ?? run.Database)
                && each.Phase is DatabasePhase.Creating or DatabasePhase.Restoring
            )
                is { } unfinished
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

        RestoreItem item = open is null
            ? RestoreItem.ReadBackup(run, request)[0]
            : await archive.ReadOneAsync(run, open, scratch.PathOf("archived.db"), cancellation);
        item = item with { Name = DatabaseNames.Normalize(name ?? run.Database ?? item.Name) };

        // Reading the archive may have taken hours.
        DatabaseInfo? target = item.FindIn(await DatabaseCalls.ListAsync(run, cancellation));
        if (target is { Phase: DatabasePhase.Restoring } && !request.IsDryRun)
        {
            item = item with { IsCreated = true, FollowsOther = await FindOwnAsync(root, item, cancellation) is null };
        }

        if (target is { Phase: not DatabasePhase.Creating })
        {
            await ReplaceAsync(run.ForGroup(target.Id), item, cancellation);
        }
        else if (await PlanAsync(root, connection, [item], keepsDefault: false, cancellation) is [var ready])
        {
            await CreateAsync(run, ready, cancellation);
        }
    }

    /// <summary>Restores all databases of an archive or a directory.</summary>
    internal async Task RestoreAllAsync(Invocation run, CancellationToken cancellation)
    {
        await using var connection = new Connection(run);

        // A caller who isn't an administrator fails here, before the archive is read.
        await DatabaseCalls.ListAsync(run, cancellation);
        bool hasTables = (await DatabaseRestore.InspectAsync(run, connection, cancellation)).Tables.Count > 0;
        using var scratch = new ScratchDirectory();
        using OpenArchive? open = request.Kind == RestoreSource.Archive ? archive.Open(run) : null;
        RestoreTarget target = await RestoreTarget.QueryAsync(run, connection, hasTables, false, cancellation);
        List<RestoreItem> items = open is null
            ? RestoreItem.ReadBackup(run, request)
            : await archive.ReadAllAsync(
                run,
                open,
                target,
                name => scratch.PathOf(name + DatabaseDirectory.Extension),
                cancellation
            );
        if (!items.Exists(static each => each.IsDefault))
        {
            run.Warn($"omitting the default database, which '{request.Source}' doesn't contain");
        }

        // The default database comes last, because a repeated restore recognizes the new cluster by it.
        bool keepsDefault = await KeepsDefaultAsync(run, connection, items[^1], cancellation);
        if (keepsDefault && !request.IsConfirmed && !request.IsDryRun)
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
                await (item.IsDefault ? ReplaceAsync(run, item, cancellation) : CreateAsync(run, item, cancellation));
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

        if (keepsDefault && !request.IsDryRun)
        {
            string[] settingsHints =
                items[^1].Settings.Keys.IsEmpty || request.IsDecrypted
                    ? []
                    : [$"that command ignores {DatabaseDirectory.SettingsFile}, so first use graft configuration set"];
            throw new FailureException(
                new Failure(FailureCode.Incomplete, "the default database has tables, so it wasn't replaced")
                {
                    Facts = ["the other databases are restored", "an earlier run may have restored this one too"],
                    Hints =
                    [
                        request.Kind == RestoreSource.Directory
                            ? $"to replace it: graft restore {ShellWord.Of(items[^1].Path)} --database default"
                                + run.Seeds.CommandSuffix
                            : "to replace it, use --database default instead of --all",
                        .. settingsHints,
                    ],
                }
            );
        }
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
        && (await DatabaseRestore.InspectAsync(run, connection, cancellation)).Tables.Count > 0
        && !(
            (item.Archived?.Source.Cluster ?? item.Saved?.Cluster) is { } source
            && (await RestoreTarget.QueryAsync(run, connection, true, false, cancellation)).IsRestoring(source)
        );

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
            request.IsDryRun,
            cancellation
        );
        if (!request.IsDryRun)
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
                json.WriteNumber("bytes", BytesOf(item));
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
        await run.Terminal.PrintAsync(run.IsJson ? document : text);
        return null;

        string LineFor(RestoreItem item) => $"  {ActionFor(item)} {item.Name}, {Words.Bytes(BytesOf(item))}\n";

        long BytesOf(RestoreItem item) => (ready.Find(each => each.Name == item.Name) ?? item).Bytes;

        string ActionFor(RestoreItem item) =>
            !remaining.Contains(item) ? "skip"
            : item.FindIn(present) is null ? "create"
            : "replace";
    }

    private async Task CreateAsync(Invocation run, RestoreItem item, CancellationToken cancellation)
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
            await ReplaceAsync(run.ForGroup(created.Id), item with { IsCreated = true }, cancellation);
        }
        else
        {
            ReportSkipped(run, item);
        }
    }

    private Task ReplaceAsync(Invocation run, RestoreItem item, CancellationToken cancellation) =>
        RestoreProcedure.RunAsync(run, request, new DatabaseRestore(run, request, archive, item), cancellation);
}
