using System.CommandLine;
using Graft.Archive;
using Graft.Consensus;
using Graft.Programs;

namespace Graft.Cli;

/// <summary>The options that select an archive and one of the archived clusters.</summary>
internal sealed class ArchiveInput
{
    private readonly Option<string?> _key = new("--archive-key")
    {
        Description = $"Key file for an encrypted archive (or {SettingCatalog.ArchiveKey.Variable})",
        HelpName = "path",
    };

    private readonly Option<bool> _allowsPlain = new("--allow-unencrypted")
    {
        Description =
            "Also read archive objects that were stored before encryption was enabled. Graft can't verify that such "
            + "objects are authentic",
    };

    private readonly Option<string?> _id = new("--cluster-id")
    {
        Description = "The cluster to read, if several clusters share the archive. graft archive lists their IDs",
        HelpName = "id",
    };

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
    /// Whether an argument can only refer to an archive: an S3 URL or a directory. A database is never a directory.
    /// </summary>
    internal static bool IsArchive(string text) =>
        text.StartsWith("s3://", StringComparison.Ordinal) || Directory.Exists(text);

    internal void AddTo(GraftVerb verb, bool isOfOne = true)
    {
        verb.Options.Add(_key);
        verb.Options.Add(_allowsPlain);
        if (isOfOne)
        {
            verb.Options.Add(_id);
            verb.Options.Add(EpochOption);
        }
    }

    /// <summary>Opens the archive without contacting the storage yet.</summary>
    /// <exception cref="FailureException">The URL or the key is invalid.</exception>
    internal OpenArchive Open(Invocation run, string url)
    {
        ArchiveUrl location = ArchiveUrl.Parse(url, out string? error) ?? throw Failure.Usage(error!.TrimEnd('.'));
        string? key = run.Typed.GetValue(_key)
            ?? (run.Terminal.Variable(SettingCatalog.ArchiveKey.Variable) is { Length: > 0 } set ? set : null);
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

    /// <summary>Finds the archived database that the command refers to.</summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="archive">The archive.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    /// <param name="running">The cluster to read unless the user specified one; null for the only one.</param>
    /// <param name="target">The cluster that a restore writes to, which an error identifies.</param>
    /// <exception cref="FailureException">
    /// No cluster matches, or the archive has several and none was specified.
    /// </exception>
    internal async Task<GroupSource> FindAsync(
        Invocation run,
        OpenArchive archive,
        CancellationToken cancellation,
        ClusterId? running = null,
        ClusterId? target = null
    )
    {
        IReadOnlyList<ClusterId> clusters = await archive.ListAsync(cancellation);
        string? typed = run.Typed.GetValue(_id) ?? running?.ToString();
        ClusterId[] matches = [.. clusters.Where(id => typed is null || IsNamed(id, typed))];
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

    /// <summary>Like <see cref="FindAsync"/>, for a command that needs the SQL of the archived writes.</summary>
    /// <exception cref="FailureException">The archive is that of a <c>graft run</c> application.</exception>
    internal async Task<GroupSource> FindSqlAsync(
        Invocation run,
        OpenArchive archive,
        CancellationToken cancellation,
        ClusterId? running = null
    ) =>
        await FindAsync(run, archive, cancellation, running) is var source && source.Group == GraftNode.DefaultGroup
            ? source
            : throw new FailureException(
                new Failure(FailureCode.Refused, "the archive of a graft run application contains no SQL")
                {
                    Facts = ["it contains changed pages and files, so writes can't be searched or undone"],
                    Hints = [$"graft restore {ShellWord.Of(archive.Url)} --at TIME --to PATH"],
                }
            );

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
