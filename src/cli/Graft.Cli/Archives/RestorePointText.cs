using System.CommandLine;
using System.Globalization;
using Graft.Archive;
using Graft.Consensus;

namespace Graft.Cli;

/// <summary>Parses and formats archive restore points.</summary>
internal static class RestorePointText
{
    private const string Expected =
        "a UTC time such as \"2026-05-03 14:02\" or \"yesterday 14:02\", or a duration such as 2h for two hours ago";

    // The allowed clock skew between this machine and the nodes.
    private static readonly TimeSpan MaxClockSkew = TimeSpan.FromMinutes(10);

    /// <summary>Formats a time for display, in a form that <see cref="ReadTime"/> accepts.</summary>
    internal static string Of(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture);

    /// <summary>Formats a time as ISO 8601, for scripts.</summary>
    /// <remarks>The time is exact, because a restore to a truncated time would stop before the write.</remarks>
    internal static string ForScripts(DateTimeOffset time) =>
        time.UtcDateTime.ToString("O", CultureInfo.InvariantCulture);

    /// <summary>Returns the restore point selected by the two flags, or the newest if neither is set.</summary>
    /// <exception cref="FailureException">Both flags are set, or a value is invalid.</exception>
    internal static RestorePoint Read(Invocation run, Option<string?> before, Option<string?> at) =>
        (EntryNumber.Read(run.Typed.GetValue(before), before.Name), run.Typed.GetValue(at)) switch
        {
            ({ }, { }) => throw Failure.Usage($"{before.Name} and {at.Name} can't be used together"),
            ({ } entry, null) => RestorePoint.Before(entry),
            (null, { } time) => RestorePoint.At(ReadTime(run, time, at.Name)),
            _ => RestorePoint.Newest,
        };

    /// <summary>Parses a date and time, a time of day (the most recent occurrence), or a duration before now.</summary>
    /// <exception cref="FailureException">The value has none of these forms, or is in the future.</exception>
    internal static DateTimeOffset ReadTime(Invocation run, string text, string source)
    {
        DateTimeOffset now = run.Terminal.Time.GetUtcNow();
        DateTimeOffset time = Parse(text.Trim(), now)
            ?? throw Failure.Usage($"{source}: expected {Expected}, found '{text}'");

        // Reject future times. Otherwise a user east of UTC who enters local time would get the newest restore point,
        // including the mistake they want to undo.
        return time <= now + MaxClockSkew
            ? time
            : throw Failure.Usage(
                $"{source}: {Of(time)} is in the future. The current time is {Of(now)}; "
                    + "times without a time zone are interpreted as UTC"
            );
    }

    /// <summary>Explains why a restore point is unavailable, and lists the nearest available ones.</summary>
    internal static Failure Describe(RestorePointUnavailableException missing, OpenArchive archive)
    {
        if (missing.Epochs.Count > 0)
        {
            return DescribeRecovery(missing, archive);
        }

        IndexRange? gap = missing.Answer.Missing?.Entries;
        IndexRange[] restorable = [.. missing.Histories.SelectMany(static history => history.Restorable)];
        if (restorable.Length == 0)
        {
            return new Failure(FailureCode.Refused, "nothing can be restored from the archive")
            {
                Facts =
                [
                    .. Cause(missing),
                    "the archive has no usable base snapshot of the database. If the cluster is running, its leader "
                        + "normally uploads one within minutes",
                ],
                Hints = [.. ArchiveFailure.HintsFor(missing.InnerException), "graft doctor"],
            };
        }

        LogIndex? earlier = missing.Earlier;
        if (missing.IsEndLost)
        {
            return DescribeLostEnd(missing, archive);
        }

        LogIndex? later =
            missing.Answer.Obstacle == RestoreObstacle.NotYet
                ? null
                : restorable
                    .Where(range => gap is null || range.First > gap.Value.Last)
                    .Select(static range => (LogIndex?)range.First)
                    .Min();
        if (missing.Answer.Obstacle == RestoreObstacle.TooOld && later?.Value == 1)
        {
            return new Failure(FailureCode.Refused, "the database didn't exist yet at that time")
            {
                Facts = ["the archive contains every restore point since the database was created"],
                Hints = [$"graft archive {ShellWord.Of(archive.Url)}"],
            };
        }

        return new Failure(FailureCode.Refused, DescribeObstacle(missing.Answer))
        {
            Facts = [.. Cause(missing), .. Nearest("earlier", earlier), .. Nearest("later", later)],
            Hints =
            [
                .. ArchiveFailure.HintsFor(missing.InnerException),
                .. new[] { earlier, later }
                    .OfType<LogIndex>()
                    .Select(entry => $"graft restore {archive.Arguments} --before {entry.Next.Value} --to FILE"),
                $"graft archive {ShellWord.Of(archive.Url)}",
            ],
        };
    }

    /// <summary>Explains that a time doesn't identify a state, and offers the states that it may refer to.</summary>
    internal static Failure Describe(AmbiguousTimeException ambiguous, OpenArchive archive) =>
        new(FailureCode.Refused, "a node's clock was wrong, so that time is ambiguous")
        {
            Facts =
            [
                ambiguous.Message.TrimEnd('.'),
                $"the candidates are the states after entries {Words.Number(ambiguous.Earliest.Value)} - "
                    + Words.Number(ambiguous.Latest.Value),
            ],
            Hints =
            [
                $"graft archive find {archive.Arguments} TEXT, to find the entry of a write",
                .. new[] { ambiguous.Latest, ambiguous.Earliest }
                    .Distinct()
                    .Select(entry => $"graft restore {archive.Arguments} --before {entry.Next.Value} --to FILE"),
            ],
        };

    private static Failure DescribeRecovery(RestorePointUnavailableException missing, OpenArchive archive) =>
        new(FailureCode.Refused, "a recovery from quorum loss makes that restore point ambiguous")
        {
            Facts =
            [
                "each recovery starts a new epoch, which may lack writes of the previous one",
                .. missing.Epochs.Select(static each =>
                    each is { From: { } from, Until: { } until }
                        ? $"epoch {each.Epoch} was in use {(from.Year > 1 ? $"from {Of(from)} " : "")}"
                            + $"until at least {Of(until)}"
                        : $"the archive doesn't show when epoch {each.Epoch} was in use"
                ),
                .. Nearest("earlier", missing.Earlier),
            ],
            Hints =
            [
                .. missing.Epochs.Select(static each => $"add --epoch {each.Epoch}"),
                $"graft archive {ShellWord.Of(archive.Url)} -o wide",
            ],
        };

    private static Failure DescribeLostEnd(RestorePointUnavailableException missing, OpenArchive archive) =>
        new(FailureCode.Findings, "the newest writes can't be restored")
        {
            Facts =
            [
                .. Cause(missing),
                .. missing.Answer.Missing is { Lacking: [var first, ..] } gap
                    ? [$"the archive is missing {Describe(first)}{Between(gap)}"]
                    : Array.Empty<string>(),
                .. missing is { InnerException: null, Following: { } next }
                    ? [$"the log continues in {next}. {GroupListing.StrayAdvice.TrimEnd('.')}"]
                    : Array.Empty<string>(),
                .. Nearest("earlier", missing.Earlier),
            ],
            Hints =
            [
                .. ArchiveFailure.HintsFor(missing.InnerException),
                $"graft restore {archive.Arguments} --allow-older --to FILE, to accept the loss " + "of later writes",
                $"graft archive {ShellWord.Of(archive.Url)}",
            ],
        };

    private static IEnumerable<string> Cause(RestorePointUnavailableException missing) =>
        missing.InnerException is { } cause ? [cause.Message.TrimEnd('.')] : [];

    private static string DescribeObstacle(RestorePlanResult result) =>
        result switch
        {
            { Obstacle: RestoreObstacle.TooOld } =>
                "the requested restore point is older than the oldest one in the archive",
            { Missing: { Lacking: [var first, ..] } gap } =>
                $"the restore point is unavailable because the archive is missing {Describe(first)}{Between(gap)}",
            { Missing: { } gap } =>
                "the restore point is unavailable because the archive has no base snapshot before entry "
                    + $"{Words.Number(gap.Entries.First.Value)}",
            _ => "the requested restore point is newer than the latest one in the archive",
        };

    private static string Between(MissingRestorePoints gap) =>
        gap is { After: { Year: > 1 } after, Before: { } before }
            ? $", written between {Of(after)} and {Of(before)}"
            : "";

    private static string Describe(IndexRange range) =>
        range.First == range.Last
            ? $"entry {Words.Number(range.First.Value)}"
            : $"entries {Words.Number(range.First.Value)} - {Words.Number(range.Last.Value)}";

    private static IEnumerable<string> Nearest(string side, LogIndex? entry) =>
        entry is { } index ? [$"nearest {side} restore point: after entry {Words.Number(index.Value)}"] : [];

    /// <returns>Null if the value is not in a supported format.</returns>
    internal static DateTimeOffset? Parse(string text, DateTimeOffset now)
    {
        const string Ago = " ago";
        string length = text.EndsWith(Ago, StringComparison.Ordinal) ? text[..^Ago.Length] : text;
        if (Durations.TryParse(length, out TimeSpan ago))
        {
            return now - ago;
        }

        // TimeOnly would parse 24:00 as the start of the day instead of its end.
        string[] words = text.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        if (
            words is ["today" or "yesterday", _] or [_]
            && DateTime.TryParseExact(
                words[^1],
                ["H:mm", "H:mm:ss"],
                CultureInfo.InvariantCulture,
                DateTimeStyles.NoCurrentDateDefault,
                out DateTime clock
            )
        )
        {
            var today = new DateTimeOffset(now.UtcDateTime.Date.AddTicks(clock.Ticks), TimeSpan.Zero);
            return words[0] == "yesterday" || (words.Length == 1 && today > now) ? today.AddDays(-1) : today;
        }

        return
            text.Contains('-', StringComparison.Ordinal)
            && DateTimeOffset.TryParse(
                text,
                CultureInfo.InvariantCulture,
                DateTimeStyles.AssumeUniversal,
                out DateTimeOffset time
            )
            ? time
            : null;
    }
}
