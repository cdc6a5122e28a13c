using Graft.Consensus;

namespace Graft;

/// <summary>Estimates how large a group's state can become on this node's disk, and still be compacted.</summary>
internal sealed class GrowthLimit(DiskGovernor governor, GroupId group, RaftCore core, IDiskStateMachine? machine)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    // Files that nobody accounts for, such as an older snapshot or a VACUUM's copy, lower the estimate for a while.
    private static readonly TimeSpan ConfirmationTime = TimeSpan.FromSeconds(5);

    private Instant _estimateAt = Instant.DistantPast;
    private Instant _reachedAt = Instant.Never;
    private long _logBytes;
    private long _reclaimableBytes;
    private long _reusableBytes;
    private long _fileBytesMax;

    /// <summary>The limit for <see cref="SpaceNeed.StateBytes"/>.</summary>
    internal long StateBytesMax { get; private set; }

    /// <summary>Whether the state can't grow, and has no unused space inside either.</summary>
    internal bool IsReached { get; private set; }

    /// <summary>Whether the limit is reached, or will be unless space is freed.</summary>
    internal bool IsNear => _reachedAt != Instant.Never;

    /// <summary>Makes the next <see cref="Update"/> compute a new estimate.</summary>
    internal void Invalidate() => _estimateAt = Instant.DistantPast;

    /// <summary>Computes a new estimate if one is due, and records the group's usage in the node's ledger.</summary>
    /// <param name="budget">The current budget.</param>
    /// <param name="olderBytes">The size of the snapshots before the newest.</param>
    /// <param name="isInFlux">Whether a large write or a snapshot of unknown extent is partly on the disk.</param>
    /// <param name="now">The current time.</param>
    internal void Update(in DiskBudget budget, long olderBytes, bool isInFlux, Instant now)
    {
        if (now < _estimateAt)
        {
            return;
        }

        _estimateAt = now + Interval;
        long journal = machine?.JournalBytes ?? 0;
        _logBytes = governor.Log.TryMeasure(group, LogIndex.Zero, core.Log.Last.Index) ?? _logBytes;
        (_reclaimableBytes, _reusableBytes) = (_logBytes + journal, machine?.ReusableBytes ?? 0);

        // Space that is only borrowed doesn't lower the previous estimate, but isn't trusted to raise it either.
        long upper = isInFlux ? DiskBudget.Unlimited : Estimate(budget, budget.BorrowedBytes + olderBytes);
        _fileBytesMax = Math.Max(Estimate(budget, 0), Math.Min(_fileBytesMax, upper));
        long growth = Math.Max(0, _fileBytesMax - budget.SnapshotBytes);
        StateBytesMax = machine is { KnowsGrowth: true }
            ? _fileBytesMax
            : budget.SnapshotBytes + growth + _reusableBytes;

        bool isNear = _reusableBytes < budget.Margin / 8 && growth < (IsReached ? budget.Margin : budget.Margin / 8);
        _reachedAt = isNear ? Instant.Earlier(_reachedAt, now + ConfirmationTime) : Instant.Never;
        IsReached = now >= _reachedAt;
        governor.Ledger.Record(
            group,
            new GroupUsage(
                Math.Max(0, budget.StateBytes - budget.PendingBytes),
                journal,
                olderBytes + budget.NewestBytes + (budget.WrittenBytes ?? 0),
                budget.SnapshotCost + budget.PendingBytes,
                growth + _reusableBytes,
                machine?.HistoryAdvice
            )
            {
                Group = group,
                UnsavedBytes =
                    budget.PendingBytes
                    + Math.Max(0, budget.SnapshotBytes - budget.NewestBytes - (budget.WrittenBytes ?? 0)),
            }
        );
    }

    /// <summary>Returns the limit as it will be once this many more bytes have been freed.</summary>
    internal long Estimate(in DiskBudget budget, long freedBytes) =>
        budget.StateBytesMax(
            _reclaimableBytes + freedBytes - governor.Ledger.SumUnsavedBytes(except: group),
            governor.Ledger.LargestSnapshotCost(except: group)
        );

    /// <summary>Records that growth was refused. One oversized write doesn't make the disk full.</summary>
    internal void OnRefused(in DiskBudget budget, Instant now)
    {
        if (_reusableBytes < budget.Margin / 8 && _fileBytesMax - budget.SnapshotBytes < budget.Margin / 2)
        {
            (_reachedAt, IsReached) = (now, true);
        }
    }
}
