using System.CommandLine;
using Graft.Archive;
using Graft.Consensus;
using Graft.Run;
using Graft.Server;

namespace Graft.Cli;

/// <summary>The options that select an archive and one of the archived clusters.</summary>
internal sealed class ArchiveInput
{
    private readonly Option<bool> _allowsPlain = new("--allow-unencrypted")
    {
        Description =
            "Also read archive objects that were stored before encryption was enabled. Graft can't verify that such "
            + "objects are authentic",
    };

    internal Option<string?> ClusterOption { get; } =
        new("--cluster-id")
        {
            Description = "The cluster to read, if several clusters share the archive. graft archive lists their IDs",
            HelpName = "id",
        };

    internal DatabaseIdOption DatabaseId { get; } =
        new("The archived database to read, if a name was used several times. graft archive lists the IDs");

    /// <summary>The option that <see cref="SelectEpochAsync"/> reads.</summary>
    internal Option<string?> EpochOption { get; } =
        new("--epoch")
        {
            Description =
                "Read this epoch of an archive. A cluster starts in epoch 1, and each recovery from "
                + "quorum loss starts the next one",
            HelpName = "epoch",
        };

    /// <summary>
    /// Whether an argument can only refer to an archive: a storage URL or a directory. A database is never a
    /// directory.
    /// </summary>
    internal static bool IsArchive(string text) => ArchiveUrl.IsRemote(text) || Directory.Exists(text);

    internal void AddTo(GraftVerb verb, bool isOfOne = true)
    {
        verb.Options.Add(EncryptionFlags.Key);
        verb.Options.Add(_allowsPlain);
        if (isOfOne)
        {
            verb.Options.Add(ClusterOption);
            verb.Options.Add(DatabaseId);
            verb.Options.Add(EpochOption);
        }
    }

    /// <summary>Opens the archive without contacting the storage yet.</summary>
    /// <exception cref="FailureException">The URL or the key is invalid.</exception>
    internal OpenArchive Open(Invocation run, string url)
    {
        ArchiveUrl location = ArchiveUrl.Parse(url, out string? error) ?? throw Failure.Usage(error!.TrimEnd('.'));
        string? key = EncryptionFlags.FindKeyFile(run);
        ArchiveKeys keys;
        try
        {
            keys = key is null ? ArchiveKeys.None : new ArchiveKeys(ArchiveKey.ReadFile(key));
        }
        catch (ArchiveException exception)
        {
            throw new FailureException(ArchiveFailure.Of(exception));
        }

        try
        {
            return new OpenArchive(
                new RetryingStore(ArchiveStores.Open(location, run.Terminal.Time), run.Terminal.Time),
                run.Typed.GetValue(_allowsPlain) ? keys.AcceptingPlain() : keys,
                url
            );
        }
        catch (ArchiveException exception)
        {
            throw Failure.Usage(exception.Message.TrimEnd('.'));
        }
    }

    /// <summary>Finds the archived cluster, and returns its default database or its application.</summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="archive">The archive.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    /// <param name="running">The cluster to read unless the user specified one; null for the only one.</param>
    /// <param name="target">The cluster that a restore writes to, which an error identifies.</param>
    /// <param name="usesName">Whether the name of the selected database may choose between clusters.</param>
    /// <exception cref="FailureException">
    /// No cluster matches, or the archive has several and none was specified.
    /// </exception>
    internal async Task<GroupSource> FindClusterAsync(
        Invocation run,
        OpenArchive archive,
        CancellationToken cancellation,
        ClusterId? running = null,
        ClusterId? target = null,
        bool usesName = true
    )
    {
        IReadOnlyList<ClusterId> clusters = await archive.ListAsync(cancellation);
        string? typed = run.Typed.GetValue(ClusterOption) ?? running?.ToString();
        ClusterId[] matches = [.. clusters.Where(id => typed is null || IsNamed(id, typed))];
        if (matches.Length > 1 && usesName && run.Database is { } name)
        {
            matches = await NarrowAsync(archive, matches, name, cancellation);
        }

        if (clusters.Count > 1 && matches is [var chosen])
        {
            archive.ClusterSelector = $" {ClusterOption.Name} {chosen}";
        }

        IEnumerable<string> names = clusters.Select(id => id == target ? $"{id} (the restore's target)" : $"{id}");
        string suggestion = clusters.Count == 1 ? $"{clusters[0]}" : "ID";
        return matches is [var only]
            ? await FindGroupAsync(archive, only, cancellation)
            : throw new FailureException(
                new Failure(
                    FailureCode.Usage,
                    matches.Length == 0
                        ? $"the archive contains no data for cluster {typed}"
                        : "the archive contains data from more than one cluster"
                )
                {
                    Facts = [$"clusters in the archive: {string.Join(", ", names)}"],
                    Hints = [$"graft archive {ShellWord.Of(archive.Url)}", $"add --cluster-id {suggestion}"],
                }
            );
    }

    /// <summary>Finds the archived database that the command refers to.</summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="archive">The archive.</param>
    /// <param name="main">The result of <see cref="FindClusterAsync"/>.</param>
    /// <param name="time">The time of the restore point, if it has one.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    /// <returns>The database, and the cluster's named databases if the user selected none.</returns>
    /// <exception cref="FailureException">The archive has no such database.</exception>
    internal async Task<(GroupSource Source, List<string> Omitted)> SelectDatabaseAsync(
        Invocation run,
        OpenArchive archive,
        GroupSource main,
        DateTimeOffset? time,
        CancellationToken cancellation
    )
    {
        var databases = new ArchivedDatabases(archive, main.Cluster);
        GroupId? id = DatabaseId.Read(run);
        if (id is not null || (main.Group != ProgramNode.Pages && run.Database is not (null or OwnDatabase.Name)))
        {
            GroupSource selected = await databases.SelectAsync(
                run,
                run.Selection.CheckedName ?? run.Selection.Text,
                id,
                time,
                hasEpoch: run.Typed.GetValue(EpochOption) is not null,
                cancellation
            );
            return (selected, []);
        }

        List<string> omitted = run.IsDatabaseSelected
            ? []
            : (await databases.ListExistingAsync(cancellation)).ConvertAll(static each => each.Label);
        if (main.Group != ProgramNode.Pages && run.Database is null && (run.IsDatabaseSelected || omitted.Count > 0))
        {
            archive.Selector = " --database default";
        }

        return (main, omitted);
    }

    /// <summary>Finds the database for a command that needs the SQL of the archived writes.</summary>
    /// <remarks>An undo passes the cluster and the group that it writes to.</remarks>
    /// <exception cref="FailureException">The archive is that of a <c>graft run</c> application.</exception>
    internal async Task<GroupSource> FindSqlAsync(
        Invocation run,
        OpenArchive archive,
        CancellationToken cancellation,
        ClusterId? running = null,
        GroupId? group = null
    )
    {
        GroupSource main = await FindClusterAsync(run, archive, cancellation, running);
        if (main.Group == ProgramNode.Pages)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, "the archive of a graft run application contains no SQL")
                {
                    Facts = ["it contains changed pages and files, so writes can't be searched or undone"],
                    Hints = [$"graft restore {ShellWord.Of(archive.Url)} --at TIME --to PATH"],
                }
            );
        }

        (GroupSource source, List<string> omitted) = await SelectDatabaseAsync(
            run,
            archive,
            main,
            time: null,
            cancellation
        );
        GroupLabels.ReportOmitted(run, omitted);

        // An undo must not put the rows of a dropped database into its successor by accident.
        bool isOther = group is not null && source.Group != group;
        return isOther && (run.Database is null || (source.Cluster == running && DatabaseId.Read(run) is null))
            ? throw Failure.Usage(
                "the archived database isn't the one that the undo would change",
                "specify both --database and --database-id"
            )
            : source;
    }

    /// <summary>Restricts a source to the epoch that the user specified, if any.</summary>
    /// <exception cref="FailureException">The value doesn't identify one archived epoch.</exception>
    internal async Task<GroupSource> SelectEpochAsync(
        Invocation run,
        GroupSource source,
        CancellationToken cancellation
    )
    {
        if (run.Typed.GetValue(EpochOption) is not { } typed)
        {
            return source;
        }

        Epoch[] epochs = [.. (await source.ListAsync(cancellation)).Select(static each => each.Epoch).Reverse()];
        return Array.FindAll(epochs, each => typed == $"{each}" || typed == $"{each.Number}") is [var only]
            ? source with
            {
                Epoch = only,
            }
            : throw Failure.Usage(
                $"{EpochOption.Name}: expected an epoch of the archive ({string.Join(", ", epochs)}), found '{typed}'"
            );
    }

    // A cluster that replaces a lost one shares its archive, but doesn't have its databases yet.
    private static async Task<ClusterId[]> NarrowAsync(
        OpenArchive archive,
        ClusterId[] clusters,
        string database,
        CancellationToken cancellation
    )
    {
        List<ClusterId> found = [];
        foreach (ClusterId cluster in clusters)
        {
            if (await new ArchivedDatabases(archive, cluster).ListSourcesAsync(database, cancellation) is [_, ..])
            {
                found.Add(cluster);
            }
        }

        return found.Count > 0 ? [.. found] : clusters;
    }

    // The application's data takes precedence over the unused SQL database that version 0.2.0 archived.
    private static async Task<GroupSource> FindGroupAsync(
        OpenArchive archive,
        ClusterId cluster,
        CancellationToken cancellation
    )
    {
        var pages = new GroupSource(archive.Store, archive.Keys, cluster, ProgramNode.Pages);
        return await ArchivedGroups.ContainsAsync(pages, cancellation)
            ? pages
            : new GroupSource(archive.Store, archive.Keys, cluster, GraftNode.DefaultGroup);
    }

    // Accepts the display form (c41f) and the form used in object names.
    private static bool IsNamed(ClusterId id, string typed) => typed == id.ToString() || typed == NameText.Of(id.Value);
}
