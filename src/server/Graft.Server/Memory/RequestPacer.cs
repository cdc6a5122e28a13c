using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Delays requests whose bodies have arrived, so that only a limited amount is being parsed and encoded at a time.
/// Thread-safe.
/// </summary>
/// <remarks>
/// <see cref="HeapLimit"/> sees only what is already allocated. Without pacing, a burst of requests would all pass its
/// check, and then exhaust the heap with their copies. A write makes its last copies only when it is executed, which
/// may be much later and together with all other writes that have waited for the write lock. Those copies can't be
/// refused, so they stay reserved until the request ends.
/// </remarks>
/// <param name="bytesMax">The memory for copies that requests are about to make.</param>
/// <param name="time">The clock.</param>
internal sealed class RequestPacer(long bytesMax, TimeProvider time)
{
    // A write's uncommitted pages and its log entry. Larger writes use the disk and are appended in parts.
    private const int LaterCopiesPerBody = 2;
    private const long LaterBytesMax = 4 << 20;

    private const int SmallBytesMax = 4 << 10;

    // The decoded values, the encoded command, and its parts or its effects.
    private const int CopiesPerBody = 4;

    // By then the first copies exist, and are measured. A request that waits longer, for example for the write lock,
    // must not delay the lock's holder.
    private static readonly TimeSpan TurnMax = TimeSpan.FromSeconds(1);

    private readonly MemoryBudget _budget = new(bytesMax);

    /// <summary>The limit in which requests reserve their copies, or null if the heap has none.</summary>
    internal HeapLimit? Heap { get; init; } = HeapLimit.OfProcess;

    /// <summary>Waits until a request may be parsed.</summary>
    /// <param name="owner">The client, for fairness.</param>
    /// <param name="bodyBytes">The length of the complete body.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>The turn, to be disposed when the request ends. Null for a small request, which never waits.</returns>
    /// <inheritdoc cref="HeapLimit.Admit" path="/exception"/>
    internal async ValueTask<IDisposable?> WaitAsync(string owner, int bodyBytes, CancellationToken cancellation)
    {
        if (bodyBytes <= SmallBytesMax)
        {
            return null;
        }

        // The largest requests leave room for others. Their large buffers have their own checks.
        long bytes = Math.Min((long)CopiesPerBody * bodyBytes, _budget.PerOwnerMax * 2 / 3);
        if (!_budget.TryReserve(owner, bytes))
        {
            await _budget.ReserveAsync(owner, bytes, cancellation);
        }

        var turn = new Turn(_budget, owner, bytes, time);
        try
        {
            long later = Math.Min((long)LaterCopiesPerBody * bodyBytes, LaterBytesMax);
            turn.Later = Heap?.Admit(later, heldBytes: bodyBytes, RequestStage.Starting) ?? default;

            // The parsed values and the encoded command must fit beside the body.
            Heap?.Admit(2L * bodyBytes, heldBytes: bodyBytes + later, RequestStage.Starting).Dispose();
            return turn;
        }
        catch (RejectedException)
        {
            turn.Dispose();
            throw;
        }
    }

    private sealed class Turn : IDisposable
    {
        private readonly MemoryBudget _budget;
        private readonly string _owner;
        private readonly ITimer _expiry;
        private long _bytes;

        internal Turn(MemoryBudget budget, string owner, long bytes, TimeProvider time)
        {
            (_budget, _owner, _bytes) = (budget, owner, bytes);
            _expiry = time.CreateTimer(static turn => ((Turn)turn!).Release(), this, TurnMax, Timeout.InfiniteTimeSpan);
        }

        internal HeapLimit.Reservation Later { get; set; }

        public void Dispose()
        {
            _expiry.Dispose();
            Release();
            Later.Dispose();
            Later = default;
        }

        private void Release() => _budget.Release(_owner, Interlocked.Exchange(ref _bytes, 0));
    }
}
