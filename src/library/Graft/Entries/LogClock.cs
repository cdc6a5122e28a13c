using Graft.Consensus;

namespace Graft;

/// <summary>
/// The log time, which every entry with an envelope advances, except a part. The leader keeps a copy to predict the
/// timestamps of entries that are not applied yet.
/// </summary>
/// <param name="Ticks">The timestamp of the last such entry, in 100 ns units since 1970-01-01.</param>
internal readonly record struct LogClock(long Ticks)
{
    /// <summary>
    /// If the log time is ahead of an entry's timestamp by more than this, the leader's clock is considered to have
    /// been corrected. All nodes must use the same value.
    /// </summary>
    internal static readonly TimeSpan CorrectionMin = TimeSpan.FromSeconds(10);

    /// <summary>Returns the log time after an entry with the given leader time.</summary>
    internal LogClock After(long wallTicks)
    {
        // Never go backwards, even if a leader's clock lags the previous leader's. Clamp out-of-range values to the
        // last valid date.
        long lifted = Planted.TimeGoesBack ? wallTicks : Math.Max(Ticks, wallTicks);
        return new LogClock(Math.Clamp(lifted, 0, DateTime.MaxValue.Ticks - DateTime.UnixEpoch.Ticks));
    }

    /// <summary>
    /// Returns what the state machine receives with an entry. Call on the result of <see cref="After"/>.
    /// </summary>
    internal AppliedAt At(LogIndex index, long wallTicks, ulong seed) =>
        new(index, DateTimeOffset.UnixEpoch.AddTicks(Ticks), seed)
        {
            Clock = DateTimeOffset.UnixEpoch.AddTicks(
                Ticks - wallTicks > CorrectionMin.Ticks ? Math.Max(0, wallTicks) : Ticks
            ),
        };
}
