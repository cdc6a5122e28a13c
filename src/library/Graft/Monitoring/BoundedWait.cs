namespace Graft;

/// <summary>Limits a caller's wait for a query that other callers share.</summary>
internal static class BoundedWait
{
    /// <summary>Completes when the query completes or fails, or after the timeout. Never throws.</summary>
    internal static async Task ForAsync(Task query, TimeSpan timeout, TimeProvider time)
    {
        using var deadline = new CancellationTokenSource(timeout, time);
        try
        {
            await ContextTasks.WaitAsync(query, deadline.Token);
        }
#pragma warning disable CA1031 // The application's health report may throw. A missing result makes the health unknown.
        catch (Exception)
#pragma warning restore CA1031
        { }
    }
}
