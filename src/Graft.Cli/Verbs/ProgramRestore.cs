using System.CommandLine;
using System.Text;
using Graft.DatabasePages;
using Graft.Programs;

namespace Graft.Cli;

/// <summary>The part of <c>graft restore</c> that replaces the data of a <c>graft run</c> application.</summary>
/// <param name="archive">The flags that select a restore point.</param>
/// <param name="flags">The flags that control the plan and the safety copy.</param>
/// <param name="convert">Creates a database from a SQL dump or a compressed file, and returns its path.</param>
internal sealed class ProgramRestore(
    ArchiveRestore archive,
    (Option<bool> DryRun, Option<bool> Yes, Option<string?> Copy, Option<bool> NoCopy) flags,
    Func<Invocation, string, ScratchDirectory, string> convert
)
{
    /// <summary>Restores a file, a directory or an archive into the cluster.</summary>
    /// <returns>False if the cluster has no application.</returns>
    internal async Task<bool> TryRunAsync(
        Invocation run,
        Connection connection,
        string given,
        CancellationToken cancellationToken
    )
    {
        TreeSelection selection = archive.ReadSelection(run) with { IsBundle = true };
        if (await ProgramTarget.FindAsync(run, connection, selection.Flag, cancellationToken) is not { } target)
        {
            return false;
        }

        using var scratch = new ScratchDirectory();
        Source source = await ReadAsync(run, connection, given, selection, target, scratch, cancellationToken);
        string[] replaced = source.Database is { } database ? [database] : [.. source.Totals!.Roots];

        // A SQLite file that isn't replicated as a database yet can be saved only together with the other files.
        string? savedDatabase = source.Database is { } name && target.Databases.ContainsKey(name) ? name : null;
        string? safety = FindSafetyCopy(run, savedDatabase, target);
        RestoreSpace space = await RestoreSpace.CheckAsync(
            run,
            connection,
            source.Bytes,
            target.Bytes,
            cancellationToken
        );
        RestoreReport report = source.Metadata.Report;
        string plan =
            Describe(given, source, replaced, target, safety) + space.Describe() + report.Describe(isPlan: true);
        if (run.Typed.GetValue(flags.DryRun))
        {
            await run.Terminal.Out.WriteAsync(
                run.IsJson
                    ? Json("ApplicationRestorePlan", given, source, replaced, safety, space, index: null)
                    : $"{plan}nothing was changed\n"
            );
            return true;
        }

        if (!run.Typed.GetValue(flags.Yes))
        {
            await ConfirmationPrompt.ConfirmWithWordAsync(
                run,
                $"{plan}Type 'replace' to continue",
                "replace",
                new Failure(FailureCode.Refused, "replacing the application's data requires confirmation")
                {
                    Facts = [$"the restore stops the application and replaces {string.Join(", ", replaced)}"],
                    Outcome = Outcome.NotApplied,
                    Hints = ["add --dry-run to see the plan, or --yes to confirm"],
                },
                cancellationToken
            );
        }

        string undo = "";
        if (safety is not null)
        {
            await SaveAsync(run, connection, savedDatabase, safety, cancellationToken);
            string path = savedDatabase is null ? Path.Join(safety, source.Database ?? selection.Root) : safety;
            string flag =
                source.Database is not null ? $" --database {ShellWord.Of(source.Database)}"
                : selection.Root is not null ? $" --files {ShellWord.Of(selection.Root)}"
                : "";
            undo = $"to undo: {run.Terminal.Name} restore {ShellWord.Of(path)}{flag}\n";
        }

        ulong index = await source.Metadata.ApplyAsync(
            connection,
            () => UploadAsync(run, target, source, cancellationToken),
            cancellationToken
        );
        await run.Terminal.Out.WriteAsync(
            run.IsJson
                ? Json("ApplicationRestored", given, source, replaced, safety, space: null, index)
                : $"restored {string.Join(", ", replaced)} from {given} at index {Words.Number(index)}: "
                    + $"{source.Summary}\n{report.Describe(isPlan: false, run.IsQuiet)}{undo}"
        );
        return true;
    }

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

    private static string Describe(string given, Source source, string[] replaced, ProgramTarget target, string? safety)
    {
        var text = new StringBuilder($"plan: stop the application, and replace {string.Join(", ", replaced)}\n");
        text.Append($"  with   {source.Summary}\n         from {given}\n");
        if (target.IsRestoring)
        {
            text.Append(
                source.Totals is null
                    ? "  an earlier restore is unfinished, so the application stays stopped until that "
                        + "one is repeated\n"
                    : "  an earlier restore is unfinished; this one must replace the same data\n"
            );
        }

        text.Append(
            safety is null ? "  no safety copy will be made\n" : $"  the current data will be saved to {safety} first\n"
        );
        return text.ToString();
    }

    private static async Task SaveAsync(
        Invocation run,
        Connection connection,
        string? database,
        string safety,
        CancellationToken cancellationToken
    )
    {
        try
        {
            string summary = database is { } name
                ? (
                    await Backup.FetchAsync(
                        run,
                        connection,
                        safety,
                        replaces: false,
                        isStale: false,
                        cancellationToken,
                        name,
                        Warn
                    )
                )
                    .Database
                    .Summary
                : TreeFiles.Describe(
                    (
                        await TreeBackup.FetchAsync(run, connection, safety, isStale: false, Warn, cancellationToken)
                    ).Totals
                );
            run.Inform($"safety copy: {safety}  {summary}");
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

    private static async Task<ulong> UploadAsync(
        Invocation run,
        ProgramTarget target,
        Source source,
        CancellationToken cancellationToken
    )
    {
        using var http = new NodeHttp(run, target.Nodes);
        FileStream file = File.OpenRead(source.Path);
        using TransferBar bar = TransferBar.OfBytes(run, "uploading", file.Length);
        using var content = new UploadContent(file, bytes => bar.Report(bytes));
        string query = source.Database is { } name ? $"?database={Uri.EscapeDataString(name)}" : "";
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

    private static string Json(
        string kind,
        string given,
        Source source,
        string[] replaced,
        string? safety,
        RestoreSpace? space,
        ulong? index
    ) => JsonText.OfKind(kind, json =>
        {
            json.WriteString("file", given);
            json.WriteNumber("bytes", source.Bytes);
            json.WriteNumber("databases", source.Totals?.Databases ?? 1);
            json.WriteNumber("files", source.Totals?.Files ?? 0);
            json.WriteStartArray("replaced");
            Array.ForEach(replaced, json.WriteStringValue);
            json.WriteEndArray();
            json.WriteString("safetyCopy", safety);
            if (index is { } at)
            {
                json.WriteNumber("index", at);
            }

            source.Metadata.Report.Write(json);
            space?.Write(json);
        });

    private async Task<Source> ReadAsync(
        Invocation run,
        Connection connection,
        string given,
        TreeSelection selection,
        ProgramTarget target,
        ScratchDirectory scratch,
        CancellationToken cancellationToken
    )
    {
        if (archive.IsDirectoryRestore(run, given))
        {
            return selection.Database is null
                ? await ReadDirectoryAsync(run, given, selection.Root, target, scratch, cancellationToken)
                : throw Failure.Usage(
                    $"--database needs a database file or an archive, but '{given}' is a directory",
                    "to restore the directory, select no database in the flags, GRAFT_DATABASE or the context"
                );
        }

        if (archive.IsArchiveRestore(run, given))
        {
            (RestoredDatabase restored, MetadataRestore metadata) = await archive.ReadAsync(
                run,
                given,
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
            convert(run, given, scratch),
            scratch.PathOf("copy.db"),
            run.SqliteLibrary
        );
        return new Source(copy.Path, copy.Summary, database, Totals: null);
    }

    // After an interrupted restore, the cluster has no consistent state, and that restore has made a safety copy.
    private string? FindSafetyCopy(Invocation run, string? database, ProgramTarget target)
    {
        bool hasData = database is { } name
            ? target.Databases.GetValueOrDefault(name) is not null
            : target.Bytes > 0 && !target.IsRestoring;
        if (!hasData || run.Typed.GetValue(flags.NoCopy))
        {
            return null;
        }

        string path = run.Typed.GetValue(flags.Copy)
            ?? SafetyCopy.DefaultPath(target.Index, database is null ? "" : ".db");
        const string Advice = "use --safety-copy to choose another path; nothing was changed";
        TreeFiles.ThrowIfExists(path, Advice);
        Backup.ThrowIfExists(path, replaces: false, Advice);
        return path;
    }

    /// <summary>The file to upload: one database, or a bundle with the given totals.</summary>
    private sealed record Source(string Path, string Summary, string? Database, TreeTotals? Totals)
    {
        internal MetadataRestore Metadata { get; init; } = MetadataRestore.OfBackup();

        internal long Bytes => Totals?.Bytes ?? new FileInfo(Path).Length;
    }
}
