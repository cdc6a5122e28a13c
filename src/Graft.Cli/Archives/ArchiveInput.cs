using System.CommandLine;
using Graft.Archive;
using Graft.Consensus;

namespace Graft.Cli;

/// <summary>The options that select an archive and the cluster within it.</summary>
internal sealed class ArchiveInput
{
    private readonly Option<string?> _key = new("--archive-key")
    {
        Description = $"The file with the archive's key, if it's encrypted (or {SettingCatalog.ArchiveKey.Variable})",
        HelpName = "path",
    };

    private readonly Option<string?> _id = new("--cluster-id")
    {
        Description = "Whose data, if several clusters use the archive: graft archive lists them",
        HelpName = "id",
    };

    /// <summary>
    /// Whether an argument can only refer to an archive: an S3 URL or a directory. A database is never a directory.
    /// </summary>
    internal static bool IsArchive(string text) =>
        text.StartsWith("s3://", StringComparison.Ordinal) || Directory.Exists(text);

    internal void AddTo(GraftVerb verb, bool isOfOne = true)
    {
        verb.Options.Add(_key);
        if (isOfOne)
        {
            verb.Options.Add(_id);
        }
    }

    /// <summary>Opens the archive without contacting the storage yet.</summary>
    /// <exception cref="FailureException">The URL or the key is invalid.</exception>
    internal OpenArchive Open(Invocation run, string url)
    {
        ArchiveUrl place = ArchiveUrl.Parse(url, out string? complaint) ?? throw Failure.Usage(complaint!.TrimEnd('.'));
        string? key = run.Typed.GetValue(_key)
            ?? (run.Terminal.Variable(SettingCatalog.ArchiveKey.Variable) is { Length: > 0 } set ? set : null);
        try
        {
            ArchiveKeys keys = key is null ? ArchiveKeys.None : new ArchiveKeys(ArchiveKey.ReadFile(key));
            return new OpenArchive(ArchiveStores.Open(place, run.Terminal.Time), keys, url);
        }
        catch (ArchiveException unusable)
        {
            throw new FailureException(ArchiveFailure.Of(unusable));
        }
    }

    /// <summary>Finds the archived database that the command refers to.</summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="archive">The archive.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    /// <param name="running">The cluster that the command writes to, or null if there is none.</param>
    /// <exception cref="FailureException">
    /// No cluster matches, or the archive has several and none was specified.
    /// </exception>
    internal async Task<GroupSource> FindAsync(
        Invocation run,
        OpenArchive archive,
        CancellationToken cancellation,
        ClusterId? running = null
    )
    {
        IReadOnlyList<ClusterId> there = await archive.ListAsync(cancellation);
        string? typed = run.Typed.GetValue(_id) ?? running?.ToString();
        ClusterId[] meant = [.. there.Where(id => typed is null || IsNamed(id, typed))];
        return meant is [var only]
            ? new GroupSource(archive.Store, archive.Keys, only, GraftNode.DefaultGroup)
            : throw new FailureException(
                new Failure(
                    FailureCode.Usage,
                    meant.Length == 0
                        ? $"the archive has nothing of cluster {typed}"
                        : "several clusters use this archive"
                )
                {
                    Facts = [$"it has: {string.Join(", ", there)}"],
                    Hints = [$"graft archive {ShellWord.Of(archive.Url)}", $"add --cluster-id {there[0]}"],
                }
            );
    }

    // Accepts the display form (c41f) and the form used in object names.
    private static bool IsNamed(ClusterId id, string typed) => typed == id.ToString() || typed == NameText.Of(id.Value);
}
