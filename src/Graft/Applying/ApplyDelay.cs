using Graft.Consensus;

namespace Graft;

/// <summary>Lets committed entries gather while nobody waits for them, so that they are applied together.</summary>
/// <remarks>To apply one small entry takes about as long as to apply many, because it wakes the same code.</remarks>
internal sealed class ApplyDelay
{
    /// <summary>So many entries are applied at once.</summary>
    internal const int EntriesMax = 16;

    /// <summary>How long fewer entries wait.</summary>
    internal static readonly TimeSpan Longest = TimeSpan.FromMilliseconds(30);

    private LogIndex _released;

    /// <summary>When the entries that wait are applied.</summary>
    internal Instant NextLook { get; private set; } = Instant.Never;

    /// <summary>The last entry that the state machine is given now.</summary>
    /// <param name="last">The last one that it may have.</param>
    /// <param name="mayWait">Whether nobody waits for the entries.</param>
    /// <param name="now">The present.</param>
    internal LogIndex Limit(LogIndex last, bool mayWait, Instant now)
    {
        if (!mayWait || last <= _released || last.Value - _released.Value >= EntriesMax || now >= NextLook)
        {
            (_released, NextLook) = (last, Instant.Never);
        }
        else if (NextLook == Instant.Never)
        {
            NextLook = now + Longest;
        }

        return _released;
    }
}
