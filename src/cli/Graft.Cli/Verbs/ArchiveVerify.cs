using System.CommandLine;
using System.Text;
using Graft.Archive;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary><c>graft archive verify</c>: checks that the archive can currently be restored.</summary>
internal static class ArchiveVerify
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        Argument<string> url = ArchiveVerb.Url();
        var input = new ArchiveInput();
        var maxAge = new Option<string?>("--max-age")
        {
            Description =
                "Exit with code 8 unless the archive was up to date at some point during this recent period, such as "
                + "the last 1h",
            HelpName = "time",
        };
        var all = new Option<bool>("--all") { Description = "Check every database that hasn't been dropped" };
        var verb = new GraftVerb("verify", "Check that the latest restore point can be restored")
        {
            Arguments = { url },
            Options = { maxAge, all, ExtensionFlag.Option },
            Examples =
            [
                "graft archive verify /backups/graft",
                "graft archive verify /backups/graft --all --max-age 1h",
            ],
            Remarks =
            [
                "The command doesn't contact or change any node. The command restores a copy of",
                "the database into the temporary directory (TMPDIR), which needs free space of",
                "about four times the database size. The command then reads the whole copy,",
                "compares its checksum with the last one recorded in the archived log (if there",
                "is one), and deletes the copy. The exit code is 0 only if all checks pass. If",
                "the archive has named databases, the exit code is 11 without --all or",
                "--database.",
            ],
        };
        input.AddTo(verb);
        return verbs.With(verb, async (run, cancellation) =>
        {
            TimeSpan? ageMax = run.Typed.GetValue(maxAge) is { } typed ? ReadAge(typed) : null;
            if (run.Typed.GetValue(all) && (run.DatabaseFlag is not null || input.DatabaseId.Read(run) is not null))
            {
                throw Failure.Usage("--all can't be used with --database or --database-id");
            }

            using OpenArchive archive = input.Open(run, run.Typed.GetValue(url)!);
            return await ArchiveFailure.CatchAsync(archive, async () =>
            {
                GroupSource main = await input.FindClusterAsync(run, archive, cancellation);
                if ((run.IsDatabaseSelected && !run.Typed.GetValue(all)) || input.DatabaseId.Read(run) is not null)
                {
                    (GroupSource selected, _) = await input.SelectDatabaseAsync(run, archive, main, null, cancellation);
                    await VerifyAsync(run, archive, selected, ageMax, cancellation);
                    return 0;
                }

                var databases = new ArchivedDatabases(archive, main.Cluster);
                if (!run.Typed.GetValue(all))
                {
                    RestoredDatabase verified = await VerifyAsync(run, archive, main, ageMax, cancellation);
                    return await databases.ListExistingAsync(run, verified, cancellation) is [_, ..] omitted
                        ? throw Omitted(omitted.ConvertAll(static each => each.Label))
                        : 0;
                }

                List<string> problems = [];
                List<(string Label, GroupSource Source)> named = await (
                    await TryVerifyAsync(DatabaseNames.Default, main) is { } first
                        ? databases.ListExistingAsync(run, first, cancellation)
                        : databases.ListExistingAsync(cancellation)
                );
                foreach ((string label, GroupSource source) in named)
                {
                    await TryVerifyAsync(label, source);
                }

                int dropped = (await databases.ListAsync(null, cancellation)).Count(each =>
                    each is { Drop: not null, IsErased: false }
                    && !named.Exists(other => other.Source.Group == each.Group)
                );
                if (dropped > 0)
                {
                    run.Inform($"omitted {Words.Count(dropped, "dropped database")}; use --database to check one");
                }

                return problems.Count == 0
                    ? 0
                    : throw new FailureException(
                        new Failure(FailureCode.Findings, $"{Words.Count(problems.Count, "database")} failed the check")
                        {
                            Facts = [.. problems],
                            Hints = ["for details, use --database NAME instead of --all"],
                        }
                    );

                async Task<RestoredDatabase?> TryVerifyAsync(string label, GroupSource source)
                {
                    try
                    {
                        return await VerifyAsync(run.ForDatabase(label), archive, source, ageMax, cancellation);
                    }
                    catch (FailureException failed)
                        when (failed.Failure.Code is not (FailureCode.Interrupted or FailureCode.Unreachable))
                    {
                        problems.Add($"{label}: {failed.Failure.Message}");
                        return null;
                    }
                }
            });
        });

        async Task<RestoredDatabase> VerifyAsync(
            Invocation run,
            OpenArchive archive,
            GroupSource source,
            TimeSpan? ageMax,
            CancellationToken cancellation
        )
        {
            DateTimeOffset now = run.Terminal.Time.GetUtcNow();
            string? name = run.Selection.Text;
            using var scratch = new ScratchDirectory();
            long begun = run.Terminal.Time.GetTimestamp();
            HeartbeatName? heartbeat = null;
            Trial trial = await ArchiveFailure.CatchAsync(archive, async () =>
            {
                source = await input.SelectEpochAsync(run, source, cancellation);
                source = source with { UploadClock = run.Terminal.Time };
                heartbeat = ageMax is null ? null : await source.FindHeartbeatAsync(now, cancellation);
                using var progress = new ReplayProgress(run);
                await using GroupReplay replay = progress.Follow(source, scratch.PathOf("replay"));
                (StateReport? report, LogIndex end) = await TrialRestore.RunAsync(source, replay, cancellation);
                if (end > replay.Applied.Index)
                {
                    throw new FailureException(ArchiveFailure.OfLostEnd(archive, replay.Applied.Index, end));
                }

                // A new cluster of graft run also needs this object.
                var metadata = new MetadataObjects(source.Store, source.Cluster, source.Keys);
                await metadata.FindAsync(DateTimeOffset.MaxValue, cancellation);
                TreeExport? export = replay.CreateMachine is null
                    ? null
                    : TreeExport.Verify(run, replay.Machine, scratch, cancellation);
                LocalDatabase database = export?.File
                    ?? await RestoredDatabase.CheckAsync(run, replay, scratch, cancellation);
                if (database.UndecidedFault is { } fault)
                {
                    throw LocalDatabase.Undecided(
                        "the database",
                        fault,
                        ((SqliteStateMachine)replay.Machine).Extensions
                    );
                }

                if (database.WhyUnverified.Count > 0)
                {
                    throw new FailureException(
                        new Failure(FailureCode.Refused, "the database can't be verified")
                        {
                            Facts = [.. database.WhyUnverified],
                        }
                    );
                }

                var restored = new RestoredDatabase(database, source, replay.Applied.Index, replay.Time, IsEnd: false)
                {
                    Export = export,
                    State = (replay.Machine as SqliteStateMachine)?.State,
                    Groups = replay.Groups,
                    Epoch = replay.Epoch,
                };
                ulong? checksum = replay.ReplicatesEffects
                    ? ulong.CreateTruncating(await replay.DigestAsync(cancellation))
                    : null;
                return new Trial(restored, report, checksum, run.Terminal.Time.GetElapsedTime(begun));
            });
            var catalog = new ArchivedDatabases(archive, source.Cluster);
            await catalog.CheckFinishedAsync(run, trial.Made, allowsUnfinished: true, cancellation);
            if (ageMax is { } limit)
            {
                CheckAge(trial.Made, heartbeat, now, run.Terminal.Time.GetUtcNow(), limit);
            }

            if (trial.Made.Database.IsOrderUnchecked)
            {
                run.Warn("warning: an extension replaces a collation, so checking the index order needs --extension");
            }

            foreach ((string table, string error) in trial.Made.Database.Skipped)
            {
                run.Warn($"warning: the table {PlainText.Of(table)} can't be checked: {PlainText.Of(error)}");
            }

            await run.Terminal.PrintAsync(
                run.IsJson ? trial.Json(name)
                : run.IsQuiet ? ""
                : $"{(name is null ? "" : $"{name}: ")}{trial.Describe()}"
            );
            return trial.Made;
        }
    }

    private static FailureException Omitted(List<string> names) =>
        new(
            new Failure(FailureCode.Incomplete, "only the default database was verified")
            {
                Facts = [$"not verified: {string.Join(", ", names)}"],
                Hints = ["add --all to verify every database, or --database NAME to verify one"],
            }
        );

    private static TimeSpan ReadAge(string text) =>
        Durations.TryParse(text, out TimeSpan age) && age > TimeSpan.Zero
            ? age
            : throw Failure.Usage($"--max-age: expected a duration such as 10m or 26h, found '{text}'");

    // The age counts from the start of the command, because the restore itself may take long. A timestamp in the future
    // fails too, since it would otherwise pass for as long as it is ahead.
    private static void CheckAge(
        RestoredDatabase restored,
        HeartbeatName? heartbeat,
        DateTimeOffset begun,
        DateTimeOffset ended,
        TimeSpan limit
    )
    {
        bool isCurrent = heartbeat is not null && heartbeat.Index <= restored.Last && begun - heartbeat.Time <= limit;
        bool isOld = begun - restored.Time > limit;
        if (!isCurrent && (isOld || restored.Time - ended > limit))
        {
            throw new FailureException(
                new Failure(
                    FailureCode.Findings,
                    isOld
                        ? $"the latest restorable write is {Durations.Roughly(begun - restored.Time)} old"
                        : "the latest restorable write is dated "
                            + $"{Durations.Roughly(restored.Time - ended)} in the future"
                )
                {
                    Facts =
                    [
                        $"the archive contains {restored.Place}",
                        isOld
                            ? "the archive has no heartbeat within --max-age either, so archiving has probably "
                                + "stopped; the leader uploads one every 5 minutes"
                            : "the clock of this machine or of a node is wrong, so the age is unknown",
                    ],
                    Hints = ["graft doctor"],
                }
            );
        }
    }

    private sealed record Trial(RestoredDatabase Made, StateReport? Report, ulong? Checksum, TimeSpan Taken)
    {
        internal string Describe()
        {
            var text = new StringBuilder($"restored in {Durations.Format(Taken)}: {Made.Database.Summary}\n");
            text.Append($"contains {Made.Place}\n");
            string subject =
                Made.Export is not null ? "the data"
                : Made.Database.Skipped.Count > 0 ? "the checked part of the database"
                : "the database";
            text.Append(
                Report is { } report
                    ? $"{subject} is intact, and matches the digest from {Words.Count(report.Nodes, "node")} "
                        + $"at entry {Words.Number(report.Entry.Value)}\n"
                : Checksum is not null ? $"{subject} is intact, and matches the leader's page checksum\n"
                : $"{subject} is intact; no digest to compare with was logged since the last base snapshot\n"
            );
            return text.ToString();
        }

        internal string Json(string? database) => JsonText.OfKind("ArchiveTrial", json =>
            {
                if (database is not null)
                {
                    json.WriteString("database", database);
                }

                json.WriteString("cluster", Made.Source.Cluster.ToString());
                json.WriteNumber("entry", Made.Last.Value);
                json.WriteString("time", RestorePointText.ForScripts(Made.Time));
                json.WriteNumber("seconds", Math.Round(Taken.TotalSeconds, 3));
                json.WriteNumber("bytes", Made.Database.Bytes);
                json.WriteNumber("tables", Made.Database.Tables.Count);
                Made.Database.WriteSummary(json);
                Made.WriteTotals(json);
                if (Checksum is { } checksum)
                {
                    json.WriteString("pageChecksum", $"{checksum:x16}");
                }

                if (Report is { } report)
                {
                    json.WriteNumber("comparedEntry", report.Entry.Value);
                    json.WriteNumber("comparedNodes", report.Nodes);
                }
            });
    }
}
