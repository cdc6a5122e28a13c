using System.CommandLine;
using System.Text;
using System.Text.Json;
using Graft.Archive;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>
/// <c>graft archive undo</c>: restores the rows that one write deleted or changed to the live database.
/// </summary>
internal static class ArchiveUndo
{
    // A node's size limit for one SQL script (docs/reference/limits.md).
    private const long SqlBytesMax = 256L * 1024 * 1024;

    // Retries are needed because other clients can write between the comparison and the upload.
    private const int AttemptsMax = 10;

    // Limits for one query that verifies restored rows.
    private const int CheckedRowsMax = 1000;
    private const int CheckedBytesMax = 512 * 1024;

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
            Options = { dryRun, yes },
            Examples = ["graft archive undo /backups/graft 48214 --dry-run", "graft archive undo /backups/graft 48214"],
            Remarks =
            [
                "All later writes are kept. A row that a later write also changed is skipped and",
                "listed. If a newer row has taken the rowid of a deleted row, the deleted row is",
                "restored with a new rowid, and references to it are updated. Rows that the write",
                "inserted are kept. All rows are restored in one transaction. Triggers can still",
                "reject a row and maintain virtual tables such as full-text indexes, but their",
                "other writes are suspended.",
            ],
        };
        input.AddTo(verb);
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            LogIndex entryIndex = EntryNumber.Read(run.Typed.GetValue(entry), "undo")!.Value;
            bool enforcesKeys = await QueryForeignKeysAsync(run, connection, cancellation);
            using var scratch = new ScratchDirectory();
            using OpenArchive archive = input.Open(run, run.Typed.GetValue(url)!);
            FoundWrite write = await ArchiveFailure.CatchAsync(archive, async () =>
            {
                GroupSource source = await input.FindAsync(run, archive, cancellation, connection.Client.Cluster);
                return await ReplayAsync(run, source, entryIndex, scratch, cancellation);
            });

            string sql = scratch.PathOf("rows.sql");
            for (int attempt = 1; ; attempt++)
            {
                string now = scratch.PathOf("now.db");
                await Backup.FetchAsync(run, connection, now, replaces: attempt > 1, isStale: false, cancellation);
                IReadOnlyList<RecoveredTable> tables = Compare(run, scratch, now, enforcesKeys, sql);
                string plan = Describe(write, tables);
                long rows = tables.Sum(static table => table.Inserted + table.Updated);
                if (run.Typed.GetValue(dryRun) || rows == 0)
                {
                    await run.Terminal.Data.WriteAsync(
                        run.IsJson
                            ? Json("UndoPlan", write, tables, null)
                            : $"{plan}{(rows == 0 ? "no rows to restore; " : "")}nothing was changed\n"
                    );
                    return 0;
                }

                await ConfirmAsync(run, plan, isGiven: attempt > 1 || run.Typed.GetValue(yes), cancellation);
                ThrowIfTooLong(archive, entryIndex, sql);
                ulong index;
                try
                {
                    index = await DatabaseUpload.SendAsync(run, connection, sql, "the rows", cancellation);
                }
                catch (FailureException exception)
                    when (attempt < AttemptsMax && exception.Failure.Facts.Any(IsConflict))
                {
                    run.Inform("a concurrent write conflicts with the undo; comparing the rows again");
                    continue;
                }

                string missed = await FindMissedAsync(run, connection, tables, index, cancellation);
                rows = tables.Sum(static table => table.Inserted + table.Updated);
                await run.Terminal.Data.WriteAsync(
                    run.IsJson
                        ? Json("Undone", write, tables, index)
                        : $"{missed}{Words.Count(rows, "row")} restored at index {Words.Number(index)}\n"
                );
                return 0;
            }
        });
    }

    private static bool IsConflict(string error) =>
        error.Contains("constraint failed", StringComparison.Ordinal)
        || error.Contains(RecoveryScript.Outdated, StringComparison.Ordinal);

    // Returns one output line for each row that the recovery script skipped because another client wrote the row after
    // the comparison. If the script failed instead of skipping, an undo on a busy table might never succeed.
    private static async Task<string> FindMissedAsync(
        Invocation run,
        Connection connection,
        IReadOnlyList<RecoveredTable> tables,
        ulong index,
        CancellationToken cancellation
    )
    {
        var lines = new StringBuilder();
        foreach (RecoveredTable table in tables)
        {
            foreach (List<ConditionalRow> batch in InBatches(table.ConditionalRows))
            {
                IReadOnlyList<SqlResult> counts = await CheckAsync(run, connection, batch, index, cancellation);
                for (int at = 0; at < batch.Count; at++)
                {
                    if (counts[at] is SqlRows count && count[0][0].Integer == 0)
                    {
                        table.RecordSkipped(batch[at]);
                        lines.Append(TextTable.Clean($"{table.Name}: skipped: {table.Reasons[^1]}")).Append('\n');
                    }
                }
            }
        }

        return lines.ToString();
    }

    private static IEnumerable<List<ConditionalRow>> InBatches(List<ConditionalRow> rows)
    {
        for (int first = 0, end = 0; first < rows.Count; first = end)
        {
            for (long bytes = 0; end < rows.Count && end - first < CheckedRowsMax && bytes < CheckedBytesMax; end++)
            {
                bytes += rows[end].Query.Length;
            }

            yield return rows[first..end];
        }
    }

    private static async Task<IReadOnlyList<SqlResult>> CheckAsync(
        Invocation run,
        Connection connection,
        List<ConditionalRow> rows,
        ulong index,
        CancellationToken cancellation
    )
    {
        string reason;
        try
        {
            SqlAnswer response = await QueryAsync(
                run,
                connection,
                [.. rows.Select(static row => SqlStatement.FromUtf8(Encoding.Latin1.GetBytes(row.Query)))],
                cancellation
            );
            if (response.FirstFailure is null)
            {
                return response.Results;
            }

            reason = response.FirstFailure.Message;
        }
        catch (FailureException failed)
        {
            reason = failed.Failure.Message;
        }

        throw new FailureException(
            new Failure(
                FailureCode.Error,
                $"the undo was applied at index {Words.Number(index)}, but the restored rows could not be verified"
            )
            {
                Facts = [reason],
                Hints = ["repeat the command with --dry-run to list any skipped rows"],
            }
        );
    }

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
        GroupSource source,
        LogIndex entryIndex,
        ScratchDirectory scratch,
        CancellationToken cancellation
    )
    {
        using var progress = new ReplayProgress(run);
        await using GroupReplay replay = progress.Follow(source, scratch.PathOf("replay"));
        await replay.GoToAsync(RestorePoint.Before(entryIndex), cancellation);
        await RestoredDatabase.CopyAsync(replay, scratch.PathOf("before.db"), cancellation);
        await replay.GoToAsync(RestorePoint.After(entryIndex), cancellation);
        await RestoredDatabase.CopyAsync(replay, scratch.PathOf("after.db"), cancellation);
        return replay.Read is { } entry && FoundWrite.Of(entry) is { } write
            ? write
            : throw new FailureException(
                new Failure(FailureCode.Refused, $"entry {Words.Number(entryIndex.Value)} is not a client write")
            );
    }

    private static IReadOnlyList<RecoveredTable> Compare(
        Invocation run,
        ScratchDirectory scratch,
        string now,
        bool enforcesKeys,
        string sql
    )
    {
        try
        {
            using var output = new BufferedStream(File.Create(sql), 1 << 16);
            return RowRecovery.Write(
                scratch.PathOf("before.db"),
                scratch.PathOf("after.db"),
                now,
                enforcesKeys,
                output,
                renumbers: true,
                run.SqliteLibrary
            );
        }
        catch (Exception failed) when (failed is DatabaseFileException or IOException)
        {
            throw new FailureException(
                new Failure(FailureCode.Error, "failed to compare the rows")
                {
                    Facts = [failed.Message.TrimEnd('.')],
                    Outcome = Outcome.NotApplied,
                }
            );
        }
    }

    private static string Describe(FoundWrite write, IReadOnlyList<RecoveredTable> tables)
    {
        string statement = FoundWrite.OnOneLine(write.Text);
        statement = statement.Length > StatementLength ? $"{statement[..StatementLength]} ..." : statement;
        List<string> lines = [$"entry {Words.Number(write.Index)}, {RestorePointText.Of(write.Time)}: {statement}"];
        foreach (RecoveredTable table in tables)
        {
            lines.AddRange(Lines(table).Select(line => $"  {table.Name}: {line}"));
            lines.AddRange(table.Samples.Select(static sample => $"    {sample}"));
            if (table.Left > 0)
            {
                lines.Add($"  {table.Name}: {Words.Count(table.Left, "row")} skipped");
                lines.AddRange(table.Reasons.Select(static reason => $"    {reason}"));
            }
        }

        // Escape control characters, so that stored data can't fake output lines or control the terminal.
        return string.Concat(lines.Select(static line => $"{TextTable.Clean(line)}\n"));
    }

    private static IEnumerable<string> Lines(RecoveredTable table)
    {
        if (table.Omission is { } omission)
        {
            yield return $"{omission}, so its rows aren't compared";
        }

        if (table.SuspendedTriggers.Count > 0)
        {
            yield return $"the writes of these triggers are suspended: {string.Join(", ", table.SuspendedTriggers)}";
        }

        if (table.There > 0)
        {
            yield return $"{Words.Count(table.There, "row")} already in the original state";
        }

        if (table.Added > 0)
        {
            yield return $"{Words.Count(table.Added, "row")} inserted by the write will be kept";
            if (table.Inserted > 0)
            {
                yield return "if the write changed keys, the inserted rows are the deleted rows under their new keys. "
                    + "Delete them after the undo";
            }
        }

        if (table.Updated > 0)
        {
            yield return $"{Words.Count(table.Updated, "changed row")} will be reverted";
        }

        if (table.Inserted > 0)
        {
            yield return $"{Words.Count(table.Inserted, "deleted row")} will be restored"
                + (table.Renumbered > 0 ? $", {Words.Number(table.Renumbered)} with a new rowid" : "");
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

    private static void ThrowIfTooLong(OpenArchive archive, LogIndex entryIndex, string sql)
    {
        if (new FileInfo(sql).Length is > SqlBytesMax and var length)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, "too many rows to restore in one transaction")
                {
                    Facts =
                    [
                        $"the SQL script is {Words.Bytes(length)}, but a node accepts at most "
                            + $"{Words.Bytes(SqlBytesMax)}",
                    ],
                    Outcome = Outcome.NotApplied,
                    Hints = [$"graft restore {ShellWord.Of(archive.Url)} --before {entryIndex.Value} --to FILE"],
                }
            );
        }
    }

    private static string Json(string kind, FoundWrite write, IReadOnlyList<RecoveredTable> tables, ulong? index) =>
        JsonText.OfKind(kind, json => Write(json, write, tables, index));

    private static void Write(Utf8JsonWriter json, FoundWrite write, IReadOnlyList<RecoveredTable> tables, ulong? index)
    {
        json.WriteNumber("entry", write.Index);
        json.WriteString("time", RestorePointText.ForScripts(write.Time));
        json.WriteString("statement", write.Text);
        json.WriteStartArray("tables");
        foreach (RecoveredTable table in tables)
        {
            json.WriteStartObject();
            json.WriteString("name", table.Name);
            json.WriteNumber("inserted", table.Inserted);
            json.WriteNumber("updated", table.Updated);
            json.WriteNumber("asBefore", table.There);
            json.WriteNumber("left", table.Left);
            json.WriteNumber("renumbered", table.Renumbered);
            json.WriteNumber("added", table.Added);
            json.WriteString("omission", table.Omission);
            json.WriteStartArray("reasons");
            foreach (string reason in table.Reasons)
            {
                json.WriteStringValue(reason);
            }

            json.WriteEndArray();
            json.WriteStartArray("suspendedTriggers");
            foreach (string trigger in table.SuspendedTriggers)
            {
                json.WriteStringValue(trigger);
            }

            json.WriteEndArray();
            json.WriteEndObject();
        }

        json.WriteEndArray();
        if (index is { } at)
        {
            json.WriteNumber("index", at);
        }
    }
}
