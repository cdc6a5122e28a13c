namespace Graft;

/// <summary>Lets a stopping node wait for its state machine's transactions. Thread-safe.</summary>
/// <param name="isIdle">Returns the value of <see cref="IsIdle"/>.</param>
#pragma warning disable CA1001 // The source has no timer, and so needs no disposal.
internal sealed class TransactionDrain(Func<bool> isIdle)
#pragma warning restore CA1001
{
    private readonly CancellationTokenSource _begun = new();

    /// <summary>How long a shutdown or a planned leadership transfer waits for transactions.</summary>
    internal TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>Canceled once remote clients must begin their transactions on another node.</summary>
    internal CancellationToken Begun => _begun.Token;

    /// <summary>Whether no client depends on this node for a transaction or a partly fetched result.</summary>
    internal bool IsIdle => isIdle();

    /// <summary>Cancels <see cref="Begun"/>. The caller is responsible for the wait.</summary>
    internal void Begin() => _begun.Cancel();
}
