namespace Graft.Consensus;

/// <summary>The append that was sent to find where a member's log matches ours.</summary>
internal sealed class SentProbe
{
    /// <summary>Whether the probe has been sent and no reply has arrived since.</summary>
    internal bool IsInFlight { get; set; }

    /// <summary>The round in which the probe was sent.</summary>
    internal ulong Round { get; set; }

    /// <summary>The last index in the probe.</summary>
    internal LogIndex Last { get; private set; }

    internal long Bytes { get; private set; }

    /// <summary>Records that the probe was sent with entries up to <paramref name="last"/>.</summary>
    internal void MarkSent(LogIndex last, long bytes, ulong round) =>
        (IsInFlight, Last, Bytes, Round) = (true, last, bytes, round);

    internal void Clear() => (IsInFlight, Last, Bytes) = (false, LogIndex.Zero, 0);
}
