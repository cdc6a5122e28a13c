namespace Graft.Run.Files;

/// <summary>Orders a database commit after the files that the application wrote before it. Thread-safe.</summary>
internal interface IFileBarrier
{
    /// <summary>
    /// Waits until a majority has a state of the directories that includes every change before this call. Completes
    /// synchronously if no change is pending.
    /// </summary>
    /// <returns>Null on success. Otherwise the reason for the failure, and the commit must be rejected.</returns>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    ValueTask<string?> WaitAsync(CancellationToken cancellation);

    /// <summary>
    /// Waits likewise, and may send the transaction with the files. The caller must then use its
    /// <see cref="WaitingCommit.Outcome"/>, and must end the run if the wait has failed.
    /// </summary>
    ValueTask<string?> WaitAsync(WaitingCommit? commit, CancellationToken cancellation) => WaitAsync(cancellation);
}
