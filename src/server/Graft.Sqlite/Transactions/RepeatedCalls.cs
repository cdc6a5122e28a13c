namespace Graft.Sqlite;

/// <summary>
/// Deduplicates retried calls. A client that lost a response gets the original result, because a statement must not run
/// twice.
/// </summary>
internal sealed class RepeatedCalls
{
    // Larger results are dropped when idle, because a client retries within seconds. Smaller ones may be kept until the
    // next call.
    private const int ShortBytes = 64 << 10;

    private readonly Lock _gate = new();
    private long _number;
    private Task<ReadOnlyMemory<byte>>? _result;

    /// <summary>Runs a call, unless it is a duplicate.</summary>
    /// <param name="number">The call's sequence number, one more than the previous call's.</param>
    /// <param name="run">Runs the call.</param>
    /// <exception cref="TransactionConflictException">
    /// The call is a duplicate, and the original result has been dropped.
    /// </exception>
    internal Task<ReadOnlyMemory<byte>> RunAsync(long number, Func<Task<ReadOnlyMemory<byte>>> run)
    {
        lock (_gate)
        {
            if (number > _number)
            {
                (_number, _result) = (number, run());
            }

            return number == _number && _result is { } result
                ? result
                : throw new TransactionConflictException("the response to a statement was lost; retry the transaction");
        }
    }

    /// <summary>Drops a large cached result once the transaction has been idle for a while.</summary>
    internal void DropLargeResult()
    {
        lock (_gate)
        {
            if (_result is { IsCompletedSuccessfully: true, Result.Length: > ShortBytes })
            {
                _result = null;
            }
        }
    }
}
