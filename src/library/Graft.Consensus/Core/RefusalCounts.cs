namespace Graft.Consensus;

/// <summary>Counts rejected messages by reason and records the last sender of each, for diagnostics.</summary>
/// <remarks>
/// <see cref="StepOutcome.Stale"/> is routine and grows in every healthy cluster, and
/// <see cref="StepOutcome.OtherIncarnation"/> is expected after a restart. The other reasons are worth investigating.
/// </remarks>
internal sealed class RefusalCounts
{
    private readonly ulong[] _counts = new ulong[(int)StepOutcome.Stopped + 1];
    private readonly (NodeId From, Instant At)[] _last = new (NodeId, Instant)[(int)StepOutcome.Stopped + 1];

    internal void Record(StepOutcome outcome, NodeId from, Instant now)
    {
        _counts[(int)outcome]++;
        _last[(int)outcome] = (from, now);
    }

    internal List<RefusalCount> ToList(Instant now)
    {
        var list = new List<RefusalCount>();
        for (int i = 1; i < _counts.Length; i++)
        {
            if (_counts[i] > 0)
            {
                list.Add(new RefusalCount((StepOutcome)i, _counts[i], _last[i].From, now - _last[i].At));
            }
        }

        return list;
    }
}
