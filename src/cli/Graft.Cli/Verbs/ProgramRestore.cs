using System.Text;
using Graft.Run;
using Graft.Run.Files;

namespace Graft.Cli;

/// <summary>The steps that restore a file, a directory or an archive into a <c>graft run</c> application.</summary>
internal sealed class ProgramRestore(
    Invocation run,
    RestoreRequest request,
    ArchiveRestore archive,
    ProgramTarget target
) : IRestoreSteps
{
    private Source _source = null!;

    private string[] Replaced => _source.Database is { } database ? [database] : [.. _source.Totals!.Roots];

    // A SQLite file that isn't replicated as a database yet can be saved only together with the other files.
    private string? SavedDatabase => _source.Database is { } name && target.Databases.ContainsKey(name) ? name : null;

    public async Task<RestoreScope> ReadAsync(
        Connection connection,
        ScratchDirectory scratch,
        CancellationToken cancellation
    )
    {
        _source = await ReadSourceAsync(connection, scratch, cancellation);
        if (
            request is { Kind: RestoreSource.File, Origin.Name: var saved }
            && !GroupNames.IsDefault(saved)
            && (ProgramDatabaseNames.Find([.. target.Databases.Keys], saved, out _) ?? saved) != _source.Database
        )
        {
            // Every restore of an application asks for confirmation.
            run.Warn($"warning: the backup is of the database '{saved}', but the target is '{_source.Database}'");
        }

        // After an interrupted restore, the cluster has no consistent state, and that restore has made a safety copy.
        bool hasData = SavedDatabase is { } name
            ? target.Databases[name] is not null
            : target.Bytes > 0 && !target.IsRestoring;
        var confirmation = new Failure(FailureCode.Refused, "replacing the application's data requires confirmation")
        {
            Facts = [$"the restore stops the application and replaces {string.Join(", ", Replaced)}"],
        };
        return new(_source.Bytes, _source.Metadata.Report, confirmation)
        {
            SavedIndex = hasData ? target.Index : null,
            SavesTree = SavedDatabase is null,
            ApplicationBytes = target.Bytes,
        };
    }

    public string DescribePlan(string? safetyCopy)
    {
        var text = new StringBuilder($"plan: stop the application, and replace {string.Join(", ", Replaced)}\n");
        text.Append($"  with   {_source.Summary}\n         from {request.Source}\n");
        if (target.IsRestoring)
        {
            text.Append(
                _source.Totals is null
                    ? "  an earlier restore is unfinished, so the application stays stopped until that "
                        + "one is repeated\n"
                    : "  an earlier restore is unfinished; this one must replace the same data\n"
            );
        }

        text.Append(
            safetyCopy is null
                ? "  no safety copy will be made\n"
                : $"  the current data will be saved to {safetyCopy} first\n"
        );
        return text.ToString();
    }

    public async Task<string> SaveAsync(Connection connection, string path, CancellationToken cancellation)
    {
        try
        {
            if (SavedDatabase is { } name)
            {
                Backup backup = await Backup.FetchAsync(run, connection, path, false, false, cancellation, name, Warn);
                return backup.Database.Summary;
            }

            TreeBackup tree = await TreeBackup.FetchAsync(run, connection, path, isStale: false, Warn, cancellation);
            return TreeFiles.Describe(tree.Totals);
        }
        catch (FailureException failed)
        {
            throw new FailureException(
                failed.Failure with
                {
                    Outcome = Outcome.NotApplied,
                    Hints = failed.Failure.Hints.Add("to restore without a safety copy, add --no-safety-copy"),
                }
            );
        }

        // Corruption is a reason to restore, so it must not block the restore.
        void Warn(string corrupt) =>
            run.Warn($"the database '{corrupt}' is corrupt; the safety copy contains it, but graft restore rejects it");
    }

    public Task<ulong> LoadAsync(Connection connection, CancellationToken cancellation) =>
        _source.Metadata.ApplyAsync(connection, () => UploadAsync(cancellation), cancellation);

    public string DescribeResult(ulong index) =>
        $"restored {string.Join(", ", Replaced)} from {request.Source} at index {Words.Number(index)}: "
        + $"{_source.Summary}\n";

    public string DescribeUndo(string safetyCopy)
    {
        string? root = request.Selection.Root;
        string path =
            SavedDatabase is null && !request.Encrypts ? Path.Join(safetyCopy, _source.Database ?? root) : safetyCopy;
        string flag =
            _source.Database is not null ? $" --database {ShellWord.Of(_source.Database)}"
            : root is not null ? $" --files {ShellWord.Of(root)}"
            : "";
        return ShellWord.Of(path) + flag;
    }

    public string ToJson(string? safetyCopy, RestoreSpace? space, ulong? index) =>
        JsonText.OfKind(index is null ? "ApplicationRestorePlan" : "ApplicationRestored", json =>
        {
            json.WriteString("file", request.Source);
            json.WriteNumber("bytes", _source.Bytes);
            json.WriteNumber("databases", _source.Totals?.Databases ?? 1);
            json.WriteNumber("files", _source.Totals?.Files ?? 0);
            json.WriteStartArray("replaced");
            Array.ForEach(Replaced, json.WriteStringValue);
            json.WriteEndArray();
            json.WriteString("safetyCopy", safetyCopy);
            if (index is { } at)
            {
                json.WriteNumber("index", at);
            }

            _source.Metadata.Report.Write(json);
            space?.Write(json);
        });

    private static string ChooseDatabase(ProgramTarget target, string? name) =>
        ProgramDatabaseNames.Find([.. target.Databases.Keys], name, out string error)
        // The node decides whether the path is that of a SQLite file that the application hasn't opened yet.
        ?? (
            name is not null && target.Directories.Any(root => name.StartsWith($"{root}/", StringComparison.Ordinal))
                ? name
                : throw new FailureException(
                    new Failure(FailureCode.Refused, error)
                    {
                        Outcome = Outcome.NotApplied,
                        Hints = ["add --database NAME"],
                    }
                )
        );

    private static async Task<Source> ReadDirectoryAsync(
        Invocation run,
        string given,
        string? root,
        ProgramTarget target,
        ScratchDirectory scratch,
        CancellationToken cancellationToken
    )
    {
        TreeFiles.ThrowIfUnsupported();
        try
        {
            string[] names =
            [
                .. Directory.EnumerateFileSystemEntries(given).Select(static each => Path.GetFileName(each)),
            ];
            if (names.Length == 0)
            {
                // An unmounted disk looks like this, and restoring it would delete everything.
                throw Failure.Usage($"the directory '{given}' is empty");
            }

            ThrowIfUnknown(root is null ? names : [root], target);
            using var directory = new BackupDirectory(given);
            IEnumerable<TreeItem> items = TreeFiles.WithDatabases(
                directory.Read(TreePath.Of(root ?? "")),
                target.Databases.Keys,
                path => Path.Join(given, root is null ? path : path[(root.Length + 1)..]),
                scratch,
                run.SqliteLibrary
            );
            string bundle = scratch.PathOf("bundle");
            TreeTotals totals = await TreeFiles.WriteBundleAsync(items, bundle, cancellationToken);
            directory.Skipped.ForEach(path => run.Warn($"skipped {path}, which is not a file, directory or link"));
            return new Source(bundle, TreeFiles.Describe(totals), Database: null, totals);
        }
        catch (Exception failed) when (ScratchSpaceFailure.IsFull(failed))
        {
            throw new FailureException(ScratchSpaceFailure.Full);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            throw new FailureException(
                new Failure(FailureCode.Error, $"can't read '{given}'")
                {
                    Facts = [failed.Message.TrimEnd('.')],
                    Outcome = Outcome.NotApplied,
                }
            );
        }
    }

    private static void ThrowIfUnknown(IEnumerable<string> roots, ProgramTarget target)
    {
        string[] databases =
        [
            .. target.Databases.Keys.Where(static name => !name.Contains('/', StringComparison.Ordinal)),
        ];
        string[] known = [.. target.Directories, .. databases];
        string? unknown = roots
            .Except(known, StringComparer.Ordinal)
            .FirstOrDefault(name =>
                !DatabaseCompanions.IsCompanion(TreePath.Of(name), path =>
                    target.Databases.ContainsKey(path.ToString())
                )
            );
        if (unknown is not null)
        {
            throw new FailureException(
                new Failure(
                    FailureCode.Refused,
                    $"the cluster has no replicated directory or database named '{unknown}'"
                )
                {
                    Facts = [$"the cluster has: {string.Join(", ", known)}"],
                    Outcome = Outcome.NotApplied,
                    Hints = ["add --files NAME to restore one directory, or --database NAME to restore one database"],
                }
            );
        }
    }

    private async Task<ulong> UploadAsync(CancellationToken cancellationToken)
    {
        using var http = new NodeHttp(run, target.Nodes);
        FileStream file = File.OpenRead(_source.Path);
        using TransferBar bar = TransferBar.OfBytes(run, "uploading", file.Length);
        using var content = new UploadContent(file, bytes => bar.Report(bytes));
        string query = _source.Database is { } name ? $"?database={Uri.EscapeDataString(name)}" : "";
        using HttpResponseMessage response = await http.SendAsync(
            HttpMethod.Post,
            $"api/v1/program/restore{query}",
            content,
            cancellationToken
        );
        return NodeHttp.IndexOf(response)
            ?? throw new FailureException(
                new Failure(FailureCode.UnknownOutcome, "the response has no log index; check whether a proxy sent it")
                {
                    Outcome = Outcome.Unknown,
                }
            );
    }

    private async Task<Source> ReadBundleAsync(ScratchDirectory scratch, CancellationToken cancellation)
    {
        try
        {
            await using FileStream bundle = File.OpenRead(request.Path);
            TreeBundle.Verify(bundle);
            if (request.Selection.Database is { } selected)
            {
                string file = scratch.PathOf("selected.db");
                string name = BundleSelection.WriteDatabase(bundle, selected, file, cancellation);
                LocalDatabase copy = LocalDatabase.CopyExternal(file, scratch.PathOf("copy.db"), run.SqliteLibrary);
                name = ChooseDatabase(target, target.Databases.ContainsKey(name) ? name : selected);
                return new Source(copy.Path, copy.Summary, name, Totals: null);
            }

            (string path, TreeTotals totals) = await BundleSelection.WriteTreeAsync(
                run,
                bundle,
                request.Selection.Root,
                scratch,
                cancellation
            );
            ThrowIfUnknown(totals.Roots, target);
            return new Source(path, TreeFiles.Describe(totals), Database: null, totals);
        }
        catch (Exception failed) when (failed is IOException or InvalidDataException)
        {
            throw new FailureException(
                ScratchSpaceFailure.IsFull(failed)
                    ? ScratchSpaceFailure.Full
                    : new Failure(FailureCode.Error, $"can't read '{request.Source}'")
                    {
                        Facts = [failed.Message.TrimEnd('.')],
                        Outcome = Outcome.NotApplied,
                    }
            );
        }
    }

    private async Task<Source> ReadSourceAsync(
        Connection connection,
        ScratchDirectory scratch,
        CancellationToken cancellationToken
    )
    {
        string given = request.Path;
        TreeSelection selection = request.Selection with { IsBundle = true };
        if (request.Kind == RestoreSource.EncryptedApplication)
        {
            Source source = await ReadBundleAsync(scratch, cancellationToken);
            if (request.Origin is not { Accounts: not null } saved)
            {
                return source;
            }

            return source with
            {
                Metadata = selection.Flag is { } flag
                    ? MetadataRestore.Nothing($"{flag} selects only data")
                    : MetadataRestore.OfBackup(
                        SavedSettings.None,
                        saved,
                        await RestoreTarget.QueryAsync(
                            run,
                            connection,
                            hasTables: null,
                            isDamaged: false,
                            cancellationToken
                        ),
                        request.Accounts
                    ),
            };
        }

        if (request.Kind == RestoreSource.Directory)
        {
            return selection.Database is null
                ? await ReadDirectoryAsync(run, given, selection.Root, target, scratch, cancellationToken)
                : throw Failure.Usage(
                    $"--database needs a database file or an archive, but '{given}' is a directory",
                    "to restore the directory, select no database in the flags, GRAFT_DATABASE or the context"
                );
        }

        if (request.Kind == RestoreSource.Archive)
        {
            (RestoredDatabase restored, MetadataRestore metadata) = await archive.ReadAsync(
                run,
                scratch.PathOf("archived"),
                selection,
                await RestoreTarget.QueryAsync(run, connection, hasTables: null, isDamaged: false, cancellationToken),
                cancellationToken
            );
            LocalDatabase file = restored.Database;
            if (restored.Export?.Totals is { } totals)
            {
                ThrowIfUnknown(totals.Roots, target);
                return new Source(file.Path, file.Summary, Database: null, totals) { Metadata = metadata };
            }

            // In version 0.2.0, graft run archived only the node's own database, which is normally empty.
            if (restored.Export is null && (selection.Database is null || file.Tables.Count == 0))
            {
                throw new FailureException(
                    new Failure(FailureCode.Refused, $"'{given}' contains no data of a graft run application")
                    {
                        Outcome = Outcome.NotApplied,
                        Hints = ["to restore the tables of a graft start archive, add --database NAME"],
                    }
                );
            }

            // The database may have moved into a replicated directory, or out of one, since that point.
            string? name =
                restored.Export?.Name is { } path && target.Databases.ContainsKey(path)
                    ? path
                    : selection.Database ?? restored.Export?.Name;
            return new Source(file.Path, file.Summary, ChooseDatabase(target, name), Totals: null)
            {
                Metadata = metadata,
            };
        }

        if (selection.Root is not null)
        {
            throw Failure.Usage($"--files needs a directory or an archive, but '{given}' is not one");
        }

        string database = ChooseDatabase(target, selection.Database);
        LocalDatabase copy = LocalDatabase.CopyExternal(
            RestoreFile.ConvertForApplication(run, given, scratch),
            scratch.PathOf("copy.db"),
            run.SqliteLibrary
        );
        return new Source(copy.Path, copy.Summary, database, Totals: null);
    }

    /// <summary>The file to upload: one database, or a bundle with the given totals.</summary>
    private sealed record Source(string Path, string Summary, string? Database, TreeTotals? Totals)
    {
        internal MetadataRestore Metadata { get; init; } = MetadataRestore.OfBackup();

        internal long Bytes => Totals?.Bytes ?? new FileInfo(Path).Length;
    }
}
