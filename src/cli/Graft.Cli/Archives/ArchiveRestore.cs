using Graft.Archive;
using Graft.Consensus;
using Graft.Run;
using Graft.Server;

namespace Graft.Cli;

/// <summary>Reads the restore point of a request from an archive, and plans the restore of the metadata.</summary>
internal sealed class ArchiveRestore(RestoreRequest request, ArchiveInput input)
{
    /// <summary>Refuses a value of <c>--to</c> that would overwrite data.</summary>
    internal static void ThrowIfExists(string destination, bool isAll)
    {
        string path = Path.TrimEndingDirectorySeparator(destination);
        if (isAll)
        {
            TreeFiles.ThrowIfExists(path, "choose a new directory");
        }
        else
        {
            Backup.ThrowIfExists(path, replaces: false, "choose a different path; nothing was written");
        }
    }

    /// <inheritdoc cref="ArchiveInput.Open"/>
    internal OpenArchive Open(Invocation run) => input.Open(run, request.Source);

    /// <summary>Writes the selected SQL database to a path. Its target doesn't have to exist yet.</summary>
    internal async Task<RestoreItem> ReadOneAsync(
        Invocation run,
        OpenArchive archive,
        string path,
        CancellationToken cancellation
    )
    {
        RestoredDatabase restored = await ReadDataAsync(run, archive, path, null, null, cancellation);
        run.Inform($"read from {archive.Url}: {restored.Place}");
        return ItemOf(run, archive, restored);
    }

    /// <summary>Writes all databases that existed at the restore point to files. The default one comes last.</summary>
    internal Task<List<RestoreItem>> ReadAllAsync(
        Invocation run,
        OpenArchive archive,
        RestoreTarget? target,
        Func<string, string> pathOf,
        CancellationToken cancellation
    ) => ArchiveFailure.CatchAsync(archive, async () =>
        {
            GroupSource main = await FindClusterAsync(run, archive, target, cancellation);
            if (main.Group == ProgramNode.Pages)
            {
                throw Failure.Usage("--all doesn't apply to graft run, whose restore includes everything by default");
            }

            var cluster = new ClusterReplay(run, archive, request.Point, request.AllowsOlder, pathOf);
            List<RestoredDatabase> all = await cluster.WriteAsync(
                await input.SelectEpochAsync(run, main, cancellation),
                cancellation
            );
            return all.ConvertAll(restored => ItemOf(run, archive, restored));
        });

    /// <summary>Restores to the file given by <c>--to</c> and prints the result.</summary>
    /// <exception cref="FailureException">Among other causes, the file omits named databases. It is kept.</exception>
    internal async Task WriteAsync(Invocation run, CancellationToken cancellation)
    {
        string path = Path.TrimEndingDirectorySeparator(request.Destination!);
        (RestoredDatabase restored, MetadataRestore metadata) = await ReadAsync(
            run,
            path,
            request.Selection,
            target: null,
            cancellation
        );
        await run.Terminal.PrintAsync(
            run.IsJson ? JsonText.OfKind("RestoredMoment", json =>
                {
                    json.WriteString("file", path);
                    json.WriteNumber("bytes", restored.Database.Bytes);
                    json.WriteNumber("tables", restored.Database.Tables.Count);
                    restored.Database.WriteSummary(json);
                    restored.WriteTotals(json);
                    json.WriteString("cluster", restored.Source.Cluster.ToString());
                    json.WriteNumber("entry", restored.Last.Value);
                    json.WriteString("time", RestorePointText.ForScripts(restored.Time));
                    json.WriteBoolean("archiveEnds", restored.IsEnd);
                    json.WriteBoolean("older", restored.Fallback is not null);
                    metadata.Report.Write(json);
                })
            : run.IsQuiet ? ""
            : $"{path}  {restored.Database.Summary}\ncontains {restored.Place}\n"
                + metadata.Report.Describe(isPlan: false)
        );
        if (restored.Omitted.Count > 0)
        {
            throw new FailureException(
                new Failure(FailureCode.Incomplete, $"'{path}' contains only the default database")
                {
                    Facts = [$"it omits: {string.Join(", ", restored.Omitted)}"],
                    Hints = ["add --all to restore every database, or --database NAME to restore one"],
                }
            );
        }
    }

    /// <summary>Restores all databases to the directory given by <c>--to</c> and prints the result.</summary>
    internal async Task WriteAllAsync(Invocation run, CancellationToken cancellation)
    {
        using var directory = new DatabaseDirectory(run, request.Destination!, isPlain: true);
        using OpenArchive open = Open(run);
        foreach (RestoreItem item in await ReadAllAsync(run, open, null, directory.PathOf, cancellation))
        {
            directory.Add(item.Name, item.Archived!.Database, item.Archived.Last.Value);
            directory.AddSettings(item.Name, SavedSettings.Format(item.Archived.Metadata));
            directory.Expect(item.Name, item.MaxBytes, item.Archived.State is { IsRestoring: true });
        }

        await directory.CompleteAsync(run, cancellation);
    }

    /// <summary>Writes the selected restore point to a path, and plans the restore of the metadata.</summary>
    internal async Task<(RestoredDatabase Data, MetadataRestore Metadata)> ReadAsync(
        Invocation run,
        string path,
        TreeSelection? selection,
        RestoreTarget? target,
        CancellationToken cancellation
    )
    {
        using OpenArchive archive = Open(run);
        RestoredDatabase restored = await ReadDataAsync(run, archive, path, selection, target, cancellation);
        if (target is null)
        {
            return (restored, MetadataRestore.Nothing("--to writes only the data"));
        }

        string origin = restored.Source.Cluster == target.Cluster ? "" : $", of cluster {restored.Source.Cluster}";
        run.Inform($"read from {archive.Url}: {restored.Place}{origin}");
        return (
            restored,
            selection?.Flag is { } flag
                ? MetadataRestore.Nothing($"{flag} selects only data")
                : await PlanMetadataAsync(run, archive, restored, target, new(), cancellation)
        );
    }

    private RestoreItem ItemOf(Invocation run, OpenArchive archive, RestoredDatabase restored)
    {
        var earlier = new EarlierPlans();
        return RestoreItem.Of(restored, (target, cancellation) =>
            PlanMetadataAsync(run, archive, restored, target, earlier, cancellation)
        );
    }

    private async Task<GroupSource> FindClusterAsync(
        Invocation run,
        OpenArchive archive,
        RestoreTarget? target,
        CancellationToken cancellation
    )
    {
        DateTimeOffset now = run.Terminal.Time.GetUtcNow();
        ClusterId? predecessor = target is null
            ? null
            : await ArchivedMetadata.FindPredecessorAsync(archive, target, request.Point, now, cancellation);
        return await input.FindClusterAsync(run, archive, cancellation, predecessor, target?.Cluster);
    }

    private async Task<RestoredDatabase> ReadDataAsync(
        Invocation run,
        OpenArchive archive,
        string path,
        TreeSelection? selection,
        RestoreTarget? target,
        CancellationToken cancellation
    )
    {
        List<string> omitted = [];
        GroupSource source = await ArchiveFailure.CatchAsync(archive, async () =>
        {
            GroupSource found = await FindClusterAsync(run, archive, target, cancellation);
            if (selection is { Database: OwnDatabase.Name })
            {
                found = selection.IsBundle
                    ? throw Failure.Usage($"--database {OwnDatabase.Name} requires --to")
                    : found with
                    {
                        Group = GraftNode.DefaultGroup,
                    };
            }
            else if (found.Group == GraftNode.DefaultGroup && selection?.Root is not null)
            {
                throw Failure.Usage("--files requires the archive of a graft run application");
            }

            (found, omitted) = await input.SelectDatabaseAsync(run, archive, found, request.Point.Time, cancellation);

            // Once the default database has tables, --all no longer treats the cluster as new, so refuse beforehand.
            if (selection is null && omitted.Count > 0)
            {
                throw new FailureException(
                    new Failure(FailureCode.Usage, "the archive has several databases, but none is selected")
                    {
                        Facts = [$"besides default, it has: {string.Join(", ", omitted)}"],
                        Hints = ["add --all to rebuild a cluster, or --database NAME to restore one database"],
                    }
                );
            }

            return await input.SelectEpochAsync(run, found, cancellation);
        });
        RestoredDatabase restored = await RestoredDatabase.WriteAsync(
            run,
            archive,
            source,
            request.Point,
            request.AllowsOlder,
            selection,
            path,
            cancellation
        );

        // The names of markers aren't authenticated, but the database knows its own name.
        if (
            GroupNames.IsAssigned(source.Group)
            && (restored.State is not { } state || !GroupNames.Comparer.Equals(state.Name, run.Database ?? state.Name))
        )
        {
            File.Delete(path);
            throw new FailureException(
                new Failure(FailureCode.Refused, "the selected database didn't exist at that restore point")
            );
        }

        await ArchiveFailure.CatchAsync(archive, async () =>
        {
            var catalog = new ArchivedDatabases(archive, source.Cluster);
            await catalog.CheckFinishedAsync(run, restored, request.AllowsOlder, cancellation);
            return restored;
        });
        if (selection is null && restored.Export?.Totals is not null)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, "the archive contains an application's files or several databases")
                {
                    Facts = ["only a cluster of graft run can restore those"],
                    Hints = [$"graft restore {ShellWord.Of(archive.Url)} --database NAME --to FILE"],
                }
            );
        }

        if (restored.Fallback is { } reason)
        {
            run.Warn($"restored an older point than requested, with {restored.Place}. {reason.Message}");
        }

        if (restored.IsEnd)
        {
            run.Warn("the archive ends before the requested time; any later writes are not included");
        }

        return restored with
        {
            Omitted = omitted,
        };
    }

    private async Task<MetadataRestore> PlanMetadataAsync(
        Invocation run,
        OpenArchive archive,
        RestoredDatabase restored,
        RestoreTarget target,
        EarlierPlans earlier,
        CancellationToken cancellation
    )
    {
        (GroupSource source, AccountSource choice) = (restored.Source, request.Accounts);
        ClusterId origin = target.OriginOf(source);
        bool restoresAccounts = target.WhyNoAccounts(origin, choice) is null;
        if (!restoresAccounts && target.Accounts is { } present && RestoreTarget.MarkersIn(present) is [var marker, ..])
        {
            earlier.Warn(
                run,
                $"warning: an interrupted restore left the user {PlainText.Of(marker)}. Accounts may be missing, and "
                    + "this restore doesn't add them"
            );
        }

        if (restoresAccounts && !target.HasNoUsers)
        {
            earlier.Warn(
                run,
                "warning: finishing an interrupted restore also adds archived users and tokens that were removed since"
            );
        }

        if (origin == target.Cluster && !restoresAccounts)
        {
            return MetadataRestore.Nothing("the cluster keeps its own");
        }

        ClusterMetadata? metadata = restored.Metadata;
        try
        {
            metadata = await ArchiveFailure.CatchAsync(archive, ReadMetadataAsync);
        }
        catch (FailureException failed) when (failed.Failure.Code != FailureCode.Interrupted)
        {
            if (restoresAccounts)
            {
                throw new FailureException(
                    failed.Failure with
                    {
                        Message = "the archived accounts can't be read",
                        Facts = [failed.Failure.Message, .. failed.Failure.Facts],
                        Outcome = Outcome.NotApplied,
                        Hints = ["add --accounts none, or --accounts restore-point, which may restore revoked tokens"],
                    }
                );
            }

            earlier.Warn(run, $"the newest settings and webhooks can't be read: {failed.Failure.Message}");
        }

        return metadata is not null ? MetadataRestore.Plan(metadata, origin, target, choice)
            : restored.Export is null ? MetadataRestore.Nothing("the archived ones are corrupt")
            : MetadataRestore.Nothing("no readable copy was found; graft run archives them since version 0.4.0");

        async Task<ClusterMetadata?> ReadMetadataAsync()
        {
            bool isNewest = request.Point == RestorePoint.Newest && source.Epoch is null;
            if (restored.Export is not null)
            {
                bool isEarlier = choice == AccountSource.RestorePoint && !isNewest;
                return await new MetadataObjects(source.Store, source.Cluster, source.Keys).FindAsync(
                    isEarlier ? request.Point.Time ?? restored.Time : DateTimeOffset.MaxValue,
                    cancellation
                );
            }

            ClusterMetadata? found = restored.Metadata;
            DateTimeOffset? lostAfter = restored.Fallback is null ? null : restored.Time;
            if (!isNewest && choice != AccountSource.RestorePoint && (restoresAccounts || target.IsNew))
            {
                earlier.Newest ??= await ArchivedMetadata.ReadNewestAsync(
                    run,
                    source,
                    request.AllowsOlder,
                    cancellation
                );
                (found, lostAfter) = earlier.Newest.Value;
                found = ArchivedMetadata.WithExtensionsOf(restored.Metadata, found);
            }

            if (lostAfter is { } time && (restoresAccounts || target.IsNew))
            {
                earlier.Warn(
                    run,
                    $"warning: changes to accounts, settings and webhooks after {RestorePointText.Of(time)} are lost"
                        + (restoresAccounts ? ". Any tokens revoked since then will work again" : "")
                );
            }

            return found;
        }
    }

    /// <summary>A database is planned for the preflight and again for its restore. This avoids repetitions.</summary>
    private sealed class EarlierPlans
    {
        private readonly HashSet<string> _warnings = new(StringComparer.Ordinal);

        internal (ClusterMetadata Metadata, DateTimeOffset? LostAfter)? Newest { get; set; }

        internal void Warn(Invocation run, string line)
        {
            if (_warnings.Add(line))
            {
                run.Warn(line);
            }
        }
    }
}
