namespace Graft.Consensus;

/// <summary>Measures the votes that arrived after our campaigns had ended, since a leader was last known.</summary>
internal sealed class LateVotes
{
    private (ulong Campaign, Instant At)? _asked;

    /// <summary>The time from the request to the last late vote, or zero.</summary>
    internal TimeSpan Delay { get; private set; }

    internal void RecordRequest(ulong campaign, Instant now) => _asked = (campaign, now);

    internal void RecordReply(in Message reply, Instant now)
    {
        if (reply.IsGranted && _asked is { } asked && reply.Sequence == asked.Campaign)
        {
            Delay = now - asked.At;
        }
    }

    internal void Clear() => (_asked, Delay) = (null, TimeSpan.Zero);
}
