using Graft.Consensus;

namespace Graft;

/// <summary>Delays committed entries that no caller is waiting for, so that they are applied in one batch.</summary>
/// <remarks>
/// Applying one small entry takes about as long as applying many, because the cost of waking the applier is the same.
/// </remarks>
internal sealed class ApplyDelay
{
    /// <summary>The number of waiting entries that ends the delay.</summary>
    internal const int EntriesMax = 16;

    /// <summary>The maximum delay for a smaller batch.</summary>
    internal static readonly TimeSpan Longest = TimeSpan.FromMilliseconds(30);

    private LogIndex _released;

    /// <summary>The time at which the delayed entries are due to be applied.</summary>
    internal Instant NextDeadline { get; private set; } = Instant.Never;

    /// <summary>Returns the last entry to submit to the state machine now.</summary>
    /// <param name="last">The last entry that may be applied.</param>
    /// <param name="mayWait">True if no caller is waiting for the entries.</param>
    /// <param name="now">The current time.</param>
    internal LogIndex Limit(LogIndex last, bool mayWait, Instant now)
    {
        if (!mayWait || last <= _released || last.Value - _released.Value >= EntriesMax || now >= NextDeadline)
        {
            (_released, NextDeadline) = (last, Instant.Never);
        }
        else if (NextDeadline == Instant.Never)
        {
            NextDeadline = now + Longest;
        }

        return _released;
    }
}
