namespace Graft.Server;

/// <summary>One request's lease on the memory budget that all clients share.</summary>
/// <param name="bodies">The memory budget for requests.</param>
/// <param name="owner">The client whose share is charged.</param>
internal sealed class RequestMemoryLease(MemoryBudget bodies, string owner) : IDisposable
{
    private const int BytesPerValue = 100;
    private const int ValuesAtOnce = 1000;

    private long _held;
    private int _values;
    private IDisposable? _turn;

    /// <summary>Reserves the given number of bytes.</summary>
    /// <exception cref="RequestRefusedException">The budget is exhausted. The client should retry.</exception>
    internal void Take(long bytes)
    {
        if (!bodies.TryReserve(owner, bytes))
        {
            throw new RequestRefusedException(503, "requests in progress are using too much memory; retry later");
        }

        _held += bytes;
    }

    /// <summary>Waits until the complete request may be parsed.</summary>
    /// <inheritdoc cref="RequestPacer.WaitAsync" path="/exception"/>
    internal async ValueTask WaitForTurnAsync(RequestPacer pacer, int bodyBytes, CancellationToken cancellation) =>
        _turn = await pacer.WaitAsync(owner, bodyBytes, cancellation);

    /// <summary>Accounts for a parsed value, statement or condition.</summary>
    /// <inheritdoc cref="Take" path="/exception"/>
    internal void CountValue()
    {
        if (++_values % ValuesAtOnce == 0)
        {
            Take(ValuesAtOnce * BytesPerValue);
        }
    }

    /// <summary>Releases all reserved memory.</summary>
    public void Dispose()
    {
        _turn?.Dispose();
        bodies.Release(owner, _held);
        _held = 0;
    }
}
