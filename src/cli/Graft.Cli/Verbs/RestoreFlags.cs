using System.CommandLine;
using Graft.Archive;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Declares the arguments of <c>graft restore</c>, and parses them into a request.</summary>
internal sealed class RestoreFlags
{
    private readonly Argument<string?> _source = new("file")
    {
        Description =
            "A SQLite database, a SQL dump, or the directory or URL of an archive. Required, except with --deleted",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<bool> _dryRun = new("--dry-run") { Description = "Print the plan without making changes" };
    private readonly Option<bool> _yes = new("--yes", "-y") { Description = "Skip the confirmation prompt" };

    private readonly Option<string?> _copy = new("--safety-copy")
    {
        Description = "Where to save a copy of the data that the restore replaces (default before-INDEX.db)",
        HelpName = "path",
    };

    private readonly Option<bool> _noCopy = new("--no-safety-copy")
    {
        Description = "Don't save a copy of the data that the restore replaces",
    };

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
            "Write the restored data to this path instead of the cluster. When restoring from an archive or with "
            + "--deleted, specify a path that doesn't exist yet. When restoring a backup of a custom state machine, "
            + "specify an empty data directory",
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

    private readonly Option<string?> _deleted = new(DeletedRestore.Flag)
    {
        Description =
            "Instead of a backup, restore the files that were deleted from the directories of a graft run application "
            + "within this time, such as 10m",
        HelpName = "age",
    };

    private readonly Option<string?> _accounts = new("--accounts")
    {
        Description =
            "Which version of the saved users and tokens to restore, if the cluster has no users: "
            + "newest (the default), restore-point or none. With restore-point, tokens that were revoked "
            + "after that point work again. With replace, those of an encrypted backup replace the cluster's own",
        HelpName = "which",
    };

    private readonly Option<bool> _all = new("--all")
    {
        Description = "Restore all databases of an archive, or of the output of graft backup --all",
    };

    private readonly Option<string?> _as = new("--as")
    {
        Description = "Restore a database from an archive or a backup file under this name",
        HelpName = "name",
    };

    /// <summary>The flags that open an archive.</summary>
    internal ArchiveInput Archive { get; } = new();

    internal void AddTo(GraftVerb verb)
    {
        verb.Arguments.Add(_source);
        Array.ForEach<Option>(
            [_dryRun, _yes, _copy, _noCopy, EncryptionFlags.Encrypt, EncryptionFlags.NoEncrypt, ExtensionFlag.Option],
            verb.Options.Add
        );
        Array.ForEach<Option>([_files, _deleted, _before, _at, _to, _allowsOlder, _accounts], verb.Options.Add);
        Archive.AddTo(verb);
        verb.Options.Add(_all);
        verb.Options.Add(_as);
    }

    /// <summary>Opens the source, and decrypts it if necessary.</summary>
    internal Task<BackupInput> OpenAsync(Invocation run, CancellationToken cancellation) =>
        BackupInput.OpenAsync(
            run,
            run.Typed.GetValue(_source)
                ?? throw Failure.Usage($"missing argument for graft restore: {_source.Name}", "graft help restore"),
            cancellation
        );

    /// <summary>Parses a command line with <c>--deleted</c>, or returns null if the flag is absent.</summary>
    /// <exception cref="FailureException">A value or a combination of flags is invalid.</exception>
    internal DeletedRestore? ReadDeleted(Invocation run)
    {
        ParseResult typed = run.Typed;
        if (typed.GetValue(_deleted) is not { } age)
        {
            return null;
        }

        Option[] allowed = typed.GetValue(_to) is null ? [_deleted, _yes, _dryRun] : [_deleted, _yes, _to];
        string? conflict =
            typed.GetValue(_source) is { } source ? $"a backup, but '{source}' was specified"
            : run.DatabaseFlag is not null ? "--database"
            : typed
                .CommandResult.Command.Options.Except(allowed)
                .FirstOrDefault(option => typed.GetResult(option) is { Implicit: false })
                ?.Name;
        return conflict is null
            ? new(
                DeletedRestore.ReadPeriod(age, _deleted.Name),
                typed.GetValue(_to),
                typed.GetValue(_dryRun),
                typed.GetValue(_yes)
            )
            : throw Failure.Usage(
                $"{_deleted.Name}{(conflict == _dryRun.Name ? " with --to" : "")} can't be combined with {conflict}"
            );
    }

    /// <summary>Parses and validates the command line, without contacting the cluster.</summary>
    /// <exception cref="FailureException">A value or a combination of flags is invalid.</exception>
    internal RestoreRequest Read(Invocation run, BackupInput input)
    {
        ParseResult typed = run.Typed;
        List<string> flags = Specified(_before, _at, Archive.EpochOption, Archive.DatabaseId, _accounts);
        flags.AddRange(typed.GetValue(_allowsOlder) ? [_allowsOlder.Name] : []);
        (string path, RestoreSource kind) = input.Content switch
        {
            BackupContent.Application => (input.Path, RestoreSource.EncryptedApplication),
            BackupContent.Databases when !typed.GetValue(_all) && run.Selection.Text is { } name => (
                FindDatabase(input, name),
                RestoreSource.BundledDatabase
            ),
            BackupContent.Databases => (input.Path, RestoreSource.EncryptedDatabases),
            _ => (input.Path, Classify(input.Path, hasArchiveFlag: flags.Count > 0, typed.GetValue(_to) is not null)),
        };
        flags.AddRange(Specified(_to, _files, _as));
        flags.AddRange(run.DatabaseFlag is null ? [] : ["--database"]);
        flags.AddRange(typed.GetValue(EncryptionFlags.Encrypt) ? [EncryptionFlags.Encrypt.Name] : []);
        var request = new RestoreRequest(input.Name, kind)
        {
            Path = path,
            IsDecrypted = input.Content is not null,
            Manifest = input.Manifest,
            Encrypts = EncryptionFlags.IsOn(run),
            IsDryRun = typed.GetValue(_dryRun),
            IsConfirmed = typed.GetValue(_yes),
            SafetyCopy = typed.GetValue(_copy),
            SkipsSafetyCopy = typed.GetValue(_noCopy),
            IsAll = typed.GetValue(_all),
            NewName = typed.GetValue(_as),
            Destination = typed.GetValue(_to),
            Selection = typed.GetValue(_files) is { Length: > 0 } root
                ? new(null, root.TrimEnd('/'))
                : new(run.SpecifiedDatabase, null),
            HasNamedDatabase = run.Database is not null,
            AllowsOlder = typed.GetValue(_allowsOlder),
            Accounts = ReadAccounts(typed.GetValue(_accounts)),
            Flags = flags,
        };
        _ = Archive.DatabaseId.Read(run);
        if (request.FindProblem() is { } problem)
        {
            throw problem;
        }

        if (request.Accounts == AccountSource.Replace && run.Credential?.Kind != LoginKind.Secret)
        {
            throw Failure.Usage(
                "--accounts replace requires the cluster secret, because it removes the current users",
                "add --secret-file FILE"
            );
        }

        // Exit codes are frozen, so an existing destination (6) takes precedence over an invalid restore point (2).
        if (request is { MayBeArchive: true, Destination: { } destination })
        {
            ArchiveRestore.ThrowIfExists(destination, request.IsAll);
        }

        return kind == RestoreSource.Archive
            ? request with
            {
                Point = RestorePointText.Read(run, _before, _at),
            }
            : request;

        List<string> Specified(params Option<string?>[] options) =>
            [.. options.Where(option => typed.GetValue(option) is not null).Select(static option => option.Name)];
    }

    private static string FindDatabase(BackupInput input, string name) =>
        Array.Find(Directory.GetFiles(input.Path), file =>
            Path.GetFileName(file) == DatabaseNames.Normalize(name) + DatabaseDirectory.Extension
        )
        ?? throw new FailureException(
            new Failure(FailureCode.Refused, $"'{input.Name}' contains no database '{name}'")
            {
                Outcome = Outcome.NotApplied,
            }
        );

    private static AccountSource ReadAccounts(string? text) =>
        text switch
        {
            null or "newest" => AccountSource.Newest,
            "restore-point" => AccountSource.RestorePoint,
            "none" => AccountSource.None,
            "replace" => AccountSource.Replace,
            _ => throw Failure.Usage($"--accounts: expected newest, restore-point, replace or none, found '{text}'"),
        };

    private static RestoreSource Classify(string source, bool hasArchiveFlag, bool hasDestination) =>
        StateRestore.IsBackup(source) ? RestoreSource.StateBackup
        : File.Exists(source) ? RestoreSource.File
        : !hasArchiveFlag && IsOrdinaryDirectory(source) ? RestoreSource.Directory
        : hasArchiveFlag || hasDestination || ArchiveInput.IsArchive(source) ? RestoreSource.Archive
        : RestoreSource.File;

    private static bool IsOrdinaryDirectory(string source)
    {
        try
        {
            // The top level of an archive has a directory for each cluster, named with 16 hexadecimal digits.
            return Directory.Exists(source)
                && !Directory
                    .EnumerateDirectories(source)
                    .Where(static path =>
                        Path.GetFileName(path) is { Length: 16 } name && name.All(char.IsAsciiHexDigitLower)
                    )
                    .SelectMany(static path => Directory.EnumerateFiles(path, "*", SearchOption.AllDirectories))
                    .Any(path => ObjectName.Parse(Path.GetRelativePath(source, path).Replace('\\', '/')) is not null);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            // Reading it as an archive reports the error.
            return false;
        }
    }
}
