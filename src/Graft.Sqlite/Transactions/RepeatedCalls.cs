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
    private Task<ReadOnlyMemory<byte>>? _answer;

    /// <summary>Runs a call, unless it is a duplicate.</summary>
    /// <param name="number">The call's sequence number, one more than the previous call's.</param>
    /// <param name="run">Runs the call.</param>
    /// <exception cref="TransactionConflictException">
    /// The call is a duplicate, and its result is no longer kept.
    /// </exception>
    internal Task<ReadOnlyMemory<byte>> RunAsync(long number, Func<Task<ReadOnlyMemory<byte>>> run)
    {
        lock (_gate)
        {
            if (number > _number)
            {
                (_number, _answer) = (number, run());
            }

            return number == _number && _answer is { } answer
                ? answer
                : throw new TransactionConflictException(
                    "the answer to a statement was lost; run the transaction again"
                );
        }
    }

    /// <summary>Drops a large cached result once the transaction has been idle for a while.</summary>
    internal void ForgetLong()
    {
        lock (_gate)
        {
            if (_answer is { IsCompletedSuccessfully: true, Result.Length: > ShortBytes })
            {
                _answer = null;
            }
        }
    }
}
