namespace Graft.Server;

/// <summary>A transport with resources that a connection must not hold while it waits for the write lock.</summary>
internal interface ILockWaiter
{
    /// <summary>Canceled when the client's connection closes.</summary>
    CancellationToken Disconnected { get; }

    /// <summary>Runs an operation that waits for the write lock.</summary>
    Task WaitAsync(Func<CancellationToken, Task> wait, CancellationToken cancellationToken);
}
