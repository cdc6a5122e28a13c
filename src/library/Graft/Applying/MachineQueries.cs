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
    internal Task[] ListConcurrent()
    {
        lock (_concurrent)
        {
            return [.. _concurrent];
        }
    }

    /// <summary>Starts a query that runs while applying continues. Thread-safe.</summary>
    /// <inheritdoc cref="AnswerAsync" path="/param"/>
    internal void StartConcurrent(PendingRead read, LogIndex? readable = null)
    {
        Task running = AnswerConcurrentlyAsync(read, readable);
        lock (_concurrent)
        {
            _concurrent.RemoveAll(static task => task.IsCompleted);
            _concurrent.Add(running);
        }
    }

    /// <inheritdoc cref="ILockingStateMachine.UseOf"/>
    internal QueryUse UseOf(ReadOnlyMemory<byte>? query) =>
        query is { } bytes && machine is ILockingStateMachine locking ? locking.UseOf(bytes) : QueryUse.Ordinary;

    /// <summary>
    /// Returns the index of the committed state, if it includes an entry and the current thread may read it without
    /// waiting for the apply loop. Thread-safe.
    /// </summary>
    internal LogIndex? FindReadable(LogIndex index) =>
        queue.Readable is var readable
        && readable != LogIndex.Zero
        && readable >= index
        && !host.MayBeWitness
        && !NodeThreads.IsHere
            ? readable
            : null;

    /// <summary>Starts a read on this thread if it needs no commit. Thread-safe.</summary>
    /// <param name="read">The read.</param>
    /// <param name="reported">The last entry that has been reported as applied.</param>
    /// <returns>False if the read must be queued.</returns>
    internal bool TryStartAtOnce(PendingRead read, LogIndex reported)
    {
        // An application's callback must start between two batches of commands.
        if (
            read is { Visit: not null } or { IsServed: false, Ask: not null }
            || FindReadable(reported) is not { } readable
            || !queue.TryBeginAtOnce(read)
        )
        {
            return false;
        }

        StartConcurrent(read, readable);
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

    private async Task AnswerConcurrentlyAsync(PendingRead read, LogIndex? readable = null)
    {
        CallerContext.Leave();
        try
        {
            await AnswerAsync(read, readable);
        }
        catch (InvariantViolationException violation)
        {
            host.ApplierFailed(violation);
        }
    }

    /// <summary>Starts a SQL client's call on this thread, without the queue. Thread-safe.</summary>
    /// <remarks>Pass the call's exception to <see cref="ToReadFailure"/>.</remarks>
    internal ValueTask<ReadOnlyMemory<byte>> StartCallAsync(
        ReadOnlyMemory<byte> query,
        QueryContext context,
        CancellationToken cancellationToken
    ) =>
        progress.ReadRefusal is { } cause
            ? throw new ReadFailedException(RejectReason.ApplyHalted, cause.Message)
            : QueryOwnAsync((ILockingStateMachine)machine, query, context, cancellationToken);

    /// <summary>
    /// Returns the error that a query's caller receives. Queries don't change state, so only an invariant violation
    /// also fails the node.
    /// </summary>
    internal Exception ToReadFailure(Exception exception)
    {
        if (exception is InvariantViolationException violation)
        {
            host.ApplierFailed(violation);
        }

        return Describe(exception);
    }

    private static Exception Describe(Exception exception) =>
        exception switch
        {
            OperationCanceledException or ReadFailedException => exception,
            InvariantViolationException => new ReadFailedException(
                RejectReason.Stopping,
                $"This node has failed: {exception.Message}"
            ),
            _ => new QueryFailedException(exception),
        };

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
    /// <param name="read">The read.</param>
    /// <param name="readable">The committed index, if the read has bypassed the apply loop.</param>
    internal async ValueTask AnswerAsync(PendingRead read, LogIndex? readable = null)
    {
        // Read the index first: more entries may be applied while the query runs.
        LogIndex applied = readable ?? progress.Applied.Index;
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
                var context = new QueryContext(applied) { Deadline = read.Deadline };
                ReadOnlyMemory<byte> result = await QueryOwnAsync(locking, query, context, read.Cancellation);
                Complete(read, context.Applied, result);
            }
            else
            {
                Complete(read, applied, await machine.QueryAsync(query, read.Cancellation));
            }
        }
        catch (Exception exception)
        {
            read.TryFail(Describe(exception));
            if (exception is InvariantViolationException)
            {
                throw;
            }
        }
        finally
        {
            queue.EndAnswer(read);
        }
    }
}
