using Graft.Consensus;

namespace Graft;

/// <summary>Chooses the timestamps that a leader writes into new entries (docs/internals/node.md, T1 and T3).</summary>
internal sealed class EntryClock(
    GroupServices services,
    GroupSettings settings,
    RaftCore core,
    ApplyPipeline apply,
    TimeSpan electionTimeout
)
{
    // If the wall clock moves this much relative to the monotonic clock, either the wall clock was adjusted or this
    // turn was delayed.
    private const long JumpMin = TimeSpan.TicksPerSecond / 10;

    // The maximum elapsed time that counts for the first entry after the clock was set back. Log time advances by half
    // of the elapsed time.
    private const long StepMax = TimeSpan.TicksPerSecond;

    private Instant _compareAt;
    private long _distance;
    private TimeSpan _correction;

    // The latest timestamp in the log, and the clock readings when that timestamp was written or first seen.
    private long _latest;
    private long _latestWall;
    private Instant _latestAt;

    internal VoterClocks Voters { get; } = new(services, settings, core);

    /// <summary>
    /// How far this node's wall clock was ahead of most voters' clocks at the last comparison, if that exceeds the
    /// allowed bound; otherwise zero.
    /// </summary>
    internal TimeSpan Excess => _correction < TimeSpan.Zero ? -_correction : TimeSpan.Zero;

    /// <summary>
    /// Returns the timestamp for this turn's entries, corrected if most other clocks disagree with the local one.
    /// </summary>
    internal long Read(Instant now)
    {
        long wall = services.Clock.WallTicks;
        if (now >= _compareAt || Math.Abs(wall - now.Ticks - _distance) > JumpMin)
        {
            Compare(now);
        }

        wall += _correction.Ticks;
        if (apply.LogTime > _latest)
        {
            (_latest, _latestWall, _latestAt) = (apply.LogTime, wall, now);
        }

        long ahead = _latest - wall;
        long passed = Math.Min((now - _latestAt).Ticks, Math.Max(wall - _latestWall, StepMax));

        // During a restore, the state machine's FollowsClock setting is not known yet, so assume true.
        if (apply.FollowsClock || apply.IsRestoring)
        {
            if (ahead > LogClock.CorrectionMin.Ticks)
            {
                return wall;
            }

            // Commands used the wall clock until that clock came within CorrectionMin of the log time. Counting that
            // period would put the log time ahead again, by half of the error that was corrected.
            passed = Math.Min(passed, LogClock.CorrectionMin.Ticks - ahead);
        }

        // Advance at half speed until the wall clock has caught up.
        _latest = ahead > 0 ? _latest + (passed / 2) : wall;
        (_latestWall, _latestAt) = (wall, now);
        return _latest;
    }

    /// <summary>Compares this node's clock with those of the other voters.</summary>
    internal void Compare(Instant now)
    {
        (_compareAt, _distance) = (now + electionTimeout, services.Clock.WallTicks - now.Ticks);
        _correction = Voters.Compare(now);
    }
}
