using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Runs the reads that an <see cref="Applier"/> has dequeued, and completes them.</summary>
internal sealed class MachineQueries(
    IStateMachine machine,
    ApplierQueue queue,
    IApplierHost host,
    ApplyProgress progress
)
{
    private const string LostLog =
        "This node has lost its log, and serves no reads until a leader contacts it. Send the read to another node.";

    private readonly List<Task> _concurrent = [];

    /// <summary>The queries from <see cref="StartConcurrent"/> that may still use the state machine.</summary>
    internal IReadOnlyList<Task> Concurrent => _concurrent;

    /// <summary>Starts a query that runs while applying continues. Only the apply loop may call this.</summary>
    internal void StartConcurrent(PendingRead read)
    {
        _concurrent.RemoveAll(static task => task.IsCompleted);
        _concurrent.Add(AnswerConcurrentlyAsync(read));
    }

    /// <inheritdoc cref="ILockingStateMachine.UseOf"/>
    internal QueryUse UseOf(PendingRead read) =>
        read.Query is { } query && machine is ILockingStateMachine locking ? locking.UseOf(query) : QueryUse.Ordinary;

    /// <summary>Starts a call of an open transaction, which need not wait for queued entries. Thread-safe.</summary>
    /// <returns>False if the read must be queued.</returns>
    internal bool TryStartInTransaction(PendingRead read)
    {
        if (UseOf(read) != QueryUse.InTransaction || !queue.TryBeginAtOnce(read))
        {
            return false;
        }

        _ = AnswerConcurrentlyAsync(read);
        return true;
    }

    /// <summary>Starts the queued queries that may run during the current request. Thread-safe.</summary>
    internal void AnswerOvertaking()
    {
        foreach (PendingRead read in queue.TakeOvertaking())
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
            host.ApplierFailed(violation);
        }
    }

    // Only Graft's SQLite state machine can implement the interface.
    private static ValueTask<ReadOnlyMemory<byte>> QueryOwnAsync(
        ILockingStateMachine locking,
        ReadOnlyMemory<byte> query,
        QueryContext context,
        CancellationToken cancellationToken
    )
    {
#pragma warning disable MA0100 // The scope belongs to this thread, and covers only the start of the query.
        using (InlineWork.EnterOwnCode())
        {
            return locking.QueryAsync(query, context, cancellationToken);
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

        bool isAlone = queue.Reads == 0 && (queue.ReadsRunning == 1 || read.Level == ReadConsistencyKind.Local);
        using (InlineWork.EnterOwnCode())
        using (isAlone ? InlineWork.Gather() : default)
        {
            read.TryComplete(applied, result);
        }
    }

    /// <summary>Runs a read. Any failure fails the read, and only an invariant violation is also thrown.</summary>
    internal async ValueTask AnswerAsync(PendingRead read)
    {
        // Read the index first: more entries may be applied while the query runs.
        LogIndex applied = progress.Applied.Index;
        try
        {
            if (read.IsEnded)
            {
                return;
            }

            if (progress.ReadRefusal is { } cause)
            {
                read.TryFail(new ReadFailedException(RejectReason.ApplyHalted, cause.Message));
                return;
            }

            // An on-disk state can outlive the log, which alone records whether this node is a witness. A witness's
            // state has a position but no data.
            if (applied > new LogIndex(1) && host.MayBeWitness && !Planted.WitnessAnswersReads)
            {
                read.TryFail(new ReadFailedException(RejectReason.NoLeader, LostLog));
                return;
            }

            read.Visit?.Invoke(machine);
            if (read.Ask is { } ask)
            {
                await ask(read.Cancellation);
            }

            if (read.Query is not { } query)
            {
                Complete(read, applied, default);
            }
            else if (machine is ILockingStateMachine locking)
            {
                var context = new QueryContext(applied) { Deadline = read.Deadline, Disconnected = read.Disconnected };
                ReadOnlyMemory<byte> result = await QueryOwnAsync(locking, query, context, read.Cancellation);
                Complete(read, context.Applied, result);
            }
            else
            {
                Complete(read, applied, await machine.QueryAsync(query, read.Cancellation));
            }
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
            queue.EndAnswer(read);
        }
    }
}
