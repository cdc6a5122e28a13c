using System.CommandLine;
using System.Globalization;
using System.Text;
using Graft.Consensus;
using Graft.Run;
using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Cli;

/// <summary><c>graft log</c>: inspects a node's log. All subcommands except <c>skip</c> are read-only.</summary>
internal static class LogVerb
{
    private const int ShownByDefault = 20;

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var verb = new GraftVerb("log", "Inspect a node's Raft log", VerbGroup.Safety)
        {
            Remarks =
            [
                "Most graft log subcommands can read a node's data directory on this machine,",
                "without changing it. Stop the node before you read its data directory, because",
                "the end of the log can appear corrupt while the node is writing. If you omit the",
                "directory, these subcommands query the running node given by -c. graft log",
                "verify always requires a directory.",
            ],
        };
        verb.Subcommands.Add(Inspect(verbs));
        verb.Subcommands.Add(Show(verbs));
        verb.Subcommands.Add(LogSkip.Build(verbs));
        verb.Subcommands.Add(Tail(verbs));
        verb.Subcommands.Add(Verify(verbs));
        return verb;
    }

    private static Argument<string> DirectoryArgument() =>
        new("directory") { Description = "The node's data directory" };

    private static Argument<string?> OptionalDirectory() =>
        new("directory")
        {
            Description = "The node's data directory. Omit to query the node given by -c",
            Arity = ArgumentArity.ZeroOrOne,
        };

    private static GroupOption LogGroupOption() =>
        new(
            "--group",
            "The ID of the Raft group or named database, such as 101 or g101 (default 1, or the application's "
                + "group in a data directory of graft run)"
        );

    private static GraftVerb Inspect(VerbBuilder verbs)
    {
        Argument<string?> directory = OptionalDirectory();
        var from = new Option<string?>("--from")
        {
            Description = $"The first entry to show (default: the last {ShownByDefault})",
            HelpName = "index",
        };
        var to = new Option<string?>("--to") { Description = "The last entry to show", HelpName = "index" };
        var grep = new Option<string?>("--grep")
        {
            Description = "Show only entries whose SQL contains this text",
            HelpName = "text",
        };
        var summary = new Option<bool>("--summary")
        {
            Description = "Show only which node the log belongs to, and the range of entries",
        };
        GroupOption groupOption = LogGroupOption();
        var verb = new GraftVerb("inspect", "List log entries")
        {
            Arguments = { directory },
            Options = { from, to, grep, summary, groupOption },
            Examples =
            [
                "graft log inspect",
                "graft log inspect graft-data/127.0.0.1-8080",
                "graft log inspect n1 --from 1 --grep users --json",
                "graft log inspect n1 --summary",
            ],
        };
        return verbs.With(verb, async (run, cancellation) =>
        {
            LogIndex? first = EntryNumber.Read(run.Typed.GetValue(from), "--from");
            LogIndex? last = EntryNumber.Read(run.Typed.GetValue(to), "--to");
            string? text = run.Typed.GetValue(grep);
            GroupId? selected = groupOption.Read(run);
            if (run.Typed.GetValue(directory) is not { } path)
            {
                run = ForRunningNode(run, selected, $"graft log inspect DIRECTORY --group {selected}");
                return await PeerLog.InspectAsync(run, first, last, text, run.Typed.GetValue(summary), cancellation);
            }

            (DirectoryListing identity, RecoveredGroup group) = DataDirectory.Read(path, disk =>
                (LogTools.Describe(disk), SelectGroup(run, path, LogTools.Verify(disk), selected))
            );
            ulong start = Math.Max(
                group.Start.At.Index.Value + 1,
                first?.Value
                    ?? (
                        text is not null || last is not null
                            ? 1
                            : group.Last.Index.Value - Math.Min(group.Last.Index.Value, ShownByDefault - 1)
                    )
            );
            var end = LogIndex.Min(last ?? group.Last.Index, group.Last.Index);
            List<LogRow> entries = run.Typed.GetValue(summary)
                ? []
                : DataDirectory.Read(path, disk =>
                    LogTools
                        .Export(disk, group.Id, new LogIndex(start), end)
                        .Select(LogRow.Of)
                        .Where(entry => entry.Has(text))
                        .ToList()
                );
            if (run.IsJson)
            {
                await run.Terminal.PrintDataAsync(JsonText.OfKind("Log", json =>
                    {
                        json.WriteString("cluster", identity.Cluster?.ToString());
                        json.WriteString("node", identity.Node?.ToString());
                        json.WriteNumber("term", group.HardState.Term.Value);
                        json.WriteNumber("firstIndex", group.Start.At.Index.Value + 1);
                        json.WriteNumber("lastIndex", group.Last.Index.Value);
                        json.WriteNumber("lastTerm", group.Last.Term.Value);
                        json.WriteNumber("knownCommitted", group.HardState.Commit.Value);
                        json.WriteStartArray("entries");
                        entries.ForEach(entry => entry.WriteJson(json));
                        json.WriteEndArray();
                    }));
                return 0;
            }

            var shown = new StringBuilder(
                $"{identity.Node} of cluster {identity.Cluster}, started {Words.Count(identity.Incarnation, "time")}\n"
            );
            shown.Append(
                CultureInfo.InvariantCulture,
                $"entries {Words.Number(group.Start.At.Index.Value + 1)} - {Words.Number(group.Last.Index.Value)}, "
                    + $"last entry in term {group.Last.Term.Value}; known committed up to "
                    + $"{Words.Number(group.HardState.Commit.Value)}\n"
            );
            shown.Append(entries.Count == 0 ? "" : $"\n{LogRow.Table(run, entries)}");
            await run.Terminal.PrintDataAsync(shown.ToString());
            if (entries.Count > 0)
            {
                run.Inform(
                    $"{Words.Count(entries.Count, "entry").Replace("entrys", "entries", StringComparison.Ordinal)}; "
                        + $"to see an entry in full, run: graft log show {path} INDEX"
                        + (group.Id == GraftNode.DefaultGroup ? "" : $" --group {group.Id}")
                );
            }

            return 0;
        });
    }

    private static GraftVerb Show(VerbBuilder verbs)
    {
        var arguments = new Argument<string[]>("index")
        {
            Description =
                "The entry's index, optionally preceded by a data directory. "
                + "Without a directory, the command queries the node given by -c",
            Arity = new ArgumentArity(1, 2),
        };
        var groupOption = new GroupOption();
        var verb = new GraftVerb("show", "Show one entry in full")
        {
            Arguments = { arguments },
            Options = { groupOption },
            Examples = ["graft log show 4217", "graft log show graft-data/127.0.0.1-8080 4217"],
        };
        return verbs.With(verb, async (run, cancellation) =>
        {
            string[] typed = run.Typed.GetValue(arguments)!;
            LogIndex entryIndex = EntryNumber.Read(typed[^1], "show")!.Value;
            GroupId? group = groupOption.Read(run);
            if (typed.Length == 1 && group is { } id)
            {
                run = ForRunningNode(run, id, ApplyHaltedException.ShowCommand(id, entryIndex));
            }

            LogRow entry =
                typed.Length == 1
                    ? await PeerLog.FindAsync(run, entryIndex, cancellation)
                    : LogRow.Of(
                        DataDirectory.Read(typed[0], disk =>
                            LogTools
                                .Export(disk, group ?? GroupOf(run, LogTools.Verify(disk)).Id, entryIndex, entryIndex)
                                .Single()
                        )
                    );
            await run.Terminal.PrintDataAsync(entry.Whole(run.IsJson));
            return 0;
        });
    }

    private static GraftVerb Tail(VerbBuilder verbs)
    {
        Argument<string?> directory = OptionalDirectory();
        GroupOption groupOption = LogGroupOption();
        var verb = new GraftVerb("tail", "Stream new entries until Ctrl+C")
        {
            Arguments = { directory },
            Options = { groupOption },
            Examples = ["graft log tail", "graft log tail graft-data/127.0.0.1-8080"],
            Remarks =
            [
                "If you omit the directory, graft log tail shows the committed entries of the",
                "node given by -c. If you pass a data directory, the command shows both committed",
                "and uncommitted entries. You don't need to stop the node that uses the",
                "directory.",
            ],
        };
        return verbs.With(verb, async (run, interrupted) =>
        {
            GroupId? selected = groupOption.Read(run);
            using var end = new FollowCancellation(run, interrupted);
            if (run.Typed.GetValue(directory) is not { } path)
            {
                run = ForRunningNode(run, selected, $"graft log tail DIRECTORY --group {selected}");
                return await PeerLog.TailAsync(run, end);
            }

            end.HasResponse = true;
            RecoveredGroup group = DataDirectory.Read(path, disk =>
                SelectGroup(run, path, LogTools.Verify(disk), selected)
            );
            ulong next =
                Math.Max(group.Start.At.Index.Value, group.Last.Index.Value - Math.Min(group.Last.Index.Value, 10)) + 1;
            while (!end.Token.IsCancellationRequested)
            {
                // Skip a record that is still being written. The next poll reads the complete record.
                foreach (
                    LogRecord record in DataDirectory.Read(path, disk =>
                        LogTools
                            .Dump(disk, group.Id, new LogIndex(next))
                            .Where(static each => each is { IsEntry: true, IsSound: true })
                            .ToList()
                    )
                )
                {
                    if (record.Id.Index.Value >= next)
                    {
                        var entry = new StoredEntry(
                            record.Id,
                            Enum.Parse<EntryKind>(record.Kind, ignoreCase: true),
                            record.Body,
                            0
                        );
                        await run.Terminal.PrintDataAsync(LogRow.Of(entry).Line(run.IsJson));
                        next = record.Id.Index.Value + 1;
                    }
                }

                await Task.Delay(TimeSpan.FromSeconds(1), run.Terminal.Time, end.Token)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            return end.Code();
        });
    }

    private static GraftVerb Verify(VerbBuilder verbs)
    {
        Argument<string> directory = DirectoryArgument();
        var verb = new GraftVerb("verify", "Check a node's entire log for corruption")
        {
            Arguments = { directory },
            Examples = ["graft log verify graft-data/127.0.0.1-8080"],
            Remarks = ["The exit code is 8 if any data is incomplete or corrupt."],
        };
        return verbs.With(verb, async (run, cancellation) =>
        {
            string path = run.Typed.GetValue(directory)!;
            (DirectoryListing identity, LogVerdict verdict) = DataDirectory.Read(path, static disk =>
                (LogTools.Describe(disk), LogTools.Verify(disk))
            );
            if (run.IsJson)
            {
                await run.Terminal.ShowAsync(JsonText.OfKind("LogVerdict", json =>
                    {
                        json.WriteString("state", verdict.State.ToString().ToLowerInvariant());
                        json.WriteString("identity", identity.Identity);
                        json.WriteNumber("segments", verdict.Segments);
                        json.WriteNumber("records", verdict.Records);
                        json.WriteNumber("bytes", verdict.Bytes);
                        json.WriteString("explanation", verdict.Explanation);
                    }));
            }
            else
            {
                await run.Terminal.ShowAsync(Describe(identity, verdict));
            }

            return verdict.State == LogState.Sound && identity.IsIntact ? 0 : (int)FailureCode.Findings;
        });
    }

    private static string Describe(DirectoryListing identity, LogVerdict verdict)
    {
        var checks = new Checks();
        checks.Add(
            identity.IsIntact ? CheckLevel.Ok : CheckLevel.Fail,
            $"identity: {identity.Identity}; {identity.Node} of cluster {identity.Cluster}"
        );
        checks.Add(
            verdict.State switch
            {
                LogState.Sound => CheckLevel.Ok,
                LogState.Torn => CheckLevel.Warn,
                _ => CheckLevel.Fail,
            },
            $"{Words.Count(verdict.Records, "record")} in {Words.Count(verdict.Segments, "segment")}, "
                + $"{Words.Bytes(verdict.Bytes)}: {verdict.State.ToString().ToLowerInvariant()}",
            verdict.Explanation
        );
        foreach (RecoveredGroup group in verdict.Groups)
        {
            checks.Add(
                group.Lost is null ? CheckLevel.Ok : CheckLevel.Fail,
                $"{group.Id}: entries {Words.Number(group.Start.At.Index.Value + 1)} - "
                    + $"{Words.Number(group.Last.Index.Value)}, term "
                    + $"{group.HardState.Term.Value}{(group.Lost is null ? "" : "; some entries were lost")}"
            );
        }

        return checks.ToString();
    }

    // A running node serves only the logs of databases.
    private static Invocation ForRunningNode(Invocation run, GroupId? selected, string hint) =>
        selected is not { } id ? run
        : id == GraftNode.DefaultGroup ? run.ForDatabase(DatabaseNames.Default)
        : GroupNames.IsAssigned(id) ? run.ForGroup(id)
        : throw Failure.Usage($"the log of {id} can only be read from a node's data directory", hint);

    // Without a selection, warns about the other groups, whose logs may be more or less complete than the one shown.
    private static RecoveredGroup SelectGroup(Invocation run, string path, LogVerdict verdict, GroupId? selected)
    {
        if (selected is { } id)
        {
            return verdict.Groups.FirstOrDefault(group => group.Id == id)
                ?? throw new FailureException(
                    new Failure(FailureCode.Refused, $"the log doesn't contain {id}")
                    {
                        Hints = ["to list its groups: graft log verify DIRECTORY"],
                    }
                );
        }

        RecoveredGroup shown = GroupOf(run, verdict);
        if (run.IsDatabaseSelected)
        {
            return shown;
        }

        // Under graft run, the default group is nearly idle, so its log doesn't show which node has the latest writes.
        if (Directory.Exists(ProgramNode.PagesIn(path)))
        {
            shown = verdict.Groups.FirstOrDefault(static each => each.Id == ProgramNode.Pages) ?? shown;
        }

        GroupId[] omitted = [.. verdict.Groups.Select(static each => each.Id).Except([shown.Id])];
        if (omitted.Length > 0)
        {
            run.Warn($"this command covers only {shown.Id}, and omits: {string.Join(", ", omitted)}");
            run.Warn("use --group ID to select one");
        }

        return shown;
    }

    private static RecoveredGroup GroupOf(Invocation run, LogVerdict verdict)
    {
        run.Selection.ThrowIfNamed();
        return verdict.Groups.FirstOrDefault(static group => group.Id == GraftNode.DefaultGroup)
            ?? verdict.Groups.FirstOrDefault()
            ?? throw new FailureException(
                new Failure(FailureCode.Refused, "the log is empty: the node has not joined a cluster yet")
            );
    }
}
