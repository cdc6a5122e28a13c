namespace Graft.Simulation.Nodes;

/// <summary>Checks the rules of docs/internals/write-lock.md that can be observed on one node.</summary>
internal sealed class WriteLockOracle(
    Subject subject,
    CommandHistory history,
    string node,
    Action<ExecutionEvent> report
)
{
    // The commits that were admitted while their transactions held the lock, by name.
    private readonly Dictionary<string, LockRequest> _commits = new(StringComparer.Ordinal);

    internal IWriteLock? Lock { get; set; }

    private LockRequest? Holder => Lock?.Status.Holder;

    /// <summary>Called when the leader admits a command while the lock is held.</summary>
    internal void OnAdmitted(string name, LockUse use)
    {
        if (Holder is { State: WriteLockState.Held } holder && holder.Owns(use))
        {
            _commits[name] = holder;
        }
        else
        {
            // The first attempt released the lock. If its session had expired, only this retry is executed.
            _commits.Remove(name);
        }
    }

    /// <summary>Checks rule W3, unless the leader has changed or a reset has changed the earlier writes.</summary>
    internal void OnExecuted(ExecutionId id, string name, ICommandExecutor executor, ReadOnlyMemory<byte> result)
    {
        if (
            _commits.Remove(name, out LockRequest? holder)
            && holder.Term.Value == id.Term
            && (holder.Peer is not null || !holder.IsBehind || holder.Executor == executor)
        )
        {
            report(holder.Peer is null ? ExecutionEvent.HolderCommitted : ExecutionEvent.RemoteHolderCommitted);
            if (holder.Peer is null && holder.IsBehind)
            {
                report(ExecutionEvent.HolderOverlapped);
            }

            history.Require(
                !subject.Pages!.IsConflict(result),
                $"a holder of the write lock has no conflict: {name} on {node}: {subject.ShowAnswer(result)}"
            );
        }
    }

    /// <summary>Checks rule W6.</summary>
    internal void OnApplied(ExecutionId id) =>
        history.Require(
            Holder is not { } holder || holder.Term.Value >= id.Term,
            $"no write lock outlives its term: {node} applies an execution of term {id.Term}, but has an older holder"
        );
}
