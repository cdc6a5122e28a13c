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

    // The size of one query that checks restored rows.
    private const int CheckedRowsMax = 1000;
    private const int CheckedBytesMax = 512 * 1024;

    // Truncate the statement, so that the user can still see the rows when confirming.
    private const int StatementLength = 300;

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        Argument<string> url = ArchiveVerb.Url();
        var entry = new Argument<string>("entry") { Description = "The write, from graft archive find" };
        var dryRun = new Option<bool>("--dry-run")
        {
            Description = "Show which rows would come back, and change nothing",
        };
        var yes = new Option<bool>("--yes", "-y") { Description = "Don't ask before the rows are written" };
        var input = new ArchiveInput();
        var verb = new GraftVerb("undo", "Bring back the rows that one write has removed or changed")
        {
            Arguments = { url, entry },
            Options = { dryRun, yes },
            Examples = ["graft archive undo /backups/graft 48214 --dry-run", "graft archive undo /backups/graft 48214"],
            Remarks =
            [
                "Everything that was written since stays. A row that a later write has changed too is",
                "left alone and listed. If a later row has the number of a removed one, that one comes",
                "back under a new number, and what refers to it follows. Rows that the write added stay.",
                "All rows come back in one transaction, or none does. Triggers can still reject a row and",
                "maintain virtual tables such as full-text indexes, but their other writes are suspended.",
            ],
        };
        input.AddTo(verb);
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            LogIndex which = EntryNumber.Read(run.Typed.GetValue(entry), "undo")!.Value;
            bool enforcesKeys = await QueryForeignKeysAsync(run, connection, cancellation);
            using var scratch = new ScratchDirectory();
            using OpenArchive archive = input.Open(run, run.Typed.GetValue(url)!);
            FoundWrite write = await ArchiveFailure.CatchAsync(archive, async () =>
            {
                GroupSource source = await input.FindAsync(run, archive, cancellation, connection.Client.Cluster);
                return await ReplayAsync(run, source, which, scratch, cancellation);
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
                            : $"{plan}{(rows == 0 ? "there is nothing to bring back; " : "")}nothing was changed\n"
                    );
                    return 0;
                }

                await ConfirmAsync(run, plan, isGiven: attempt > 1 || run.Typed.GetValue(yes), cancellation);
                ThrowIfTooLong(archive, which, sql);
                ulong index;
                try
                {
                    index = await DatabaseUpload.SendAsync(run, connection, sql, "the rows", cancellation);
                }
                catch (FailureException refused) when (attempt < AttemptsMax && refused.Failure.Facts.Any(IsConflict))
                {
                    run.Inform("a row that was written meanwhile is in the way; the rows are compared again");
                    continue;
                }

                string missed = await FindMissedAsync(run, connection, tables, index, cancellation);
                rows = tables.Sum(static table => table.Inserted + table.Updated);
                await run.Terminal.Data.WriteAsync(
                    run.IsJson
                        ? Json("Undone", write, tables, index)
                        : $"{missed}{Words.Count(rows, "row")} brought back at index {Words.Number(index)}\n"
                );
                return 0;
            }
        });
    }

    private static bool IsConflict(string error) =>
        error.Contains("constraint failed", StringComparison.Ordinal)
        || error.Contains(RecoveryScript.Outdated, StringComparison.Ordinal);

    // The script skips rows that were written after the comparison. To fail instead would never end on a busy table.
    // Returns the lines that name them.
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
                        table.NoteMissed(batch[at]);
                        lines.Append(TextTable.Clean($"{table.Name}: left alone: {table.Reasons[^1]}")).Append('\n');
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
        string why;
        try
        {
            SqlAnswer answer = await QueryAsync(
                run,
                connection,
                [.. rows.Select(static row => SqlStatement.FromUtf8(Encoding.Latin1.GetBytes(row.Query)))],
                cancellation
            );
            if (answer.FirstFailure is null)
            {
                return answer.Results;
            }

            why = answer.FirstFailure.Message;
        }
        catch (FailureException failed)
        {
            why = failed.Failure.Message;
        }

        throw new FailureException(
            new Failure(
                FailureCode.Error,
                $"the undo was applied at index {Words.Number(index)}, but its rows can't be checked"
            )
            {
                Facts = [why],
                Hints = ["repeat the command with --dry-run to list the rows that were left alone"],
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
        SqlAnswer answer = await QueryAsync(run, connection, [new SqlStatement("PRAGMA foreign_keys")], cancellation);
        return answer.FirstFailure is { } failure
            ? throw new FailureException(FailureMap.OfSql(failure, "", Outcome.NotApplied))
            : answer.Results is [SqlRows { Count: 1 } rows] && rows[0][0].Integer != 0;
    }

    private static async Task<FoundWrite> ReplayAsync(
        Invocation run,
        GroupSource source,
        LogIndex which,
        ScratchDirectory scratch,
        CancellationToken cancellation
    )
    {
        using var progress = new ReplayProgress(run);
        await using GroupReplay replay = progress.Follow(source, scratch.PathOf("replay"));
        await replay.GoToAsync(RestorePoint.Before(which), cancellation);
        await RestoredDatabase.CopyAsync(replay, scratch.PathOf("before.db"), cancellation);
        await replay.GoToAsync(RestorePoint.After(which), cancellation);
        await RestoredDatabase.CopyAsync(replay, scratch.PathOf("after.db"), cancellation);
        return replay.Read is { } entry && FoundWrite.Of(entry) is { } write
            ? write
            : throw new FailureException(
                new Failure(FailureCode.Refused, $"entry {Words.Number(which.Value)} is no write of a client")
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
                new Failure(FailureCode.Error, "the rows can't be compared")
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
        List<string> lines = [$"entry {Words.Number(write.Index)}, {MomentText.Of(write.Time)}: {statement}"];
        foreach (RecoveredTable table in tables)
        {
            lines.AddRange(Lines(table).Select(line => $"  {table.Name}: {line}"));
            lines.AddRange(table.Samples.Select(static sample => $"    {sample}"));
            if (table.Left > 0)
            {
                lines.Add($"  {table.Name}: {Words.Count(table.Left, "row")} left alone");
                lines.AddRange(table.Reasons.Select(static reason => $"    {reason}"));
            }
        }

        // Escape stored data, so that it can't fake output lines or control the terminal.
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
            yield return $"{Words.Count(table.There, "row")} as before already";
        }

        if (table.Added > 0)
        {
            yield return $"{Words.Count(table.Added, "row")} added by the write, which "
                + (table.Added == 1 ? "stays" : "stay");
            if (table.Inserted > 0)
            {
                yield return "if the write has changed keys, these are the removed rows under their new keys. "
                    + "Delete them afterwards";
            }
        }

        if (table.Updated > 0)
        {
            yield return $"{Words.Count(table.Updated, "changed row")} "
                + (table.Updated == 1 ? "becomes what it was" : "become what they were");
        }

        if (table.Inserted > 0)
        {
            yield return $"{Words.Count(table.Inserted, "removed row")} "
                + (table.Inserted == 1 ? "comes back" : "come back")
                + (table.Renumbered > 0 ? $", {Words.Number(table.Renumbered)} of them with a new number" : "");
        }
    }

    private static async Task ConfirmAsync(Invocation run, string plan, bool isGiven, CancellationToken cancellation)
    {
        if (isGiven)
        {
            run.Inform(plan.TrimEnd());
            return;
        }

        var refusal = new Failure(FailureCode.Refused, "bringing rows back needs confirmation")
        {
            Outcome = Outcome.NotApplied,
            Hints = ["add --dry-run to see the plan, or --yes to carry it out"],
        };
        await ConfirmationPrompt.ConfirmAsync(run, $"{plan}Bring these rows back?", refusal, cancellation);
    }

    private static void ThrowIfTooLong(OpenArchive archive, LogIndex which, string sql)
    {
        if (new FileInfo(sql).Length is > SqlBytesMax and var length)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, "these are too many rows for one transaction")
                {
                    Facts = [$"they have {Words.Bytes(length)}, and a node takes {Words.Bytes(SqlBytesMax)} at a time"],
                    Outcome = Outcome.NotApplied,
                    Hints = [$"graft restore {ShellWord.Of(archive.Url)} --before {which.Value} --to FILE"],
                }
            );
        }
    }

    private static string Json(string kind, FoundWrite write, IReadOnlyList<RecoveredTable> tables, ulong? index) =>
        JsonText.OfKind(kind, json => Write(json, write, tables, index));

    private static void Write(Utf8JsonWriter json, FoundWrite write, IReadOnlyList<RecoveredTable> tables, ulong? index)
    {
        json.WriteNumber("entry", write.Index);
        json.WriteString("time", MomentText.ForScripts(write.Time));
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
