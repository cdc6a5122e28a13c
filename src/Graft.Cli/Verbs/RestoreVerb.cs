using System.CommandLine;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary><c>graft restore</c>: replaces all of a cluster's data, through the replicated log.</summary>
internal static class RestoreVerb
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var path = new Argument<string>("file")
        {
            Description = "A SQLite database, a SQL dump, or the directory or URL of an archive",
        };
        var archive = new ArchiveRestore();
        var dryRun = new Option<bool>("--dry-run") { Description = "Print the plan without making changes" };
        var yes = new Option<bool>("--yes", "-y") { Description = "Skip the confirmation prompt" };
        var copy = new Option<string?>("--safety-copy")
        {
            Description = "Where to save a copy of the data that the restore replaces (default before-INDEX.db)",
            HelpName = "path",
        };
        var noCopy = new Option<bool>("--no-safety-copy")
        {
            Description = "Don't save a copy of the data that the restore replaces",
        };
        var verb = new GraftVerb("restore", "Replace all data with a backup", VerbGroup.Safety)
        {
            Arguments = { path },
            Options = { dryRun, yes, copy, noCopy, ExtensionFlag.Option },
            Examples =
            [
                "graft restore orders.db --dry-run",
                "graft restore orders.db",
                "graft restore s3://acme/graft --before 48214 --to orders.db",
                "graft restore s3://acme/graft --database shop",
                "graft restore s3://acme/graft --all",
            ],
            Remarks =
            [
                "A database is replaced atomically: either on all nodes or on none. Restoring an",
                "archive into a new cluster also restores the users, tokens, settings and",
                "webhooks. The restored webhooks are paused until you resume them. Users and",
                "tokens are restored only if the nodes run with --secret-file. If the cluster",
                "already has users, its users and tokens are left unchanged. Before you restore,",
                "stop all applications that write to the cluster, because any write made before",
                "the restore completes is lost.",
                "When you restore from an archive, graft restore uses the latest restore point by",
                "default. To choose an earlier point, use --before or --at. If the requested",
                "point can't be restored exactly, the command fails unless you add --allow-older.",
                "A time after the end of the archive normally selects the latest restore point.",
                "Restoring a named database from an archive creates it if it doesn't exist, even",
                "after a drop. --all rebuilds a lost cluster. If it is interrupted, repeat it.",
                "To restore a backup of a custom state machine, pass an empty data directory to",
                "--to. Then start the first node of a new cluster with that data directory.",
                "Under graft run, the application is stopped during the restore. To replace the",
                "application's files, pass a directory to graft restore. Restoring several files",
                "is not atomic, so repeat the restore if it is interrupted.",
                "For details, run graft help run-backups.",
            ],
        };
        archive.AddTo(verb);
        var program = new ProgramRestore(archive, (dryRun, yes, copy, noCopy), ConvertForApplication);
        var named = new NamedRestore(archive, dryRun, yes, ReplaceAsync);
        named.AddTo(verb);
        return verbs.With(verb, async (run, cancellation) =>
        {
            string given = run.Typed.GetValue(path)!;
            if (await named.TryRunAsync(run, given, cancellation))
            {
                return 0;
            }

            if (StateRestore.IsBackup(given))
            {
                return await StateRestore.RunAsync(
                    run,
                    given,
                    archive.DirectoryFor(run, given),
                    run.Typed.GetValue(dryRun),
                    run.Typed.GetValue(yes),
                    cancellation
                );
            }

            bool isArchive = archive.IsArchiveRestore(run, given);
            if (isArchive && archive.IsToFile(run))
            {
                if (run.Typed.GetValue(dryRun))
                {
                    throw Failure.Usage(
                        "--dry-run and --to can't be used together: --to only writes a file and never "
                            + "changes the cluster"
                    );
                }

                return await archive.WriteAsync(run, given, cancellation);
            }

            TreeSelection selection = archive.ReadSelection(run);
            (run, _) = await ApplicationDatabase.SplitAsync(run, cancellation);
            if (!run.IsDatabaseSelected || selection.Root is not null)
            {
                await using var connection = new Connection(run);
                if (await program.TryRunAsync(run, connection, given, cancellation))
                {
                    return 0;
                }
            }

            await run.Terminal.Out.WriteAsync(await ReplaceAsync(run, given, item: null, cancellation));
            return 0;
        });

        async Task<string> ReplaceAsync(Invocation run, string given, RestoreItem? item, CancellationToken cancellation)
        {
            bool isArchive = item is null ? archive.IsArchiveRestore(run, given) : item.Archived is not null;
            given = isArchive ? given : item?.Path ?? given;
            string? database = item?.Name ?? run.Selection.Text;
            await using var connection = new Connection(run);
            using var scratch = new ScratchDirectory();
            bool usesLocalTime = false;
            LocalDatabase? source = null;
            if (!isArchive && item is null)
            {
                await using WaitNotice notice = WaitNotice.Begin(run, $"checking {given}");
                source = Read(given, scratch, run, SqlTimeZone.Utc, out usesLocalTime, run.Warn);
            }

            (IReadOnlyList<string> tables, long bytes, bool enforcesKeys, ulong index) = ([], 0, false, 0);
            bool isUnreadable = false;
            try
            {
                (tables, bytes, enforcesKeys, index) = await InspectAsync(run, connection, cancellation);
            }
            catch (FailureException unread) when (IsDamage(unread.Failure))
            {
                // There can be neither a plan nor a safety copy, but a restore is the remedy.
                if (!run.Typed.GetValue(noCopy) || !run.Typed.GetValue(yes) || run.Typed.GetValue(dryRun))
                {
                    throw new FailureException(
                        unread.Failure with
                        {
                            Hints = ["to replace the damaged database anyway, use --no-safety-copy --yes"],
                        }
                    );
                }

                isUnreadable = true;
            }

            var metadata = MetadataRestore.OfBackup();
            bool isOther = false;
            ExtensionSet? planned = null;
            if (source is null)
            {
                bool hasTables = isUnreadable || tables.Count > 0;
                RestoreTarget target = await RestoreTarget.QueryAsync(
                    run,
                    connection,
                    hasTables,
                    isUnreadable,
                    cancellation
                );
                target = target with
                {
                    ForeignKeys = isUnreadable ? null : enforcesKeys,
                    IsCreated = item is { IsCreated: true },
                };
                string file = item?.Path ?? scratch.PathOf("archived.db");
                metadata = item is null
                    ? (await archive.ReadAsync(run, given, file, selection: null, target, cancellation)).Metadata
                    : await item.PlanAsync(target, cancellation);
                planned = metadata.Extensions is { } list ? ExtensionFlag.Load(run).With(list) : null;
                source = Read(file, scratch, run, SqlTimeZone.Utc, out _, extensions: planned);
                if (isArchive)
                {
                    File.Delete(file);
                }

                // The name may have a new owner by now.
                isOther =
                    item is { Archived: { } archived }
                    && (!item.IsCreated || item.FollowsOther)
                    && (!item.IsDefault || archived.State is not null)
                    && target.OriginOf(archived.Source) != target.Cluster;
            }
            else
            {
                await GroupLabels.ReportOmittedAsync(run, run.Seeds.Addresses[0], cancellation);
            }

            if (
                usesLocalTime
                && await ClusterTimeZone.GetAsync(run, connection, cancellation) is { Length: > 0 } name
                && name != SqlTimeZone.Utc.Name
            )
            {
                SqlTimeZone zone = ClusterTimeZone.Find(name, "the cluster's time zone");
                source = Read(given, scratch, run, zone, out _);
            }

            source = planned is null
                ? await source.WarnAsync(run, connection, asksCluster: !isUnreadable, cancellation)
                : source.Warn(run, planned, run.Typed.GetValue(dryRun));
            string? safety =
                tables.Count == 0 || run.Typed.GetValue(noCopy)
                    ? null
                    : run.Typed.GetValue(copy) ?? SafetyCopy.DefaultPath(index, ".db");
            if (safety is not null)
            {
                Backup.ThrowIfExists(
                    safety,
                    replaces: false,
                    "use --safety-copy to choose another path; nothing was changed"
                );
            }

            if (enforcesKeys && source.BrokenKeys.Count > 0)
            {
                string broken = string.Join("\n  ", source.BrokenKeys);
                run.Warn($"{given} has foreign key violations, which will be restored unchanged:\n  {broken}");
            }

            RestoreSpace space = await RestoreSpace.CheckAsync(run, connection, source.Bytes, null, cancellation);
            RestoreReport report = metadata.Report;
            string plan =
                RestoreText.Describe(
                    $"{(database is null ? "" : $"database {database} of ")}cluster {connection.Client.Cluster}",
                    given,
                    source,
                    tables,
                    bytes,
                    safety
                )
                + (isOther ? $"  warning: {RestoreText.OtherDatabase}\n" : "")
                + space.Describe()
                + report.Describe(isPlan: true);
            if (run.Typed.GetValue(dryRun))
            {
                return run.IsJson
                    ? RestoreText.Json("RestorePlan", database, given, source, tables, safety, report, space, null)
                    : $"{plan}nothing was changed\n";
            }

            await RestoreText.ConfirmAsync(run, plan, tables, isOther, run.Typed.GetValue(yes), cancellation);
            if (safety is not null)
            {
                Backup backup = await Backup.FetchAsync(
                    run,
                    connection,
                    safety,
                    replaces: false,
                    isStale: false,
                    cancellation,
                    allowsRestoring: true
                );
                run.Inform($"safety copy: {backup.Database.Path}  {backup.Database.Summary}");
            }

            (ulong at, string? warning) = await metadata.ApplyAsync(
                connection,
                () => DatabaseUpload.LoadAsync(run, connection, source.Path, "the database", cancellation),
                cancellation
            );
            if (GroupNames.IsAssigned(connection.Client.Group))
            {
                Invocation restored = run.ForGroup(connection.Client.Group);
                await DatabaseCalls.EndRestoreAsync(restored, item is { IsCreated: true }, cancellation);
            }

            foreach (string line in warning?.Split('\n').Except(source.Warnings, StringComparer.Ordinal) ?? [])
            {
                run.Warn($"warning: {line}");
            }

            string selector = run.ForDatabase(database).Selection.Suffix;
            return run.IsJson
                ? RestoreText.Json(
                    "Restored",
                    database,
                    given,
                    source,
                    isUnreadable ? null : tables,
                    safety,
                    report,
                    null,
                    at,
                    warning
                )
                : $"restored {(database is null ? "" : $"{database} from ")}{given} "
                    + $"at index {Words.Number(at)}: {source.Summary}\n"
                    + report.Describe(isPlan: false, run.IsQuiet)
                    + $"{(safety is null ? "" : $"to undo: {run.Terminal.Name} restore {safety}{selector}\n")}";
        }
    }

    // An application's database file is restored as it is. Only other formats need a conversion.
    private static string ConvertForApplication(Invocation run, string path, ScratchDirectory scratch)
    {
        try
        {
            if (File.Exists(path) && IsDatabase(path))
            {
                return path;
            }

            if (File.Exists(path) && IsCompressedDatabase(path))
            {
                return Unpack(path, scratch);
            }
        }
        catch (Exception exception)
            when (exception is IOException or InvalidDataException or UnauthorizedAccessException)
        {
            // The next attempt reports the error.
        }

        return Read(path, scratch, run, SqlTimeZone.Utc, out _, run.Warn).Path;
    }

    private static string Unpack(string path, ScratchDirectory scratch)
    {
        string content = scratch.PathOf("unpacked.db");
        using Stream unpacked = FileTypeSniffer.Open(File.OpenRead(path));
        using FileStream written = File.Create(content);
        unpacked.CopyTo(written);
        return content;
    }

    /// <summary>Makes and checks a private copy of the database to upload, which no other process can modify.</summary>
    internal static LocalDatabase Read(
        string path,
        ScratchDirectory scratch,
        Invocation run,
        SqlTimeZone timeZone,
        out bool usesLocalTime,
        Action<string>? inform = null,
        ExtensionSet? extensions = null
    )
    {
        string? library = run.SqliteLibrary;
        extensions ??= ExtensionFlag.Load(run);
        usesLocalTime = false;
        if (!File.Exists(path))
        {
            throw Failure.Usage($"the file '{path}' does not exist");
        }

        string copy = scratch.PathOf("restore.db");
        File.Delete(copy);
        string content = path;
        try
        {
            if (IsCompressedDatabase(path))
            {
                content = scratch.PathOf("unpacked.db");
                Unpack(path, scratch);
            }

            if (!IsDatabase(content))
            {
                using TextSource source = TextSource.Open(path);
                using StreamReader text = source.OpenSql();
                var counters = new DumpCounters();
                try
                {
                    usesLocalTime = DatabaseFile.Make(copy, text, library, timeZone, counters, extensions);
                }
                catch (DatabaseFileException failed) when (!ScratchSpaceFailure.IsFull(failed))
                {
                    ScriptNeeds.ThrowIfUnmet(run, source, extensions, failed.Message);
                    throw;
                }

                if (counters.Note is { } note)
                {
                    inform?.Invoke(note);
                }

                if (new FileInfo(copy).Length == 0)
                {
                    // A failed export leaves an empty file or only comments. Restoring such a file would erase all
                    // data.
                    throw new DatabaseFileException("the file creates no tables");
                }

                return LocalDatabase.Check(copy, library, isToBeLoaded: true, extensions);
            }

            // An application may be writing to the file right now. The copy is a consistent snapshot, which the raw
            // file may not be.
            using DatabaseFile file = DatabaseFile.Open(content, library);
            List<string> rebuilt = [];
            file.Use(extensions);
            file.CopyTo(copy, rebuilt);
            return LocalDatabase.Check(copy, library, isToBeLoaded: true, extensions) with { Warnings = rebuilt };
        }
        catch (Exception failed) when (ScratchSpaceFailure.IsFull(failed))
        {
            throw new FailureException(ScratchSpaceFailure.Full);
        }
        catch (Exception exception)
            when (exception
                    is DatabaseFileException
                        or IOException
                        or InvalidDataException
                        or UnauthorizedAccessException
            )
        {
            // Only reread the file if the first attempt was able to open it.
            bool isDatabase = content != path || (exception is DatabaseFileException && IsDatabase(path));
            throw new FailureException(
                new Failure(
                    FailureCode.Refused,
                    isDatabase
                        ? $"'{path}' can't be read as a database"
                        : $"'{path}' is neither a SQLite database nor a valid SQL dump"
                )
                {
                    Facts =
                        isDatabase && exception.Message.Contains("malformed database schema", StringComparison.Ordinal)
                            ?
                            [
                                exception.Message,
                                "the file may have been created by a newer version of SQLite; "
                                    + "for the version that graft uses, see graft help limits",
                            ]
                            : [exception.Message],
                    Outcome = Outcome.NotApplied,
                    Hints =
                        !isDatabase
                        && Path.GetExtension(path).ToUpperInvariant()
                            is ".CSV"
                                or ".TSV"
                                or ".JSON"
                                or ".JSONL"
                                or ".NDJSON"
                            ? [$"graft import {ShellWord.Of(path)}"]
                            : [],
                }
            );
        }
    }

    // Compressed SQL text is decompressed by TextSource instead.
    private static bool IsCompressedDatabase(string path)
    {
        Span<byte> header = stackalloc byte[16];
        using FileStream file = File.OpenRead(path);
        if (!FileTypeSniffer.IsGzip(header[..file.ReadAtLeast(header, header.Length, throwOnEndOfStream: false)]))
        {
            return false;
        }

        file.Position = 0;
        using Stream unpacked = FileTypeSniffer.Open(file);
        return FileTypeSniffer.IsDatabase(
            header[..unpacked.ReadAtLeast(header, header.Length, throwOnEndOfStream: false)]
        );
    }

    private static bool IsDatabase(string path)
    {
        Span<byte> header = stackalloc byte[16];
        using FileStream file = File.OpenRead(path);
        return file.ReadAtLeast(header, header.Length, throwOnEndOfStream: false) == header.Length
            && header.SequenceEqual("SQLite format 3\0"u8);
    }

    // A failed query carries only SQLite's message, and no result code.
    private static bool IsDamage(Failure failure) =>
        failure
            .Facts.Append(failure.Message)
            .Any(static text =>
                text.Contains("malformed database schema", StringComparison.OrdinalIgnoreCase)
                || text.Contains("database disk image is malformed", StringComparison.OrdinalIgnoreCase)
            );

    internal static async Task<(IReadOnlyList<string> Tables, long Bytes, bool EnforcesKeys, ulong Index)> InspectAsync(
        Invocation run,
        Connection connection,
        CancellationToken cancellation
    )
    {
        var query = new SqlQuery([
            new SqlStatement(
                "SELECT m.name FROM sqlite_master AS m WHERE m.type='table' AND m.name NOT LIKE 'sqlite\\_%' ESCAPE "
                    + "'\\' AND m.name NOT LIKE '\\_graft\\_%' ESCAPE '\\' "
                    + "AND NOT EXISTS (SELECT 1 FROM sqlite_master AS v WHERE v.sql LIKE 'CREATE VIRTUAL%' AND "
                    + "substr(m.name, 1, length(v.name) + 1) = v.name || '_') ORDER BY m.name"
            ),
            new SqlStatement("SELECT page_count * 4096 FROM temp.pragma_page_count"),
            new SqlStatement("PRAGMA foreign_keys"),
        ])
        {
            TimeMax = run.Timeout,
        };
        (SqlAnswer response, ulong index) = await connection.CallAsync(
            CallKind.Read,
            async (client, cancel) =>
            {
                QueryResult read = await client.QueryAsync(SqlWire.Encode(query), default, default, cancel);
                return (SqlWire.DecodeAnswer(read.Answer), read.Applied.Value);
            },
            cancellation
        );
        if (response.FirstFailure is { } failure)
        {
            throw new FailureException(FailureMap.OfSql(failure, "", Outcome.NotApplied));
        }

        SqlRows[] rows = [.. response.Results.OfType<SqlRows>()];
        return (
            [.. Enumerable.Range(0, rows[0].Count).Select(row => rows[0][row][0].Text)],
            rows[1][0][0].Integer,
            rows[2][0][0].Integer != 0,
            index
        );
    }
}
