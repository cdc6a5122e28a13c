using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>One request's lease on the memory budget that all clients share.</summary>
/// <remarks>
/// A request's body and its parsed values must use the same lease. Otherwise, a request that alone exceeds the quota
/// would appear to be waiting for memory that other requests hold.
/// </remarks>
/// <param name="bodies">The memory budget for requests.</param>
/// <param name="owner">The client whose share is charged.</param>
internal sealed class RequestMemoryLease(MemoryBudget bodies, string owner) : IDisposable
{
    private const int BytesPerValue = 100;
    private const int ValuesAtOnce = 1000;

    private int _values;
    private IDisposable? _turn;

    /// <summary>The number of reserved bytes.</summary>
    internal long Held { get; private set; }

    /// <summary>Reserves the given number of bytes.</summary>
    /// <exception cref="RequestRefusedException">
    /// The request alone exceeds a client's quota (status 413), or other requests hold the memory (status 503).
    /// </exception>
    internal void Take(long bytes)
    {
        if (Held + bytes > bodies.PerOwnerMax)
        {
            throw new RequestRefusedException(
                StatusCodes.Status413PayloadTooLarge,
                $"the request needs more than the {bodies.PerOwnerMax} bytes of memory that one client may use; "
                    + "split it into smaller requests"
            );
        }

        if (!bodies.TryReserve(owner, bytes))
        {
            throw new RequestRefusedException(
                StatusCodes.Status503ServiceUnavailable,
                "requests in progress are using too much memory; retry later"
            );
        }

        Held += bytes;
    }

    /// <summary>Reserves memory for parsed values. Two bytes of JSON, such as <c>0,</c>, expand to a hundred.</summary>
    /// <inheritdoc cref="Take" path="/exception"/>
    internal void TakeValues(long count) => Take(count * BytesPerValue);

    /// <summary>Waits until the complete request may be parsed.</summary>
    /// <inheritdoc cref="RequestPacer.WaitAsync" path="/exception"/>
    internal async ValueTask WaitForTurnAsync(RequestPacer pacer, int bodyBytes, CancellationToken cancellation) =>
        _turn ??= await pacer.WaitAsync(owner, bodyBytes, cancellation);

    /// <summary>Accounts for a parsed value, statement or condition.</summary>
    /// <inheritdoc cref="Take" path="/exception"/>
    internal void CountValue()
    {
        if (++_values % ValuesAtOnce == 0)
        {
            TakeValues(ValuesAtOnce);
        }
    }

    /// <summary>Keeps the bytes reserved until a task completes, even if this lease is disposed earlier.</summary>
    internal void KeepUntil(Task end)
    {
        long kept = Held;
        Held = 0;
        _ = end.ContinueWith(
            _ => bodies.Release(owner, kept),
            CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default
        );
    }

    /// <summary>Releases all reserved memory.</summary>
    public void Dispose()
    {
        _turn?.Dispose();
        bodies.Release(owner, Held);
        Held = 0;
    }
}
