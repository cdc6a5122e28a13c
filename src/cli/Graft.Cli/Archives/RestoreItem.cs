using Graft.Archive;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>A database in a local file, ready to be restored into a cluster under a name.</summary>
/// <param name="Name">The name of the target.</param>
/// <param name="Path">The file.</param>
/// <param name="Content">Identifies the data, and is the same when the command is repeated.</param>
internal sealed record RestoreItem(string Name, string Path, string Content)
{
    /// <summary>The origin in an archive; null for a backup file.</summary>
    internal RestoredDatabase? Archived { get; private init; }

    /// <summary>Plans the restore of the archived metadata; null for a backup file.</summary>
    private Func<RestoreTarget, CancellationToken, Task<MetadataRestore>>? PlanArchived { get; init; }

    /// <summary>Whether this restore, or an interrupted one, has created the target.</summary>
    internal bool IsCreated { get; init; }

    /// <summary>Whether the interrupted restore had other data, and may have left another owner's accounts.</summary>
    internal bool FollowsOther { get; init; }

    /// <summary>The size limit; zero for none.</summary>
    internal long MaxBytes { get; private init; }

    /// <summary>The settings in a backup directory.</summary>
    internal SavedSettings Settings { get; init; } = SavedSettings.None;

    /// <summary>The origin and the accounts that an encrypted backup has recorded.</summary>
    internal SavedDatabase? Saved { get; private init; }

    /// <summary>The size of the copy to upload; null until the preflight has made one.</summary>
    /// <remarks>The file's own size omits a WAL, and is unrelated if the file is a dump or compressed.</remarks>
    internal long? UploadBytes { get; init; }

    private AccountSource Accounts { get; init; }

    internal bool IsDefault => DatabaseNames.IsDefault(Name);

    internal long Bytes => UploadBytes ?? new FileInfo(Path).Length;

    /// <summary>The request ID for the creation. The cluster stores it, and so recognizes a repeated restore.</summary>
    internal string Request => $"restore {Name} {Content}";

    internal static RestoreItem Of(
        RestoredDatabase restored,
        Func<RestoreTarget, CancellationToken, Task<MetadataRestore>> plan
    )
    {
        GroupSource source = restored.Source;
        return new(
            restored.State?.Name ?? DatabaseNames.Default,
            restored.Database.Path,
            $"{source.Cluster} {source.Group} {restored.Last.Value} {restored.Time.UtcTicks}"
        )
        {
            Archived = restored,
            MaxBytes = restored.State?.MaxBytes ?? 0,
            PlanArchived = plan,
        };
    }

    /// <summary>Reads the databases that a request selects in a backup. The default database comes last.</summary>
    /// <exception cref="FailureException">The backup is incomplete or unreadable.</exception>
    internal static List<RestoreItem> ReadBackup(Invocation run, RestoreRequest request)
    {
        if (request.Kind == RestoreSource.File)
        {
            return [new(request.NewName!, request.Path, HashOfFile(request.Path)) { Saved = request.Origin }];
        }

        (string directory, string? only) =
            request.Kind == RestoreSource.BundledDatabase
                ? (
                    System.IO.Path.GetDirectoryName(request.Path)!,
                    System.IO.Path.GetFileNameWithoutExtension(request.Path)
                )
                : (request.Path, null);
        return ReadDirectory(directory, run.SqliteLibrary, run.Warn, only)
            .ConvertAll(item =>
                item with
                {
                    Saved = request.Manifest.FirstOrDefault(each => each.Name == item.Name),
                    Accounts = request.Accounts,
                }
            );
    }

    /// <summary>Reads and verifies the output of <c>graft backup --all</c>. The default database comes last.</summary>
    /// <exception cref="FailureException">The directory is incomplete, or a database is unusable.</exception>
    internal static List<RestoreItem> ReadDirectory(
        string directory,
        string? library,
        Action<string>? warn = null,
        string? only = null
    )
    {
        List<RestoreItem> items = [];
        try
        {
            Dictionary<string, long> limits = DatabaseDirectory.ReadLimits(directory, only);
            Dictionary<string, string> hashes = DatabaseDirectory.ReadHashes(directory);
            Dictionary<string, SavedSettings> settings = DatabaseDirectory.ReadSettings(directory, warn);
            foreach (
                string path in Directory
                    .GetFiles(directory, $"{only ?? "*"}{DatabaseDirectory.Extension}")
                    .Order(StringComparer.Ordinal)
            )
            {
                string name = System.IO.Path.GetFileNameWithoutExtension(path);
                string? hash = hashes.GetValueOrDefault(System.IO.Path.GetFileName(path));
                SavedSettings saved = settings.GetValueOrDefault(name, SavedSettings.None);
                RestoreItem item = ReadFile(name, path, hash, library, saved.Values.Extensions);
                if (items.Find(each => each.Name == item.Name) is { } other)
                {
                    throw Failure.Usage(
                        $"'{other.Path}' and '{path}' are both the database {item.Name}",
                        "rename or remove one of the files"
                    );
                }

                items.Add(item with { MaxBytes = limits.GetValueOrDefault(name), Settings = saved });
                settings.Remove(name);
            }

            foreach (string unused in settings.Keys.Where(_ => only is null))
            {
                warn?.Invoke(
                    $"warning: ignoring the lines for {unused} in {DatabaseDirectory.SettingsFile}, "
                        + $"because the backup has no file {unused}{DatabaseDirectory.Extension}"
                );
            }
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"can't read the backup '{directory}'")
                {
                    Facts = [failed.Message.TrimEnd('.')],
                    Outcome = Outcome.NotApplied,
                }
            );
        }

        return items.Count > 0
            ? [.. items.OrderBy(static each => each.IsDefault)]
            : throw Failure.Usage($"'{directory}' contains neither an archive nor the files of graft backup --all");
    }

    /// <summary>Attributes a failed check to a database. No database has been changed yet.</summary>
    internal static FailureException Refuse(string name, Failure failure) =>
        new(failure with { Message = $"database {name}: {failure.Message}", Outcome = Outcome.NotApplied });

    /// <summary>Plans the restore of the accounts, settings and webhooks.</summary>
    internal async Task<MetadataRestore> PlanAsync(RestoreTarget target, CancellationToken cancellation) =>
        PlanArchived is null
            ? MetadataRestore.OfBackup(Settings, Saved, target, Accounts)
            : await PlanArchived(target, cancellation);

    /// <summary>Returns the database that has the target's name, unless it is being dropped.</summary>
    internal DatabaseInfo? FindIn(IReadOnlyList<DatabaseInfo> present) =>
        present.FirstOrDefault(each => each.Name == Name && each.Phase != DatabasePhase.Dropping);

    private static string HashOfFile(string path)
    {
        try
        {
            return DatabaseDirectory.HashOf(path);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            throw Failure.Usage(
                File.Exists(path)
                    ? $"can't read '{path}': {failed.Message.TrimEnd('.')}"
                    : $"the file '{path}' does not exist"
            );
        }
    }

    private static RestoreItem ReadFile(
        string name,
        string path,
        string? recordedHash,
        string? library,
        ExtensionList? extensions
    )
    {
        if (DatabaseNames.FindProblem(name) is { } problem)
        {
            throw Failure.Usage($"{path}: {problem}", "rename the file");
        }

        try
        {
            LocalDatabase.Check(path, library, lacksCollation: (extensions ?? ExtensionList.None).ReplacesCollation);
        }
        catch (FailureException failed)
        {
            throw Refuse(name, failed.Failure with { Hints = ["replace the file with a readable, intact copy"] });
        }

        // SQLite's check doesn't detect a changed value, or an emptied file.
        string hash = DatabaseDirectory.HashOf(path);
        return recordedHash is null || hash.Equals(recordedHash, StringComparison.OrdinalIgnoreCase)
            ? new(DatabaseNames.Normalize(name), path, hash)
            : throw Refuse(
                name,
                new Failure(FailureCode.Refused, $"'{path}' has changed since the backup")
                {
                    Hints = [$"to accept the file as it is, delete its line from {DatabaseDirectory.HashFile}"],
                }
            );
    }
}
