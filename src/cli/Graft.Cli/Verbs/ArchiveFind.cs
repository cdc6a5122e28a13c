using System.CommandLine;
using Graft.Archive;

namespace Graft.Cli;

/// <summary><c>graft archive find</c>: searches an archive for a write.</summary>
internal static class ArchiveFind
{
    // The remainder of 80 columns after the index, the time and a short user name.
    private const int TextWidth = 40;

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        Argument<string> url = ArchiveVerb.Url();
        var text = new Argument<string>("text")
        {
            Description = "Text to search for in SQL statements and bound values",
        };
        var since = new Option<string?>("--since")
        {
            Description =
                "Search only the writes made since this time. Specify a UTC time, or a duration such as 2h for two "
                + "hours ago",
            HelpName = "time",
        };
        var input = new ArchiveInput();
        var verb = new GraftVerb("find", "Search the archive for a write to undo or roll back")
        {
            Arguments = { url, text },
            Options = { since },
            Examples = ["graft archive find /backups/graft \"DELETE FROM orders\" --since 2h"],
            Remarks =
            [
                "The search ignores case and differences in whitespace. The output names the user",
                "who made a write, unless that user had full access to the database. The search",
                "doesn't look inside database files that were uploaded to the cluster, for",
                "example by graft restore. The exit code is 8 if part of the archived log is",
                "missing or unreadable.",
            ],
        };
        input.AddTo(verb);
        return verbs.With(verb, async (run, cancellation) =>
        {
            DateTimeOffset first = run.Typed.GetValue(since) is { } typed
                ? RestorePointText.ReadTime(run, typed, since.Name)
                : DateTimeOffset.MinValue;
            string searched = run.Typed.GetValue(text)!;
            using OpenArchive archive = input.Open(run, run.Typed.GetValue(url)!);
            WriteSearchResult result = await ArchiveFailure.CatchAsync(archive, async () =>
                await new WriteSearch(searched, first).RunAsync(
                    await input.SelectEpochAsync(
                        run,
                        await input.FindSqlAsync(run, archive, cancellation),
                        cancellation
                    ),
                    run.Terminal.Time,
                    cancellation
                )
            );
            foreach (
                string line in result.Warnings.Concat(
                    result.Unread.SelectMany(KeyHints).Distinct(StringComparer.Ordinal)
                )
            )
            {
                run.Inform(line);
            }

            IEnumerable<string> KeyHints(ArchiveException error) =>
                result.IsComplete ? [] : ArchiveFailure.HintsFor(error);

            IReadOnlyList<MatchedWrite> found = result.Writes;
            int exitCode = result.IsComplete ? 0 : (int)FailureCode.Findings;
            await run.Terminal.PrintDataAsync(
                run.IsJson ? Json(result)
                : found.Count == 0 ? ""
                : Table(run, found, searched)
            );
            if (found.Count == 0)
            {
                run.Inform("no matching writes found");
                return exitCode;
            }

            string quotedUrl = archive.Arguments;
            string entry = found is [var only] ? $"{only.Index}" : "ENTRY";
            entry += run.Typed.GetValue(input.EpochOption) is { } epoch ? $" --epoch {epoch}" : "";
            run.Inform($"to see the affected rows: {run.Terminal.Name} archive undo {quotedUrl} {entry} --dry-run");
            run.Inform(
                $"to restore the earlier state: {run.Terminal.Name} restore {quotedUrl} --before {entry} --to FILE"
            );
            return exitCode;
        });
    }

    private static string Table(Invocation run, IReadOnlyList<MatchedWrite> found, string searched) =>
        run.Shape.Of(
            [">entry", "time", "user", "statement"],
            found.Select(write =>
                (IReadOnlyList<string>)
                    [
                        Words.Number(write.Index),
                        RestorePointText.Of(write.Time),
                        write.User ?? "-",
                        run.Format == OutputFormat.Table ? Short(write.Text, searched) : write.Text,
                    ]
            )
        );

    // Shortens the text while keeping the match visible.
    private static string Short(string text, string searched)
    {
        const int Head = 11;
        const int KeptWidth = TextWidth - 4;
        (text, searched) = (FoundWrite.OnOneLine(text), FoundWrite.OnOneLine(searched));
        int at = text.IndexOf(searched, StringComparison.OrdinalIgnoreCase);
        string from = at <= Head || at + searched.Length <= KeptWidth ? text : $"{text[..Head]} ... {text[at..]}";
        return from.Length <= TextWidth ? from : $"{from[..KeptWidth]} ...";
    }

    private static string Json(WriteSearchResult result) => JsonText.OfKind("FoundWrites", json =>
        {
            json.WriteStartArray("writes");
            foreach (MatchedWrite write in result.Writes)
            {
                json.WriteStartObject();
                json.WriteNumber("index", write.Index);
                json.WriteString("time", RestorePointText.ForScripts(write.Time));
                json.WriteString("user", write.User);
                json.WriteString("statement", write.Text);
                if (write.IsUncertain)
                {
                    json.WriteBoolean("uncertain", true);
                }

                json.WriteEndObject();
            }

            json.WriteEndArray();
            json.WriteBoolean("complete", result.IsComplete);
            json.WriteStartArray("warnings");
            foreach (string warning in result.Warnings)
            {
                json.WriteStringValue(warning);
            }

            json.WriteEndArray();
        });
}
