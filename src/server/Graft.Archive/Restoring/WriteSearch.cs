using Graft.Consensus;

namespace Graft.Archive;

/// <summary>A search for the archived writes that contain a text.</summary>
/// <param name="Text">The text to find in SQL and bound values, ignoring case and differences in whitespace.</param>
/// <param name="Since">Earlier writes are ignored.</param>
internal sealed record WriteSearch(string Text, DateTimeOffset Since)
{
    // A request that ends after Since may have sent its first parts earlier.
    private static readonly TimeSpan PartsLead = TimeSpan.FromHours(1);

    /// <summary>The most matches to return. The newest ones are kept.</summary>
    internal int MatchesMax { get; init; } = int.MaxValue;

    /// <summary>A longer statement is cut to about this many characters around the match.</summary>
    internal int TextLengthMax { get; init; } = 1 << 20;

    /// <exception cref="ArchiveException">The storage doesn't respond, or the key is missing.</exception>
    internal async Task<WriteSearchResult> RunAsync(
        GroupSource source,
        TimeProvider time,
        CancellationToken cancellation
    )
    {
        var pattern = new TextPattern(Text);
        var matcher = new CommandMatcher(pattern);
        var found = new Queue<MatchedWrite>();
        var matches = new List<LogIndex>();
        LogIndex? effectsFrom = null;
        DateTimeOffset? firstTime = null;
        using var scan = new LogScan(
            source with
            {
                UploadClock = time,
                NeedsWholeLog = true,
            },
            Since.Year > 1 ? Since - PartsLead : Since
        );
        while (await scan.ReadAsync(cancellation) is { } entry)
        {
            cancellation.ThrowIfCancellationRequested();
            firstTime ??= EntryText.TimeOf(entry.Kind, entry.Payload);

            // Unless the first execution is the switch, the switch precedes everything that was read.
            effectsFrom ??=
                EffectsEntry.HeaderOf(entry) is not { } header ? null
                : header.Base == default ? entry.Id.Index
                : LogIndex.Zero;
            if (matcher.Match(entry) is { } write && write.Time >= Since)
            {
                matches.Add(entry.Id.Index);
                string text =
                    write.Text.Length <= TextLengthMax
                        ? write.Text
                        : pattern.Excerpt(write.Text, TextLengthMax / 2) ?? $"{write.Text[..TextLengthMax]}…";
                found.Enqueue(write with { Text = text });
                if (found.Count > MatchesMax)
                {
                    found.Dequeue();
                }
            }
        }

        ArchiveException? later = scan.FindLaterWrites(time.GetUtcNow());
        IReadOnlyList<IndexRange> gaps = scan.Gaps;
        var fates = new EntryFates(source);
        await fates.DecideAsync(matches.FindAll(match => match >= effectsFrom), scan.Histories, cancellation);
        MatchedWrite[] writes =
        [
            .. found
                .Where(write => !fates.Ineffective.Contains(new(write.Index)))
                .Select(write => write with { IsUncertain = fates.Unknown.Contains(new(write.Index)) }),
        ];
        return new(writes, matches.Count(match => !fates.Ineffective.Contains(match)), gaps, later, scan.Unread)
        {
            LateStart = FindLateStart(scan.Histories, firstTime),
            BeforeRecovery = scan.Histories.Skip(1).Max(static each => each.Known?.Last),
        };
    }

    // Describes where the archived log starts, unless that is certainly before the searched period.
    private string? FindLateStart(IReadOnlyList<GroupHistory> histories, DateTimeOffset? firstTime)
    {
        LogIndex? first = histories.SelectMany(static each => each.Pieces).Min(static each => (LogIndex?)each.First);
        if (
            first?.Value == 1
            || firstTime < Since
            || histories.Any(history =>
                history.Pieces.Any(each => each.Time.Year > 1 && each.Time < Since)
                || history.Bases.Any(each => each.Name.Time < Since)
            )
        )
        {
            return null;
        }

        return first is { } entry && firstTime is { } time
            ? $"The archived log starts at entry {entry.Value}, and the search at {time.UtcDateTime:u}. "
                + "Earlier writes were not searched."
            : "The archive has no readable log of that period, so no writes were searched.";
    }
}

/// <summary>A write that contains the search text.</summary>
/// <param name="Index">The log index at which the write took effect.</param>
/// <param name="Time">When the leader accepted the write.</param>
/// <param name="User">The user whose permissions applied, or null if the write was unrestricted.</param>
/// <param name="Text">The SQL text, followed by the bound values.</param>
internal sealed record MatchedWrite(ulong Index, DateTimeOffset Time, string? User, string Text)
{
    /// <summary>Whether the archive can't show that the write took effect.</summary>
    internal bool IsUncertain { get; init; }
}

/// <summary>The writes that a search found, and the parts of the log that it couldn't search.</summary>
/// <param name="Writes">The matches, in log order.</param>
/// <param name="Count">The number of matches, including those beyond <see cref="WriteSearch.MatchesMax"/>.</param>
/// <param name="Gaps">The entries that are missing or unreadable.</param>
/// <param name="LaterWrites">The error for an unusable object that may have the newest writes, if any.</param>
/// <param name="Unread">The errors for unreadable objects. Other objects may have had the same entries.</param>
internal sealed record WriteSearchResult(
    IReadOnlyList<MatchedWrite> Writes,
    long Count,
    IReadOnlyList<IndexRange> Gaps,
    ArchiveException? LaterWrites,
    IReadOnlyList<ArchiveException> Unread
)
{
    /// <summary>
    /// A sentence that says where the archived log starts, if that may be later than the searched period. Every archive
    /// starts somewhere, so this doesn't affect <see cref="IsComplete"/>.
    /// </summary>
    internal string? LateStart { get; init; }

    /// <summary>The last archived entry before the latest recovery from quorum loss, if any.</summary>
    internal LogIndex? BeforeRecovery { get; init; }

    internal bool IsComplete => Gaps.Count == 0 && LaterWrites is null;

    /// <summary>Sentences that say what wasn't searched, and why.</summary>
    internal IEnumerable<string> Warnings =>
        [
            .. LateStart is { } start ? [start] : Array.Empty<string>(),
            .. BeforeRecovery is { } last && Writes.Any(write => write.Index <= last.Value)
                ? [$"Entries up to {last.Value} precede a recovery from quorum loss, which may have discarded them."]
                : Array.Empty<string>(),
            .. Unread
                .Where(each => each != LaterWrites && (Gaps.Count > 0 || each.Error != ArchiveError.WrongKey))
                .Select(static each => each.Message),
            .. Gaps.Select(static gap =>
                $"Entries {gap.First.Value} to {gap.Last.Value} are missing or unreadable, and were not searched."
            ),
            .. Writes.Where(static write => write.IsUncertain).Select(static write => write.Index).ToArray()
                is { Length: > 0 } uncertain
                ?
                [
                    "These entries may not have taken effect, because no readable snapshot and log lead to them: "
                        + $"{string.Join(", ", uncertain)}.",
                ]
                : Array.Empty<string>(),
            .. LaterWrites is { } later
                ? [$"{later.Message} The newest writes may not have been searched."]
                : Array.Empty<string>(),
        ];
}
