namespace Graft.Consensus;

/// <summary>
/// Tracks a node's apply progress, and whether the lag is so large that clients would have to wait if the node became
/// leader.
/// </summary>
/// <remarks>
/// Apply time varies widely between entries, so lag is measured in time, using rounds as in <see cref="CatchUp"/>. A
/// round ends when all entries committed at its start are applied.
/// </remarks>
internal sealed class StateLag(bool isSuspect)
{
    private LogIndex _target;
    private Instant _since;
    private bool _isBehind;
    private bool _isSlow = isSuspect;

    /// <summary>Whether the member last reported that its state machine has halted.</summary>
    internal bool IsHalted { get; set; }

    /// <summary>
    /// The last applied index. Higher than any real index if the node has applied everything or doesn't report
    /// progress.
    /// </summary>
    internal LogIndex Applied { get; private set; } = new(ulong.MaxValue);

    /// <summary>
    /// Whether the state machine is far behind: entries remain to be applied, and the current or previous round took at
    /// least an election timeout.
    /// </summary>
    internal bool IsFar(Instant now, TimeSpan electionTimeout) =>
        _isBehind && (_isSlow || now - _since >= electionTimeout);

    /// <summary>Records the state machine's progress.</summary>
    internal void Update(LogIndex applied, LogIndex committed, Instant now, TimeSpan electionTimeout)
    {
        Applied = applied;
        bool wasBehind = _isBehind;
        _isBehind = applied < committed;
        if (!_isBehind)
        {
            _isSlow = false;
        }
        else if (!wasBehind)
        {
            (_target, _since) = (committed, now);
        }
        else if (applied >= _target)
        {
            (_isSlow, _target, _since) = (now - _since >= electionTimeout, committed, now);
        }
    }
}
