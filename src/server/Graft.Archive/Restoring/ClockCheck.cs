using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>Checks that the log's timestamps identify a single state for a requested time.</summary>
/// <remarks>
/// A replay stops before the first entry that is later than the requested time. That is the right place only if the
/// timestamps on both sides are in order. If they aren't, the log doesn't say which clock was wrong.
/// </remarks>
/// <param name="requested">The requested time.</param>
internal sealed class ClockCheck(DateTimeOffset requested)
{
    /// <summary>Leaders smooth out clock corrections up to this size (docs/internals/node.md, T3).</summary>
    internal static readonly TimeSpan Tolerance = LogClock.CorrectionMin;

    // The allowed clock skew between the nodes and the machine that restores.
    private static readonly TimeSpan SkewMax = TimeSpan.FromMinutes(10);

    private DateTimeOffset _latest = DateTimeOffset.UnixEpoch;

    // If the last applied entries are timestamped before an earlier entry: the entry that precedes them.
    private LogIndex? _beforeSetback;

    internal static bool IsFuture(DateTimeOffset time, DateTimeOffset now) => time - now > SkewMax;

    /// <summary>Starts over at a snapshot with the given log time.</summary>
    internal void Reset(DateTimeOffset logTime) => (_latest, _beforeSetback) = (logTime, null);

    /// <summary>Records an applied entry.</summary>
    internal void Applied(in StoredEntry entry)
    {
        if (EntryText.TimeOf(entry.Kind, entry.Payload) is { } time)
        {
            _beforeSetback = _latest - time > Tolerance ? _beforeSetback ?? entry.Id.Index.Previous : null;
            _latest = time > _latest ? time : _latest;
        }
    }

    /// <summary>Checks the place where the replay stopped.</summary>
    /// <exception cref="AmbiguousTimeException">A clock was wrong.</exception>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal async Task VerifyAsync(
        GroupSource source,
        GroupHistory history,
        LogIndex stop,
        DateTimeOffset now,
        CancellationToken cancellation
    )
    {
        if (_beforeSetback is { } setback)
        {
            throw new AmbiguousTimeException(
                $"The timestamps go backwards after entry {setback.Value}.",
                setback,
                stop
            );
        }

        DateTimeOffset? next = null;
        LogIndex? backwards = null;
        LogIndex lastBefore = stop;
        List<ArchivedSegment> later = LogLookahead.After(history, stop);
        int near = LogLookahead.CountNear(later);
        for (int i = 0; i < later.Count; i++)
        {
            // A segment's name has only its latest timestamp, so read the segments on both sides of a step back.
            if (i < near || i == later.Count - 1 || IsTurn(later, i) || IsTurn(later, i + 1))
            {
                await LogLookahead.ReadAsync(
                    source,
                    later[i],
                    i == 0 ? stop : later[i - 1].Last,
                    entry => See(entry.Id.Index, EntryText.TimeOf(entry.Kind, entry.Payload)),
                    cancellation
                );
            }
            else if (later[i].Time.Year > 1)
            {
                See(later[i].Last, later[i].Time);
            }
        }

        if (backwards is { } index)
        {
            throw new AmbiguousTimeException(
                $"Entry {index.Value} has an earlier timestamp than the first write after entry {stop.Value}.",
                stop,
                lastBefore > stop ? lastBefore : index.Previous
            );
        }

        if (next is { } first && IsFuture(first, now))
        {
            throw new AmbiguousTimeException(
                $"The first write after entry {stop.Value} has a timestamp in the future.",
                stop,
                later[^1].Last
            );
        }

        void See(LogIndex entry, DateTimeOffset? time)
        {
            next ??= time;
            backwards ??= next - time > Tolerance ? entry : null;
            lastBefore = time <= requested ? entry : lastBefore;
        }
    }

    // Returns whether the timestamps step back, or pass the requested time, between a segment and its predecessor.
    private bool IsTurn(List<ArchivedSegment> log, int at) =>
        at > 0
        && (log[at - 1].Time - log[at].Time > Tolerance || (log[at - 1].Time <= requested && log[at].Time > requested));
}

/// <summary>Thrown when a wrong clock makes it impossible to tell which state belongs to a time.</summary>
/// <param name="evidence">A sentence that describes the wrong timestamps.</param>
/// <param name="earliest">The last entry of the earliest state that may belong to the time.</param>
/// <param name="latest">The last entry of the latest state that may belong to the time.</param>
internal sealed class AmbiguousTimeException(string evidence, LogIndex earliest, LogIndex latest) : Exception(evidence)
{
    internal LogIndex Earliest => earliest;

    internal LogIndex Latest => latest;
}
