using System.CommandLine;
using Graft.Archive;
using Graft.Consensus;
using Graft.Programs;
using Graft.Server;

namespace Graft.Cli;

/// <summary>
/// The part of <c>graft restore</c> that restores from an archive: selects the restore point and the output file.
/// </summary>
internal sealed class ArchiveRestore
{
    private readonly ArchiveInput _input = new();

    private readonly Option<string?> _before = new("--before")
    {
        Description = "Restore the data from an archive as it was just before this log entry (see graft archive find)",
        HelpName = "entry",
    };

    private readonly Option<string?> _at = new("--at")
    {
        Description =
            "Restore the data from an archive as it was at this time. Specify a UTC time, or a duration such as 2h "
            + "for two hours ago",
        HelpName = "time",
    };

    private readonly Option<string?> _to = new("--to")
    {
        Description =
            "Write the restored data to this path instead of the cluster. When restoring from an archive, specify "
            + "a path that doesn't exist yet. When restoring a backup of a custom state machine, specify an empty "
            + "data directory",
        HelpName = "path",
    };

    private readonly Option<bool> _allowsOlder = new("--allow-older")
    {
        Description = "If the requested point can't be restored from the archive, restore the nearest earlier point",
    };

    private readonly Option<string?> _files = new("--files")
    {
        Description = "Restore only this replicated directory of a graft run application",
        HelpName = "name",
    };

    private readonly Option<string?> _accounts = new("--accounts")
    {
        Description =
            "Which version of the archived users and tokens to restore, if the cluster has no users: "
            + "newest (the default), restore-point or none. With restore-point, tokens that were revoked "
            + "after that point work again",
        HelpName = "which",
    };

    internal void AddTo(GraftVerb verb)
    {
        verb.Options.Add(_files);
        verb.Options.Add(_before);
        verb.Options.Add(_at);
        verb.Options.Add(_to);
        verb.Options.Add(_allowsOlder);
        verb.Options.Add(_accounts);
        _input.AddTo(verb);
    }

    /// <summary>Whether the argument refers to an archive rather than a file.</summary>
    /// <exception cref="FailureException">An archive-only flag was used with a file.</exception>
    internal bool IsArchiveRestore(Invocation run, string given)
    {
        // Report usage errors even if the cluster is unreachable.
        _ = IsToFile(run) || File.Exists(given) ? default : RestorePointText.Read(run, _before, _at);
        if (ReadAccountSource(run) is not null && IsToFile(run))
        {
            throw Failure.Usage("--accounts and --to can't be used together: a restored file contains no accounts");
        }

        Option? typed = run.Typed.GetValue(_allowsOlder)
            ? _allowsOlder
            : Array.Find([_before, _at, _input.EpochOption, _input.DatabaseId, _to, _accounts], option =>
                run.Typed.GetValue(option) is not null
            );
        return typed is null || !File.Exists(given)
            ? typed is not null || ArchiveInput.IsArchive(given)
            : throw Failure.Usage(
                $"{typed.Name} can only be used with an archive, but '{given}' is a file",
                "graft help continuous-backup"
            );
    }

    /// <summary>Returns the value of <c>--to</c> for the backup of a state machine, or null if absent.</summary>
    /// <exception cref="FailureException">A flag selects a restore point, but the backup has only one.</exception>
    internal string? DirectoryFor(Invocation run, string given) =>
        Array.Find([_before, _at, _input.EpochOption, _input.DatabaseId, _accounts], option =>
            run.Typed.GetValue(option) is not null
        )
            is { } typed
            ? throw Failure.Usage($"{typed.Name} can only be used with an archive, but '{given}' is a file")
            : run.Typed.GetValue(_to);

    /// <summary>Whether the argument is a directory with an application's files, rather than an archive.</summary>
    internal bool IsDirectoryRestore(Invocation run, string given)
    {
        try
        {
            // The top level of an archive has a directory for each cluster, named with 16 hexadecimal digits.
            return Directory.Exists(given)
                && !run.Typed.GetValue(_allowsOlder)
                && Array.TrueForAll([_before, _at, _input.EpochOption, _input.DatabaseId, _accounts], option =>
                    run.Typed.GetValue(option) is null
                )
                && !Directory
                    .EnumerateDirectories(given)
                    .Where(static path =>
                        Path.GetFileName(path) is { Length: 16 } name && name.All(char.IsAsciiHexDigitLower)
                    )
                    .SelectMany(static path => Directory.EnumerateFiles(path, "*", SearchOption.AllDirectories))
                    .Any(path => ObjectName.Parse(Path.GetRelativePath(given, path).Replace('\\', '/')) is not null);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            // Reading it as an archive reports the error.
            return false;
        }
    }

    /// <summary>Returns the part of an application's data that the user has selected.</summary>
    internal TreeSelection ReadSelection(Invocation run) =>
        (run.DatabaseFlag, run.Typed.GetValue(_files)) switch
        {
            ({ }, { }) => throw Failure.Usage($"--database and {_files.Name} can't be used together"),
            ("", _) or (_, "") => throw Failure.Usage($"--database and {_files.Name} need a name"),
            (_, { } root) => new TreeSelection(null, root.TrimEnd('/')),
            _ => new TreeSelection(run.SpecifiedDatabase, null),
        };

    /// <summary>Whether to restore to a file only, leaving the cluster unchanged.</summary>
    internal bool IsToFile(Invocation run) => run.Typed.GetValue(_to) is not null;

    /// <summary>Returns the value of <c>--to</c>, or null if absent.</summary>
    internal string? ReadDestination(Invocation run) => run.Typed.GetValue(_to);

    /// <summary>Whether <c>--database-id</c> selects the archived database.</summary>
    internal bool HasDatabaseId(Invocation run) => _input.DatabaseId.Read(run) is not null;

    /// <exception cref="FailureException">A flag applies to only one database.</exception>
    internal void CheckFlagsForAll(Invocation run)
    {
        Option? typed = Array.Find([_before, _files, _input.DatabaseId], option =>
            run.Typed.GetValue(option) is not null
        );
        if ((run.DatabaseFlag is null ? typed?.Name : "--database") is { } flag)
        {
            throw Failure.Usage($"--all and {flag} can't be used together: {flag} applies to one database");
        }
    }

    /// <inheritdoc cref="ArchiveInput.Open"/>
    internal OpenArchive Open(Invocation run, string url) => _input.Open(run, url);

    /// <summary>Writes the selected SQL database to a path. Its target doesn't have to exist yet.</summary>
    internal async Task<RestoreItem> ReadOneAsync(
        Invocation run,
        OpenArchive archive,
        string path,
        CancellationToken cancellation
    )
    {
        RestorePoint point = RestorePointText.Read(run, _before, _at);
        RestoredDatabase restored = await ReadDataAsync(run, archive, point, path, null, null, cancellation);
        run.Inform($"read from {archive.Url}: {restored.Place}");
        return ItemOf(run, archive, restored, point);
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
            RestorePoint point = RestorePointText.Read(run, _before, _at);
            GroupSource main = await FindClusterAsync(run, archive, point, target, cancellation);
            if (main.Group == ProgramNode.Pages)
            {
                throw Failure.Usage("--all doesn't apply to graft run, whose restore includes everything by default");
            }

            var cluster = new ClusterReplay(run, archive, point, run.Typed.GetValue(_allowsOlder), pathOf);
            List<RestoredDatabase> all = await cluster.WriteAsync(
                await _input.SelectEpochAsync(run, main, cancellation),
                cancellation
            );
            return all.ConvertAll(restored => ItemOf(run, archive, restored, point));
        });

    /// <summary>Restores to the file given by <c>--to</c> and prints the result.</summary>
    internal async Task<int> WriteAsync(Invocation run, string url, CancellationToken cancellation)
    {
        string path = Path.TrimEndingDirectorySeparator(run.Typed.GetValue(_to)!);
        Backup.ThrowIfExists(path, replaces: false, "choose a different path; nothing was written");
        (RestoredDatabase restored, MetadataRestore metadata) = await ReadAsync(
            run,
            url,
            path,
            ReadSelection(run),
            target: null,
            cancellation
        );
        await run.Terminal.Out.WriteAsync(
            run.IsJson ? JsonText.OfKind("RestoredMoment", json =>
                {
                    json.WriteString("file", path);
                    json.WriteNumber("bytes", restored.Database.Bytes);
                    json.WriteNumber("tables", restored.Database.Tables.Count);
                    json.WriteNumber("rows", restored.Database.Rows);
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
        return 0;
    }

    /// <summary>Writes the selected restore point to a path, and plans the restore of the metadata.</summary>
    internal async Task<(RestoredDatabase Data, MetadataRestore Metadata)> ReadAsync(
        Invocation run,
        string url,
        string path,
        TreeSelection? selection,
        RestoreTarget? target,
        CancellationToken cancellation
    )
    {
        RestorePoint restorePoint = RestorePointText.Read(run, _before, _at);
        using OpenArchive archive = _input.Open(run, url);
        RestoredDatabase restored = await ReadDataAsync(
            run,
            archive,
            restorePoint,
            path,
            selection,
            target,
            cancellation
        );
        if (target is null)
        {
            return (restored, MetadataRestore.Nothing("--to writes only the data"));
        }

        string origin = restored.Source.Cluster == target.Cluster ? "" : $", of cluster {restored.Source.Cluster}";
        run.Inform($"read from {url}: {restored.Place}{origin}");
        return (
            restored,
            selection?.Flag is { } flag
                ? MetadataRestore.Nothing($"{flag} selects only data")
                : await PlanMetadataAsync(run, archive, restored, restorePoint, target, new(), cancellation)
        );
    }

    private RestoreItem ItemOf(Invocation run, OpenArchive archive, RestoredDatabase restored, RestorePoint point)
    {
        var earlier = new EarlierPlans();
        return RestoreItem.Of(restored, (target, cancellation) =>
            PlanMetadataAsync(run, archive, restored, point, target, earlier, cancellation)
        );
    }

    private async Task<GroupSource> FindClusterAsync(
        Invocation run,
        OpenArchive archive,
        RestorePoint point,
        RestoreTarget? target,
        CancellationToken cancellation
    )
    {
        DateTimeOffset now = run.Terminal.Time.GetUtcNow();
        ClusterId? predecessor = target is null
            ? null
            : await ArchivedMetadata.FindPredecessorAsync(archive, target, point, now, cancellation);
        return await _input.FindClusterAsync(run, archive, cancellation, predecessor, target?.Cluster);
    }

    private async Task<RestoredDatabase> ReadDataAsync(
        Invocation run,
        OpenArchive archive,
        RestorePoint point,
        string path,
        TreeSelection? selection,
        RestoreTarget? target,
        CancellationToken cancellation
    )
    {
        GroupSource source = await ArchiveFailure.CatchAsync(archive, async () =>
        {
            GroupSource found = await FindClusterAsync(run, archive, point, target, cancellation);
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
                throw Failure.Usage($"{_files.Name} requires the archive of a graft run application");
            }

            found = await _input.SelectDatabaseAsync(run, archive, found, point.Time, cancellation);
            return await _input.SelectEpochAsync(run, found, cancellation);
        });
        RestoredDatabase restored = await RestoredDatabase.WriteAsync(
            run,
            archive,
            source,
            point,
            run.Typed.GetValue(_allowsOlder),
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
            await catalog.CheckFinishedAsync(run, restored, run.Typed.GetValue(_allowsOlder), cancellation);
            return restored;
        });
        if (selection is null && restored.Export?.Totals is not null)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, "the archive contains an application's files or several databases")
                {
                    Facts = ["only a cluster of graft run, version 0.3.0 or later, can restore those"],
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

        return restored;
    }

    private AccountSource? ReadAccountSource(Invocation run) =>
        run.Typed.GetValue(_accounts) switch
        {
            null => null,
            "newest" => AccountSource.Newest,
            "restore-point" => AccountSource.RestorePoint,
            "none" => AccountSource.None,
            var other => throw Failure.Usage($"--accounts: expected newest, restore-point or none, found '{other}'"),
        };

    private async Task<MetadataRestore> PlanMetadataAsync(
        Invocation run,
        OpenArchive archive,
        RestoredDatabase restored,
        RestorePoint point,
        RestoreTarget target,
        EarlierPlans earlier,
        CancellationToken cancellation
    )
    {
        (GroupSource source, AccountSource choice) = (restored.Source, ReadAccountSource(run) ?? AccountSource.Newest);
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
            bool isNewest = point == RestorePoint.Newest && source.Epoch is null;
            if (restored.Export is not null)
            {
                bool isEarlier = choice == AccountSource.RestorePoint && !isNewest;
                return await new MetadataObjects(source.Store, source.Cluster, source.Keys).FindAsync(
                    isEarlier ? point.Time ?? restored.Time : DateTimeOffset.MaxValue,
                    cancellation
                );
            }

            ClusterMetadata? found = restored.Metadata;
            DateTimeOffset? lostAfter = restored.Fallback is null ? null : restored.Time;
            if (!isNewest && choice != AccountSource.RestorePoint && (restoresAccounts || target.IsNew))
            {
                bool allowsOlder = run.Typed.GetValue(_allowsOlder);
                earlier.Newest ??= await ArchivedMetadata.ReadNewestAsync(run, source, allowsOlder, cancellation);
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
