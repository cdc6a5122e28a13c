using Graft.Archive;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>The parsed command line of <c>graft restore</c>.</summary>
/// <param name="Source">The path or URL to restore from, as the user specified it.</param>
/// <param name="Kind">What the source is.</param>
internal sealed record RestoreRequest(string Source, RestoreSource Kind)
{
    /// <summary>Where to read the data. A temporary copy if the source is encrypted or a pipe.</summary>
    internal string Path { get; init; } = Source;

    internal bool IsDecrypted { get; init; }

    /// <inheritdoc cref="BackupInput.Manifest"/>
    internal IReadOnlyList<SavedDatabase> Manifest { get; init; } = [];

    /// <summary>The database that a single file or an application's backup has recorded, if any.</summary>
    internal SavedDatabase? Origin =>
        Kind is RestoreSource.File or RestoreSource.EncryptedApplication && Manifest is [var only] ? only : null;

    /// <summary>Whether to encrypt the safety copy.</summary>
    internal bool Encrypts { get; init; }

    internal bool IsDryRun { get; init; }

    /// <summary>Whether <c>--yes</c> replaces the confirmation prompt.</summary>
    internal bool IsConfirmed { get; init; }

    /// <summary>The path of the safety copy, or null for the default.</summary>
    internal string? SafetyCopy { get; init; }

    internal bool SkipsSafetyCopy { get; init; }

    internal bool IsAll { get; init; }

    /// <summary>The value of <c>--as</c>.</summary>
    internal string? NewName { get; init; }

    /// <summary>The value of <c>--to</c>, or null for a restore into the cluster.</summary>
    internal string? Destination { get; init; }

    /// <summary>The part of an application's data to restore.</summary>
    internal TreeSelection Selection { get; init; } = new(null, null);

    /// <summary>Whether a flag, a variable or the context selects a database other than the default one.</summary>
    internal bool HasNamedDatabase { get; init; }

    internal RestorePoint Point { get; init; } = RestorePoint.Newest;

    internal bool AllowsOlder { get; init; }

    internal AccountSource Accounts { get; init; } = AccountSource.Newest;

    /// <summary>The names of the specified flags that apply only to some sources or targets.</summary>
    internal IReadOnlyList<string> Flags { get; init; } = [];

    /// <summary>Whether the source can be opened as an archive, which reports a directory that isn't one.</summary>
    internal bool MayBeArchive => Kind is RestoreSource.Archive or RestoreSource.Directory;

    /// <summary>Whether a database is restored into the cluster by name, which may create it.</summary>
    internal bool IsByName =>
        NewName is not null
        || (IsArchiveToCluster && Selection.Root is null && (HasNamedDatabase || FirstOf("--database-id") is { }));

    private bool IsArchiveToCluster => MayBeArchive && Destination is null;

    /// <summary>Returns the usage error for an invalid combination of flags and source, or null.</summary>
    internal FailureException? FindProblem()
    {
        if (Kind != RestoreSource.StateBackup && Destination is not null && FirstOf("--accounts") is not null)
        {
            return Failure.Usage("--accounts and --to can't be used together: a restored file contains no accounts");
        }

        if (FirstOf("--encrypt") is not null && Destination is not null)
        {
            return Failure.Usage("--encrypt and --to can't be used together: --encrypt applies only to a safety copy");
        }

        return FindNameProblem() ?? FindSelectionProblem() ?? FindSourceProblem() ?? FindAccountsProblem();
    }

    private FailureException? FindNameProblem() =>
        NewName is null ? null
        : IsAll || Destination is not null ? Failure.Usage("--as can't be used with --all or --to")
        : Kind is RestoreSource.StateBackup or RestoreSource.EncryptedApplication
            ? Failure.Usage("--as requires an archive or a backup of a SQL database")
        : (NewName.Length == 0 ? "expected a name" : DatabaseNames.FindProblem(NewName)) is { } problem
            ? Failure.Usage($"--as: {problem}")
        : null;

    private FailureException? FindSelectionProblem()
    {
        if (IsAll)
        {
            return FirstOf("--database", "--before", "--files", "--database-id") is { } flag
                ? Failure.Usage($"--all and {flag} can't be used together: {flag} applies to one database")
                : null;
        }

        return Kind == RestoreSource.StateBackup || FirstOf("--files") is null ? null
            : FirstOf("--database") is not null ? Failure.Usage("--database and --files can't be used together")
            : Selection.Root is null ? Failure.Usage("--database and --files need a name")
            : Destination is null && (NewName is not null || (MayBeArchive && FirstOf("--database-id") is not null))
                ? Failure.Usage("--files can't be used with --as or --database-id")
            : null;
    }

    private FailureException? FindSourceProblem()
    {
        if (MayBeArchive)
        {
            return Destination is null || !IsDryRun
                ? null
                : Failure.Usage(
                    "--dry-run and --to can't be used together: --to "
                        + (IsAll ? "never changes the cluster" : "only writes a file and never changes the cluster")
                );
        }

        if (Kind == RestoreSource.StateBackup && !IsAll)
        {
            return FirstOf("--before", "--at", "--epoch", "--database-id", "--accounts") is { } flag
                ? Failure.Usage(NeedsArchive(flag))
                : null;
        }

        return FirstOf("--allow-older", "--before", "--at", "--epoch", "--database-id", "--to") is { } own
                ? Failure.Usage(NeedsArchive(own), "graft help continuous-backup")
            : Kind == RestoreSource.EncryptedDatabases
                ? IsAll ? null
                    : Failure.Usage($"'{Source}' contains all databases; add --all, or --database NAME")
            : IsAll && Kind == RestoreSource.EncryptedApplication
                ? Failure.Usage("--all doesn't apply to graft run, whose restore includes everything by default")
            : IsAll ? Failure.Usage("--all requires an archive, or a directory from graft backup --all")
            : null;
    }

    private FailureException? FindAccountsProblem()
    {
        bool hasAccounts = Manifest.Any(static each => each.Accounts is not null);
        return FirstOf("--accounts") is null || (MayBeArchive && Accounts != AccountSource.Replace) ? null
            : MayBeArchive ? Failure.Usage("--accounts replace requires an encrypted file from graft backup --all")
            : Kind == RestoreSource.File || (!hasAccounts && Accounts != AccountSource.None)
                ? Failure.Usage($"--accounts can't be used, because '{Source}' contains no accounts")
            : Kind == RestoreSource.EncryptedApplication && Selection.Flag is { } flag
                ? Failure.Usage($"--accounts and {flag} can't be used together: {flag} selects only data")
            : null;
    }

    private string NeedsArchive(string flag) => $"{flag} can only be used with an archive, but '{Source}' is a file";

    private string? FirstOf(params string[] names) =>
        Array.Find(names, name => Flags.Contains(name, StringComparer.Ordinal));
}
