using System.CommandLine;
using System.Globalization;

namespace Graft.Cli;

/// <summary><c>graft backup</c>: downloads a consistent copy of the database.</summary>
internal static class BackupVerb
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var path = new Argument<string>("file") { Description = "The backup file to create" };
        var force = new Option<bool>("--force") { Description = "Replace an existing file" };
        var stale = new Option<bool>("--stale-ok")
        {
            Description = "Back up one node's possibly stale data, even without a quorum",
        };
        var id = new DatabaseIdOption("Back up the database with this ID, even if it has no name");
        var all = new Option<bool>("--all")
        {
            Description = "Back up all databases, and the files of a graft run application, to a new path",
        };
        var partial = new Option<bool>("--partial")
        {
            Description =
                "Omit the Raft groups of a custom state machine that can't be backed up, or accept a "
                + "database whose restore is unfinished",
        };
        var verb = new GraftVerb("backup", "Back up the database to a file", VerbGroup.Safety)
        {
            Arguments = { path },
            Options =
            {
                force,
                stale,
                id,
                all,
                partial,
                EncryptionFlags.Encrypt,
                EncryptionFlags.NoEncrypt,
                EncryptionFlags.Key,
            },
            Examples =
            [
                "graft backup orders.db",
                "graft backup --all /backups/$(date +%F).enc --archive-key backup.key",
            ],
            Remarks =
            [
                "The backup is an ordinary SQLite database with a consistent copy of your schema",
                "and data. If the cluster has other databases or files, add --all or --database.",
                "Otherwise, the command saves the default database and exits with code 11.",
                "The cluster keeps accepting writes during the backup. The backup file appears",
                "under its final name only after it has been fully downloaded and checked. If",
                "the cluster replicates a custom state machine instead of SQLite, the backup",
                "contains a snapshot of each Raft group.",
                "--timeout limits each wait for a node or a quorum, but not the time that a",
                "responsive node takes to copy its data. With --partial, an explicit --timeout",
                "also limits each group's snapshot.",
                "If a key is configured, the backup is encrypted, and the temporary directory",
                "must have space for the data. --all then creates one file instead of a",
                "directory, and includes the users and tokens if you are an administrator or have",
                "the secret.",
            ],
        };
        return verbs.With(verb, async (run, cancellation) =>
        {
            if (run.Typed.GetValue(path) == "-")
            {
                throw Failure.Usage(
                    "a backup can't be written to standard output, because it must be verified as a file",
                    "graft backup FILE && gzip FILE"
                );
            }

            (string output, bool isStale) = (run.Typed.GetValue(path)!, run.Typed.GetValue(stale));
            BackupName.Check(run, output);
            if (id.Read(run) is { } group)
            {
                run =
                    run.DatabaseFlag is null && !run.Typed.GetValue(all)
                        ? run.ForGroup(group)
                        : throw Failure.Usage("--database-id can't be used with --all or --database");
            }

            if (run.Typed.GetValue(all))
            {
                if (run.Typed.GetValue(force) || run.DatabaseFlag is not null)
                {
                    throw Failure.Usage("--all can't be used with --force or --database");
                }

                TreeFiles.ThrowIfExists(output, "choose a new directory for each backup");
            }

            BackupOutput.Prepare(run);
            CommandTarget target = await TargetResolver.ForBackupAsync(run, run.Typed.GetValue(all), cancellation);
            Invocation typed = run;
            run = target.Run;
            await using var connection = new Connection(run);
            switch (target)
            {
                case { Kind: TargetKind.Cluster }:
                    return await ClusterBackup.RunAsync(run, output, isStale, cancellation);
                case { Kind: TargetKind.Application, File: null }:
                    return await TreeBackup.RunAsync(run, connection, output, isStale, cancellation);
                case { Kind: TargetKind.StateMachine }:
                    return await StateBackup.RunAsync(
                        run,
                        connection,
                        output,
                        run.Typed.GetValue(force),
                        (isStale, run.Typed.GetValue(partial)),
                        cancellation
                    );
                default:
                    break;
            }

            long began = run.Terminal.Time.GetTimestamp();
            Backup backup = await Backup.FetchAsync(
                run,
                connection,
                output,
                run.Typed.GetValue(force),
                isStale,
                cancellation,
                target.File,
                countsAsBackup: true,
                allowsRestoring: run.Typed.GetValue(partial)
            );
            if (run.IsJson)
            {
                await run.Terminal.PrintAsync(JsonText.OfKind("Backup", json =>
                    {
                        json.WriteString("file", backup.Database.Path);
                        json.WriteNumber("bytes", backup.Database.Bytes);
                        json.WriteString("sha256", backup.Hash);
                        json.WriteNumber("index", backup.Index);
                        json.WriteString("node", backup.Node.ToString());
                        json.WriteNumber("tables", backup.Database.Tables.Count);
                        backup.Database.WriteSummary(json);
                        backup.Encrypted?.Write(json);
                        if (backup.IsPartial || backup.IsRestoring)
                        {
                            json.WriteBoolean("partial", true);
                        }
                    }));
            }
            else
            {
                await run.Terminal.PrintAsync(Describe(run, backup, run.Terminal.Time.GetElapsedTime(began)));
            }

            if (backup.IsPartial && typed.IsDatabaseSelected)
            {
                run.Inform("this backup contains one database, without the application's other data");
                run.Inform($"to back up everything: {run.Terminal.Name} backup --all PATH");
            }

            if (backup.IsRestoring)
            {
                run.Warn("the database's restore is unfinished, so this backup may lack data");
            }

            if (!backup.IsVerified)
            {
                throw new FailureException(
                    new Failure(FailureCode.Incomplete, $"the backup '{output}' was saved, but can't be verified")
                    {
                        Facts = [.. backup.Database.WhyUnverified],
                    }
                );
            }

            if (id.Read(typed) is null)
            {
                await BackupCoverage.CheckAsync(typed, backup, $"the backup '{output}'", cancellation);
            }

            return 0;
        });
    }

    private static string DescribeCheck(LocalDatabase database) =>
        database.WhyUnchecked is { } reason
            ? $"not verified, because graft's SQLite can't check the file ({PlainText.Of(reason)})"
        : database.WhyUnverified.Count > 0 ? "not verified"
        : database.Skipped is [var (table, error), ..]
            ? $"verified, except for tables that graft's SQLite can't check ({PlainText.Of($"{table}: {error}")})"
        : database.IsOrderUnchecked ? "verified, except for the index order, which depends on an extension"
        : "verified, no errors found";

    private static string DescribeIndex(Backup backup) =>
        backup.IsIndexConfirmed ? $", with all writes up to index {Words.Number(backup.Index)}" : "";

    private static string Describe(Invocation run, Backup backup, TimeSpan elapsed) =>
        run.IsQuiet
            ? ""
            : string.Create(
                CultureInfo.InvariantCulture,
                $"{backup.Database.Path}  {backup.Database.Summary}\ncopied from {backup.Node} in "
                    + $"{elapsed.TotalSeconds:0.0} s{DescribeIndex(backup)}\n"
                    + $"{backup.Encrypted?.Describe()}{DescribeCheck(backup.Database)}; sha256:\n{backup.Hash}\n"
            );
}
