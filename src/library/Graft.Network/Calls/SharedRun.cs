namespace Graft.Network;

/// <summary>
/// Single-flight execution: concurrent callers share one run of an operation, and a caller that arrives after the run
/// has completed starts a new one.
/// </summary>
/// <remarks>Thread-safe.</remarks>
/// <typeparam name="T">The result type.</typeparam>
internal sealed class SharedRun<T>
{
    private readonly Lock _gate = new();
    private Task<T>? _running;

    /// <summary>
    /// Joins the run in progress or starts a new one. All callers that join a run receive the same result or exception.
    /// </summary>
    /// <param name="start">
    /// Starts the operation. Runs under a lock, and must not call back into this instance.
    /// </param>
    public Task<T> JoinAsync(Func<Task<T>> start)
    {
        ArgumentNullException.ThrowIfNull(start);
        lock (_gate)
        {
            if (_running is null || _running.IsCompleted)
            {
                using BlockingContext.Scope scope = BlockingContext.Share();
                _running = start();
            }

            return _running;
        }
    }
}
