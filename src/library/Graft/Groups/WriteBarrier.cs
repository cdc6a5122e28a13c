using Graft.Consensus;

namespace Graft;

/// <summary>
/// Marks a position in the leader's queue, and detects when all writes before it have been applied or dropped.
/// </summary>
internal sealed class WriteBarrier(RaftCore core, ApplyPipeline apply, AppendedWrites appended, WriteQueue queue)
{
    private long _last;

    /// <summary>Whether the earlier writes are still in flight.</summary>
    internal bool IsPending { get; private set; }

    /// <summary>Whether the executor has received all of the earlier writes.</summary>
    internal bool IsDispatched => IsLater(queue.FirstWaiting);

    /// <summary>An index that covers the earlier writes; null while some of them aren't in the log.</summary>
    internal LogIndex? Index { get; private set; }

    /// <summary>Moves the barrier behind the writes that have been admitted so far.</summary>
    internal void Set() => (_last, Index, IsPending) = (queue.LastOrdinal, null, true);

    /// <param name="isRunning">False while the pipeline drains.</param>
    /// <returns>An index that covers the earlier writes, if the barrier has just been passed.</returns>
    internal LogIndex? TryPass(bool isRunning)
    {
        if (!IsPending)
        {
            return null;
        }

        // A reset can bring writes back into the queue.
        bool areAppended = isRunning && IsLater(queue.FirstDispatched ?? queue.FirstWaiting);
        Index = areAppended ? Index ?? core.Log.Last.Index : null;
        IsPending = Index is not { } index || apply.Applied < index;
        return IsPending ? null : Index;
    }

    private bool IsLater(QueuedWrite? first) => appended.Voided.Count == 0 && (first is null || first.Ordinal > _last);
}
