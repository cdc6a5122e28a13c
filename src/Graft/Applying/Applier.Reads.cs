using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary><content>Serves queries against the state machine.</content></summary>
internal sealed partial class Applier
{
    // All earlier entries must be committed. A read that needs this entry is submitted only after the entry is
    // reported.
    private async ValueTask CommitBesideReadsAsync(ApplyWork work, EntryId entry)
    {
        _queue.MayOvertake = true;
        try
        {
            AnswerOvertaking();
            await CommitAsync(work, entry);
        }
        finally
        {
            _queue.MayOvertake = false;
        }
    }

    // Runs on any thread, and only starts the queries.
    private void AnswerOvertaking()
    {
        foreach (PendingRead read in _queue.TakeOvertaking())
        {
            _ = AnswerConcurrentlyAsync(read);
        }
    }

    private async Task AnswerConcurrentlyAsync(PendingRead read)
    {
        CallerContext.Leave();
        try
        {
            await AnswerAsync(read);
        }
        catch (InvariantViolationException violation)
        {
            _host.ApplierFailed(violation);
        }
    }

    // Only Graft's SQLite state machine can implement the interface.
    private static ValueTask<ReadOnlyMemory<byte>> QueryOwnAsync(
        ILockingStateMachine machine,
        ReadOnlyMemory<byte> query,
        PendingRead read
    )
    {
#pragma warning disable MA0100 // The scope belongs to this thread, and covers only the start of the query.
        using (InlineWork.EnterOwnCode())
        {
            return machine.QueryAsync(query, read.Deadline, read.Cancellation);
        }
#pragma warning restore MA0100
    }

    // This thread also sends a served read's response, unless other responses are likely to share the write. A local
    // read is usually a transaction's call, for which the other running reads wait.
    private void Complete(PendingRead read, LogIndex applied, ReadOnlyMemory<byte> result)
    {
        if (!read.IsServed)
        {
            read.TryComplete(applied, result);
            return;
        }

        bool isAlone = _queue.Reads == 0 && (_queue.ReadsRunning == 1 || read.Level == ReadConsistencyKind.Local);
        using (InlineWork.EnterOwnCode())
        using (isAlone ? InlineWork.Gather() : default)
        {
            read.TryComplete(applied, result);
        }
    }

    private async ValueTask AnswerAsync(PendingRead read)
    {
        // Read the index first: more entries may be applied while the query runs.
        LogIndex applied = Applied.Index;
        try
        {
            if (read.IsEnded)
            {
                return;
            }

            if ((_wrong ?? (IsRebuilding ? _rebuilding!.Why : null)) is { } cause)
            {
                read.TryFail(new ReadFailedException(RejectReason.ApplyHalted, cause.Message));
                return;
            }

            read.Visit?.Invoke(_machine);
            if (read.Ask is { } ask)
            {
                await ask(read.Cancellation);
            }

            ReadOnlyMemory<byte> result =
                read.Query is not { } query ? default
                : _machine is ILockingStateMachine locking ? await QueryOwnAsync(locking, query, read)
                : await _machine.QueryAsync(query, read.Cancellation);
            Complete(read, applied, result);
        }
        catch (OperationCanceledException canceled)
        {
            read.TryFail(canceled);
        }
        catch (ReadFailedException remoteFailure)
        {
            // The query was served by another node's state machine and failed there.
            read.TryFail(remoteFailure);
        }
        catch (InvariantViolationException violation)
        {
            read.TryFail(new ReadFailedException(RejectReason.Stopping, $"This node has failed: {violation.Message}"));
            throw;
        }
#pragma warning disable CA1031 // Queries don't change state, so only the caller is affected.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            read.TryFail(new QueryFailedException(exception));
        }
        finally
        {
            _queue.EndAnswer(read);
        }
    }
}
