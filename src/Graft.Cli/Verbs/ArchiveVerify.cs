using System.CommandLine;
using System.Text;
using Graft.Archive;
using Graft.Consensus;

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
        var verb = new GraftVerb("verify", "Check that the latest restore point can be restored")
        {
            Arguments = { url },
            Options = { maxAge },
            Examples = ["graft archive verify /backups/graft", "graft archive verify /backups/graft --max-age 1h"],
            Remarks =
            [
                "The command doesn't contact or change any node. The command restores a copy of",
                "the database into the temporary directory (TMPDIR), which needs free space of",
                "about four times the database size. The command then reads the whole copy,",
                "compares its checksum with the last one recorded in the archived log (if there",
                "is one), and deletes the copy. The exit code is 0 only if all checks pass.",
            ],
        };
        input.AddTo(verb);
        return verbs.With(verb, async (run, cancellation) =>
        {
            TimeSpan? ageMax = run.Typed.GetValue(maxAge) is { } typed ? ReadAge(typed) : null;
            DateTimeOffset now = run.Terminal.Time.GetUtcNow();
            using var scratch = new ScratchDirectory();
            using OpenArchive archive = input.Open(run, run.Typed.GetValue(url)!);
            long begun = run.Terminal.Time.GetTimestamp();
            HeartbeatName? heartbeat = null;
            Trial trial = await ArchiveFailure.CatchAsync(archive, async () =>
            {
                GroupSource source = await input.FindAsync(run, archive, cancellation);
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
                var restored = new RestoredDatabase(database, source, replay.Applied.Index, replay.Time, IsEnd: false)
                {
                    Export = export,
                };
                ulong? checksum = replay.ReplicatesEffects
                    ? ulong.CreateTruncating(await replay.DigestAsync(cancellation))
                    : null;
                return new Trial(restored, report, checksum, run.Terminal.Time.GetElapsedTime(begun));
            });
            if (ageMax is { } limit)
            {
                CheckAge(trial.Made, heartbeat, now, run.Terminal.Time.GetUtcNow(), limit);
            }

            await run.Terminal.Out.WriteAsync(
                run.IsJson ? trial.Json()
                : run.IsQuiet ? ""
                : trial.Describe()
            );
            return 0;
        });
    }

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
                                + "stopped; nodes since 0.3.0 upload one every 5 minutes"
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
            string subject = Made.Export is null ? "the database" : "the data";
            text.Append(
                Report is { } report
                    ? $"{subject} is intact, and matches the digest from {Words.Count(report.Nodes, "node")} "
                        + $"at entry {Words.Number(report.Entry.Value)}\n"
                : Checksum is not null ? "the database is intact, and matches the leader's page checksum\n"
                : $"{subject} is intact; no digest to compare with was logged since the last base snapshot\n"
            );
            return text.ToString();
        }

        internal string Json() => JsonText.OfKind("ArchiveTrial", json =>
            {
                json.WriteString("cluster", Made.Source.Cluster.ToString());
                json.WriteNumber("entry", Made.Last.Value);
                json.WriteString("time", RestorePointText.ForScripts(Made.Time));
                json.WriteNumber("seconds", Math.Round(Taken.TotalSeconds, 3));
                json.WriteNumber("bytes", Made.Database.Bytes);
                json.WriteNumber("tables", Made.Database.Tables.Count);
                json.WriteNumber("rows", Made.Database.Rows);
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
