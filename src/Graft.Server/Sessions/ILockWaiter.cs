namespace Graft.Server;

/// <summary>A transport with resources that a connection must not hold while it waits for the write lock.</summary>
internal interface ILockWaiter
{
    /// <summary>Runs an operation that waits for the write lock.</summary>
    Task WaitAsync(Func<CancellationToken, Task> wait, CancellationToken cancellationToken);
}
