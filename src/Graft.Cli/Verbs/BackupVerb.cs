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
            Description = "Back up all databases, and the files of a graft run application, into a new directory",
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
            Options = { force, stale, id, all, partial },
            Examples = ["graft backup orders.db", "graft backup /backups/orders-$(date +%F).db -q || alert"],
            Remarks =
            [
                "The backup is an ordinary SQLite database with a consistent copy of your schema",
                "and data. It doesn't include the cluster's users, tokens, settings or webhooks.",
                "The cluster keeps accepting writes during the backup. The backup file appears",
                "under its final name only after it has been fully downloaded and verified. If",
                "the cluster replicates a custom state machine instead of SQLite, the backup",
                "contains a snapshot of each Raft group.",
                "--timeout limits each wait for a node or a quorum, but not the time that a",
                "responsive node takes to copy its data. With --partial, an explicit --timeout",
                "also limits each group's snapshot.",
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

            Invocation root = run.ForDatabase(null);
            (string target, bool isStale) = (run.Typed.GetValue(path)!, run.Typed.GetValue(stale));
            if (id.Read(run) is { } group)
            {
                run =
                    run.DatabaseFlag is null && !run.Typed.GetValue(all)
                        ? run.ForGroup(group)
                        : throw Failure.Usage("--database-id can't be used with --all or --database");
            }

            if (run.Typed.GetValue(all))
            {
                return run.Typed.GetValue(force) || run.DatabaseFlag is not null
                    ? throw Failure.Usage("--all can't be used with --force or --database")
                    : await RunAllAsync(root, target, isStale, cancellation);
            }

            (run, string? file) = await SelectAsync(run, cancellation);
            await using var connection = new Connection(run);
            if (
                run.Selection is { Name: null, Id: null }
                && await StateBackup.IsSupportedAsync(run, connection, cancellation)
            )
            {
                return run.DatabaseFlag is null
                    ? await StateBackup.RunAsync(
                        run,
                        connection,
                        target,
                        run.Typed.GetValue(force),
                        (isStale, run.Typed.GetValue(partial)),
                        cancellation
                    )
                    : throw NoSql();
            }

            long began = run.Terminal.Time.GetTimestamp();
            Backup backup = await Backup.FetchAsync(
                run,
                connection,
                target,
                run.Typed.GetValue(force),
                isStale,
                cancellation,
                file,
                countsAsBackup: true,
                allowsRestoring: run.Typed.GetValue(partial)
            );
            if (run.IsJson)
            {
                await run.Terminal.Out.WriteAsync(JsonText.OfKind("Backup", json =>
                    {
                        json.WriteString("file", backup.Database.Path);
                        json.WriteNumber("bytes", backup.Database.Bytes);
                        json.WriteString("sha256", backup.Hash);
                        json.WriteNumber("index", backup.Index);
                        json.WriteString("node", backup.Node.ToString());
                        json.WriteNumber("tables", backup.Database.Tables.Count);
                        json.WriteNumber("rows", backup.Database.Rows);
                        if (backup.IsPartial || backup.IsRestoring)
                        {
                            json.WriteBoolean("partial", true);
                        }
                    }));
            }
            else
            {
                await run.Terminal.Out.WriteAsync(Describe(run, backup, run.Terminal.Time.GetElapsedTime(began)));
            }

            if (backup.IsPartial)
            {
                run.Inform("this backup contains one database, without the application's other data");
                run.Inform($"to back up everything: {run.Terminal.Name} backup --all DIRECTORY");
            }

            if (backup.IsRestoring)
            {
                run.Warn("the database's restore is unfinished, so this backup may lack data");
            }

            await GroupLabels.ReportOmittedAsync(run, backup.Node, cancellation);
            return 0;
        });
    }

    private static FailureException NoSql() =>
        Failure.Usage("--database can't be used, because this cluster has no SQL database");

    private static async Task<(Invocation Run, string? File)> SelectAsync(
        Invocation run,
        CancellationToken cancellation
    )
    {
        try
        {
            return await ApplicationDatabase.SplitAsync(run, cancellation);
        }
        catch (FailureException failed) when (failed.Failure.Code == FailureCode.Refused)
        {
            Invocation root = run.ForDatabase(null);
            await using var connection = new Connection(root);
            if (await StateBackup.IsSupportedAsync(root, connection, cancellation))
            {
                throw NoSql();
            }

            throw;
        }
    }

    private static async Task<int> RunAllAsync(
        Invocation run,
        string path,
        bool isStale,
        CancellationToken cancellation
    )
    {
        TreeFiles.ThrowIfExists(path, "choose a new directory for each backup");
        await using var connection = new Connection(run);
        return await ProgramTarget.ExistsAsync(run, connection, cancellation)
            ? await TreeBackup.RunAsync(run, connection, path, isStale, cancellation)
            : await ClusterBackup.RunAsync(run, path, isStale, cancellation);
    }

    private static string DescribeCheck(LocalDatabase database) =>
        database.WhyUnchecked is { } reason
            ? $"not verified, because graft's SQLite can't read the schema ({PlainText.Of(reason)})"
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
                    + $"{DescribeCheck(backup.Database)}; sha256:\n{backup.Hash}\n"
            );
}
