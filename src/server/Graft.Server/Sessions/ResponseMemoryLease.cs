using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// A connection's lease on the shared memory budget, held for query results until they are written into a response.
/// </summary>
/// <param name="budget">The memory budget.</param>
/// <param name="owner">The client whose share is charged.</param>
/// <param name="timeout">How long a query waits for memory.</param>
internal sealed class ResponseMemoryLease(MemoryBudget budget, string owner, TimeSpan timeout)
{
    // SQLITE_TOOBIG, also used for a result that exceeds its size limit.
    private const int TooBig = 18;

    private readonly Lock _gate = new();
    private long _held;

    /// <summary>
    /// Runs a linearizable query. Memory is reserved when the query starts, not while waiting for a quorum. Without a
    /// reservation the query is limited to a small result. A query that exceeds this limit waits for memory and runs
    /// again.
    /// </summary>
    /// <exception cref="RequestRefusedException">
    /// No memory became available in time. The query had no effect.
    /// </exception>
    internal async ValueTask<SqlRead> ReadAsync(ISqlDatabase database, SqlQuery query, CancellationToken cancellation)
    {
        int maxBytes = query.AnswerBytesMax;
        bool isReserved = false;
        SqlRead read = await database.QueryAsync(
            query,
            ReserveOrLimit,
            ReadConsistency.Linearizable,
            timeout,
            cancellation
        );
        if (isReserved || read.Answer.Refusal?.Code != TooBig)
        {
            return read;
        }

        await WaitAsync(ReservationFor(maxBytes), cancellation);

        // A local read is enough: the read barrier has passed, and this node's state only moves forward.
        return await database.QueryAsync(query, () => maxBytes, ReadConsistency.Local, timeout, cancellation);

        int ReserveOrLimit()
        {
            isReserved = TryReserve(ReservationFor(maxBytes));
            return isReserved ? maxBytes : Math.Min(ResponseSizes.MaxUnreservedResultBytes, maxBytes);
        }
    }

    /// <summary>
    /// Releases the reservation once the results are written into a response, which is accounted for separately.
    /// </summary>
    internal void Release()
    {
        lock (_gate)
        {
            budget.Release(owner, _held);
            _held = 0;
        }
    }

    private bool TryReserve(long bytes)
    {
        lock (_gate)
        {
            bool isTaken = budget.TryReserve(owner, bytes);
            _held += isTaken ? bytes : 0;
            return isTaken;
        }
    }

    private async ValueTask WaitAsync(long bytes, CancellationToken cancellation)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(timeout);
        try
        {
            await budget.ReserveAsync(owner, bytes, deadline.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new RequestRefusedException(503, "responses in progress are using too much memory; retry later");
        }

        lock (_gate)
        {
            _held += bytes;
        }
    }

    // Twice the size: once as rows and once as rendered text.
    private long ReservationFor(int bytesMax) => Math.Min(2L * bytesMax, budget.PerOwnerMax);
}
