using System.CommandLine;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Graft.Archive;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>
/// <c>graft archive undo</c>: restores the rows that one write deleted or changed to the live database.
/// </summary>
internal static partial class ArchiveUndo
{
    // Retries are needed because other clients can write between the comparison and the upload.
    private const int AttemptsMax = 10;

    // A parent that only the log identifies is guarded by its current values, so a busy one fails every such attempt.
    private const int AttemptsWithProofMax = 5;

    // Truncate the statement, so that the user can still see the rows when confirming.
    private const int StatementLength = 300;

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        Argument<string> url = ArchiveVerb.Url();
        var entry = new Argument<string>("entry")
        {
            Description = "The entry number of the write, from graft archive find",
        };
        var dryRun = new Option<bool>("--dry-run")
        {
            Description = "Show which rows would be restored, without changing anything",
        };
        var yes = new Option<bool>("--yes", "-y") { Description = "Don't ask for confirmation" };
        var input = new ArchiveInput();
        var verb = new GraftVerb("undo", "Restore the rows that one write deleted or changed")
        {
            Arguments = { url, entry },
            Options = { dryRun, yes, ExtensionFlag.Option },
            Examples = ["graft archive undo /backups/graft 48214 --dry-run", "graft archive undo /backups/graft 48214"],
            Remarks =
            [
                "The undo restores the rows in one transaction, and keeps all later writes. If",
                "the original write dropped a table, the undo creates the table again. The undo",
                "doesn't delete rows that the original write inserted.",
                "If a newer row has reused the rowid of a deleted row, the undo normally restores",
                "the deleted row with a new rowid. Foreign keys in the other restored rows are",
                "updated to refer to the new rowid.",
                "The undo skips a row if a later write also changed that row, or if it is unclear",
                "which parent row a foreign key refers to. The command lists the skipped rows,",
                "and copies their old values to a separate table. The exit code is 11 if any data",
                "could not be restored.",
                "During the undo, triggers can still reject a row, and can still update virtual",
                "tables such as full-text indexes. The undo suppresses all other writes that",
                "triggers would make.",
            ],
        };
        input.AddTo(verb);
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            LogIndex entryIndex = EntryNumber.Read(run.Typed.GetValue(entry), "undo")!.Value;
            ExtensionSet extensions = ExtensionFlag.Load(run);
            bool enforcesKeys = await QueryForeignKeysAsync(run, connection, cancellation);
            using var scratch = new ScratchDirectory();
            using OpenArchive archive = input.Open(run, run.Typed.GetValue(url)!);
            GroupSource source = await ArchiveFailure.CatchAsync(archive, async () =>
                await input.FindSqlAsync(run, archive, cancellation, connection.Client.Cluster, connection.Client.Group)
            );
            var history = new WriteHistory(entryIndex);
            using var progress = new ReplayProgress(run);
            await using GroupReplay replay = progress.Follow(source, scratch.PathOf("replay"), history);
            FoundWrite write = await ArchiveFailure.CatchAsync(archive, async () =>
            {
                Epoch? epoch = (await input.SelectEpochAsync(run, source, cancellation)).Epoch;
                return await ReplayAsync(run, replay, epoch, entryIndex, scratch, cancellation);
            });
            bool isSameLog = source.Cluster == connection.Client.Cluster && source.Group == connection.Client.Group;
            HistoryReplay later = await connection.CallAsync(
                CallKind.Read,
                async (client, cancel) =>
                {
                    Epoch current = (await client.DescribeAsync(default, cancel)).Membership.Epoch;
                    var rest = new HistoryReplay(replay, history, current, run.Terminal.Time);
                    byte[] probe = SqlWire.Encode(new SqlQuery([new SqlStatement("SELECT 1")]));
                    string? exclusion = isSameLog
                        ? await rest.FindExclusionAsync(async level =>
                            await client.QueryAsync(probe, level, default, cancel)
                        )
                        : null;
                    return exclusion is null ? rest : throw new FailureException(new(FailureCode.Refused, exclusion));
                },
                cancellation
            );
            using var http = new NodeHttp(run, await Backup.NodesAsync(run, connection, cancellation));
            var log = new ClusterLog(http, run.Timeout);
            bool isArchiving = await log.MayBeArchivingAsync(cancellation);

            // Replay the backlog first, so that the copy of the current database is still fresh when the script runs.
            await CatchUpAsync(waits: false);

            await using var bookkeeping = new UndoBookkeeping(run, http, entryIndex);
            ExtensionList enabled = await ClusterExtensions.QueryAsync(run, connection, cancellation)
                ?? ((SqliteStateMachine)replay.Machine).Extensions.Enabled;
            ExtensionSet needed = extensions.With(enabled);
            if (needed.MissingCollations is [var collation, ..])
            {
                // SQLite would silently use its own collation, and miss rows in indexes with the extension's order.
                throw NeedsExtensions(needed.Missing, $"an extension replaces the collation {collation}");
            }

            string sql = scratch.PathOf("rows.sql");
            var request = new UndoRequest(
                write.Index,
                write.Time,
                scratch.PathOf("before.db"),
                scratch.PathOf("after.db"),
                scratch.PathOf("now.db"),
                enforcesKeys
            )
            {
                Library = run.SqliteLibrary,
                Extensions = extensions.WithAll(enabled),
                History = history,
                IsArchiving = isArchiving,
                Guard = bookkeeping.Guard,
            };
            string? confirmed = null;
            var rejected = new HashSet<string>(StringComparer.Ordinal);
            for (int attempt = 1; ; attempt++)
            {
                Backup copy = await Backup.FetchAsync(
                    run,
                    connection,
                    request.Current,
                    replaces: attempt > 1,
                    isStale: false,
                    cancellation,
                    isDraft: true,
                    extensions: needed
                );
                await CatchUpAsync(waits: isArchiving);
                bool isCheckable = isArchiving && history.IsComplete;
                ulong lastLoad = history.LastLoad;

                // The plan states an assumption instead if the archive is known to lack entries.
                request = request with { IsCheckedAfterwards = isSameLog && (isCheckable || !isArchiving) };
                history.IsCurrent &= attempt <= AttemptsWithProofMax;
                UndoPlan plan = Plan(request, needed, sql, RestoreCommand(archive, entryIndex), cancellation);
                string text = Describe(write, plan);
                if (run.Typed.GetValue(dryRun) || !plan.HasChanges)
                {
                    await run.Terminal.PrintDataAsync(
                        run.IsJson
                            ? Json("UndoPlan", write, plan, null)
                            : $"{text}{(plan.HasChanges ? "" : "no rows to restore; ")}nothing was changed\n"
                    );
                    return run.Typed.GetValue(dryRun) ? 0 : ExitCodeOf(plan, archive, entryIndex);
                }

                bool isConfirmed = text == confirmed || run.Typed.GetValue(yes);
                await ConfirmAsync(run, text, isConfirmed, cancellation);
                confirmed = text;
                if (!isConfirmed && attempt < AttemptsMax)
                {
                    // The prompt may have been open for a long time.
                    await CatchUpAsync(waits: false);
                    if (history.LastLoad != lastLoad || plan.FindRewritten(history).Count > 0)
                    {
                        run.Inform("a client has written rows of the plan; planning it again");
                        continue;
                    }
                }

                if (!plan.IsGuarded)
                {
                    // The script detects a restore after the guard. The log must rule out one before the guard, or
                    // else the next plan starts from a copy that contains the guard.
                    ulong guard = await bookkeeping.CreateGuardAsync(cancellation);
                    if (
                        guard == 0
                        || (
                            (await log.FindLastWriteAsync(guard - 1, cancellation)).Value > copy.Index
                            && !(isSameLog && await ReplayUntilScriptAsync(guard) && history.LastLoad == lastLoad)
                        )
                    )
                    {
                        ThrowIfLast(attempt);
                        run.Inform("the archive doesn't rule out a restore since the plan; planning it again");
                        continue;
                    }
                }

                ulong index;
                try
                {
                    index = await DatabaseUpload.SendAsync(run, connection, sql, "the rows", cancellation);
                    bookkeeping.MayHaveGuard = false;
                }
                catch (FailureException exception)
                    when (attempt < AttemptsMax
                        && exception.Failure is { Code: FailureCode.Refused, Outcome: Outcome.NotApplied }
                    )
                {
                    // A conflicting write leads to a different script, so a repeated rejection has another cause.
                    await using FileStream script = File.OpenRead(sql);
                    if (!rejected.Add(Convert.ToHexString(await SHA256.HashDataAsync(script, cancellation))))
                    {
                        throw;
                    }

                    run.Inform("the undo was rejected, possibly because of a concurrent write; planning it again");
                    continue;
                }

                List<(string Table, string Outcome)> outcome = plan.RecordOutcome(
                    await ReadOutcomeAsync(run, connection, plan, index, cancellation)
                );

                // The guard is also in a database that was restored to a point after the guard's creation.
                bool hasRenumbered = plan.Tables.Any(static table => table.NewRowIds.Count > 0);
                if ((plan.Reverted.Count > 0 || hasRenumbered) && isSameLog)
                {
                    bool isChecked = index > 0 && await ReplayUntilScriptAsync(index);
                    outcome.AddRange(await CorrectAsync(run, connection, request, plan, sql, cancellation));
                    if (isCheckable && !isChecked)
                    {
                        plan.RecordUnchecked();
                    }

                    if (history.LastLoad != lastLoad)
                    {
                        plan.RecordReplacement();
                    }

                    if (plan.Reverted.Count > 0 && isChecked && !plan.HasFailedCheck)
                    {
                        await bookkeeping.MarkCheckedAsync(plan);
                    }
                }

                string differences = Lines(outcome.Select(static row => $"{row.Table}: {row.Outcome}"));
                await run.Terminal.PrintDataAsync(
                    run.IsJson
                        ? Json("Undone", write, plan, index)
                        : $"{differences}{Words.Count(plan.RestoredRows, "row")} restored at index "
                            + $"{Words.Number(index)}\n"
                );
                return ExitCodeOf(plan, archive, entryIndex);
            }

            // A large script takes a while to reach the archive, so wait for as long as the replay advances.
            async Task<bool> ReplayUntilScriptAsync(ulong script)
            {
                LogIndex last = await log.FindLastWriteAsync(script - 1, cancellation);
                LogIndex reached;
                do
                {
                    reached = replay.Applied.Index;
                    await ArchiveFailure.CatchAsync(archive, () => later.CatchUpAsync(last, isArchiving, cancellation));
                } while (!history.IsCurrent && replay.Applied.Index > reached);
                progress.Clear();
                return history.IsComplete;
            }

            // A backup reports only a lower bound of its index. A read after the backup gives an upper bound.
            async Task CatchUpAsync(bool waits)
            {
                // The log of another database doesn't lead to the current one, whatever its indexes are.
                if (!isSameLog)
                {
                    return;
                }

                ulong applied = await Backup.IndexAsync(run, connection, isStale: false, cancellation);
                LogIndex last = await log.FindLastWriteAsync(applied, cancellation);
                await ArchiveFailure.CatchAsync(archive, () => later.CatchUpAsync(last, waits, cancellation));
                progress.Clear();
            }
        });
    }

    private static void ThrowIfLast(int attempt)
    {
        if (attempt >= AttemptsMax)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, "the database keeps changing in ways that conflict with the undo")
                {
                    Outcome = Outcome.NotApplied,
                    Hints = ["wait until any restore or other undo of this write has ended, then try again"],
                }
            );
        }
    }

    private static int ExitCodeOf(UndoPlan plan, OpenArchive archive, LogIndex entryIndex) =>
        plan.IsComplete
            ? 0
            : throw new FailureException(
                new Failure(FailureCode.Incomplete, "the write was not undone completely")
                {
                    Facts = [.. plan.Tables.SelectMany(Losses).Select(static line => TextTable.Clean(line))],
                    Hints = [RestoreCommand(archive, entryIndex)],
                }
            );

    private static IEnumerable<string> Losses(UndoTablePlan table)
    {
        if (table.Skipped.Count > 0)
        {
            yield return $"{table.Name}: {Words.Count(table.Skipped.Count, "row")} skipped"
                + (table.SideTable is null ? "" : $"; see the table {table.SideTable}");
        }

        if (table.Omission is not null)
        {
            yield return $"{table.Name}: {table.Omission}";
        }
    }

    private static string RestoreCommand(OpenArchive archive, LogIndex entryIndex) =>
        $"graft restore {archive.Arguments} --before {entryIndex.Value} --to FILE";

    private static async Task<List<string[]>> ReadOutcomeAsync(
        Invocation run,
        Connection connection,
        UndoPlan plan,
        ulong index,
        CancellationToken cancellation
    )
    {
        var rows = new List<string[]>();
        string? error = null;
        try
        {
            for (int count = -1; error is null && count < rows.Count; )
            {
                count = rows.Count;
                var query = new SqlStatement(plan.OutcomeQuery(rows.LastOrDefault()));
                SqlAnswer response = await QueryAsync(run, connection, [query], cancellation);
                error = response.FirstFailure?.Message;
                if (response.Results is [SqlRows page])
                {
                    rows.AddRange(
                        Enumerable
                            .Range(0, page.Count)
                            .Select(row => Enumerable.Range(0, 4).Select(column => TextOf(page[row][column])).ToArray())
                    );
                }
            }
        }
        catch (FailureException failed)
        {
            error = failed.Failure.Message;
        }

        return error is null
            ? rows
            : throw new FailureException(
                new Failure(
                    FailureCode.Error,
                    $"the undo was applied at index {Words.Number(index)}, but its outcome could not be read"
                )
                {
                    Facts = [error],
                    Hints = ["repeat the command to check the undo, and to list any skipped rows"],
                }
            );
    }

    private static string TextOf(SqlValue value) =>
        value.Kind switch
        {
            SqlValueKind.Null => "",
            SqlValueKind.Integer => value.Integer.ToString(CultureInfo.InvariantCulture),
            _ => Encoding.UTF8.GetString(value.Bytes.Span),
        };

    private static async Task<SqlAnswer> QueryAsync(
        Invocation run,
        Connection connection,
        SqlStatement[] statements,
        CancellationToken cancellation
    )
    {
        var query = new SqlQuery(statements) { TimeMax = run.Timeout };
        return await connection.CallAsync(
            CallKind.Read,
            async (client, cancel) =>
                SqlWire.DecodeAnswer((await client.QueryAsync(SqlWire.Encode(query), default, default, cancel)).Answer),
            cancellation
        );
    }

    private static async Task<bool> QueryForeignKeysAsync(
        Invocation run,
        Connection connection,
        CancellationToken cancellation
    )
    {
        SqlAnswer response = await QueryAsync(run, connection, [new SqlStatement("PRAGMA foreign_keys")], cancellation);
        return response.FirstFailure is { } failure
            ? throw new FailureException(FailureMap.OfSql(failure, "", Outcome.NotApplied))
            : response.Results is [SqlRows { Count: 1 } rows] && rows[0][0].Integer != 0;
    }

    private static async Task<FoundWrite> ReplayAsync(
        Invocation run,
        GroupReplay replay,
        Epoch? epoch,
        LogIndex entryIndex,
        ScratchDirectory scratch,
        CancellationToken cancellation
    )
    {
        await replay.GoToAsync(RestorePoint.Before(entryIndex) with { Epoch = epoch }, cancellation);
        await RestoredDatabase.CopyAsync(replay, scratch.PathOf("before.db"), cancellation);
        await replay.GoToAsync(RestorePoint.After(entryIndex) with { Epoch = epoch }, cancellation);
        if (replay.IsLastIneffective)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"entry {Words.Number(entryIndex.Value)} did not take effect")
                {
                    Facts = ["the cluster discarded the entry, and may have applied the same write in a later one"],
                    Hints = ["graft archive find lists only the entries that took effect"],
                }
            );
        }

        await RestoredDatabase.CopyAsync(replay, scratch.PathOf("after.db"), cancellation);
        replay.History!.Follow(
            scratch.PathOf("before.db"),
            scratch.PathOf("after.db"),
            run.SqliteLibrary,
            cancellation
        );
        return replay.Read is { } entry && FoundWrite.Of(entry) is { } write
            ? write
            : throw new FailureException(
                new Failure(FailureCode.Refused, $"entry {Words.Number(entryIndex.Value)} is not a client write")
            );
    }

    private static UndoPlan Plan(
        UndoRequest request,
        ExtensionSet needed,
        string sql,
        string restore,
        CancellationToken cancellation
    )
    {
        IReadOnlyList<string> missing = needed.Missing;
        try
        {
            // SQL rules 6 don't store the collations. Refusing all extensions would also refuse sqlite-vec.
            string[] copies = [request.Before, request.After, request.Current];
            if (needed.LacksCollation is null && !Array.TrueForAll(copies, HasOwnOrder))
            {
                throw NeedsExtensions(missing, "the database's indexes may be sorted with an extension's collation");
            }

            using FileStream output = File.Create(sql, 1 << 16);
            UndoPlan plan = UndoPlanner.Plan(request, output, cancellation);
            string?[] losses =
            [
                .. plan.Tables.SelectMany(static table => table.Skipped).Select(static row => row.Reason),
                .. plan.Tables.Select(static table => table.Omission),
            ];
            string? unobserved = request.History.Unobserved;
            return request.History.MissingExtensions is [_, ..] lacked
                && losses.Contains(unobserved, StringComparer.Ordinal)
                    ? throw NeedsExtensions(lacked.Union(missing, StringComparer.Ordinal), unobserved!)
                : missing.Count > 0 && Array.Find(losses, SqliteMessages.MentionsUnknownName) is { } loss
                    ? throw NeedsExtensions(missing, loss)
                : plan;
        }
        catch (DatabaseFileException failed)
            when (missing.Count > 0 && SqliteMessages.MentionsUnknownName(failed.Message))
        {
            throw NeedsExtensions(missing, failed.Message);
        }
        catch (DatabaseFileException failed) when (failed.InnerException is UndoTooLargeException)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, "too many rows to restore in one transaction")
                {
                    Facts = [$"a node accepts an SQL script of at most {Words.Bytes(request.BytesMax)}"],
                    Outcome = Outcome.NotApplied,
                    Hints = [restore],
                }
            );
        }
        catch (Exception failed) when (failed is DatabaseFileException or IOException)
        {
            throw new FailureException(
                new Failure(FailureCode.Error, "failed to plan the undo")
                {
                    Facts = [failed.Message.TrimEnd('.')],
                    Outcome = Outcome.NotApplied,
                }
            );
        }

        bool HasOwnOrder(string path)
        {
            using DatabaseFile file = DatabaseFile.Open(path, request.Library);
            file.Use(request.Extensions);
            return file.HasOwnOrder();
        }
    }

    private static FailureException NeedsExtensions(IEnumerable<string> labels, string cause) =>
        new(
            new Failure(FailureCode.Refused, "the undo needs the database's extensions on this machine")
            {
                Facts = [TextTable.Clean(cause)],
                Outcome = Outcome.NotApplied,
                Hints = [$"add {ExtensionList.FlagsOf(labels)}"],
            }
        );

    private static string Describe(FoundWrite write, UndoPlan plan)
    {
        string statement = FoundWrite.OnOneLine(write.Text);
        statement = statement.Length > StatementLength ? $"{statement[..StatementLength]} ..." : statement;
        List<string> lines = [$"entry {Words.Number(write.Index)}, {RestorePointText.Of(write.Time)}: {statement}"];
        foreach (UndoTablePlan table in plan.Tables)
        {
            lines.AddRange(Summary(table).Select(line => $"  {table.Name}: {line}"));
            lines.AddRange(table.Samples.Select(static sample => $"    {sample}"));
            lines.AddRange(table.NewRowIds.Select(static row => $"    {row.Key} gets the new rowid {row.Value}"));
            if (table.Skipped.Count > 0)
            {
                lines.Add(
                    $"  {table.Name}: {Words.Count(table.Skipped.Count, "row")} skipped"
                        + (table.SideTable is null ? "" : $" and copied to the table {table.SideTable}")
                );
                lines.AddRange(table.Skipped.Select(static row => $"    {row.Row}: {row.Reason}"));
            }
        }

        lines.AddRange(plan.Assumptions.Select(static assumption => $"  assumption: {assumption}"));
        if (plan.HasChanges)
        {
            lines.Add($"  the undo will be recorded in the table {UndoJournal.Table}");
        }

        return Lines(lines);
    }

    // Escape control characters, so that stored data can't fake output lines or control the terminal.
    private static string Lines(IEnumerable<string> lines) =>
        string.Concat(lines.Select(static line => $"{TextTable.Clean(line)}\n"));

    private static IEnumerable<string> Summary(UndoTablePlan table)
    {
        if (table.Omission is { } omission)
        {
            yield return omission;
        }

        if (table.IsRecreated)
        {
            yield return "the dropped table will be created again, with its indexes and triggers";
        }

        if (table.MaintainedTables.Count > 0)
        {
            yield return $"triggers will update these virtual tables: {string.Join(", ", table.MaintainedTables)}";
        }

        if (table.SuspendedTriggers.Count > 0)
        {
            yield return $"the writes of these triggers are suspended: {string.Join(", ", table.SuspendedTriggers)}";
        }

        if (table.AlreadyRestored > 0)
        {
            yield return $"{Words.Count(table.AlreadyRestored, "row")} already restored";
        }

        if (table.Added > 0)
        {
            yield return $"{Words.Count(table.Added, "row")} inserted by the write will be kept";
        }

        if (table.Updated > 0)
        {
            yield return $"{Words.Count(table.Updated, "changed row")} will be reverted";
        }

        if (table.Inserted > 0)
        {
            yield return $"{Words.Count(table.Inserted, "deleted row")} will be restored"
                + (
                    table.NewRowIds.Count > 0
                        ? $", {Words.Number(table.NewRowIds.Count)} with a new rowid; only declared foreign keys follow"
                        : ""
                );
        }
    }

    private static async Task ConfirmAsync(Invocation run, string plan, bool isGiven, CancellationToken cancellation)
    {
        if (isGiven)
        {
            run.Inform(plan.TrimEnd());
            return;
        }

        var refusal = new Failure(FailureCode.Refused, "restoring rows requires confirmation")
        {
            Outcome = Outcome.NotApplied,
            Hints = ["add --dry-run to see the plan, or --yes to apply it"],
        };
        await ConfirmationPrompt.ConfirmAsync(run, $"{plan}Restore these rows?", refusal, cancellation);
    }

    private static string Json(string kind, FoundWrite write, UndoPlan plan, ulong? index) =>
        JsonText.OfKind(kind, json =>
        {
            json.WriteNumber("entry", write.Index);
            json.WriteString("time", RestorePointText.ForScripts(write.Time));
            json.WriteString("statement", write.Text);
            plan.WriteJson(json);
            if (index is { } at)
            {
                json.WriteNumber("index", at);
            }
        });
}
