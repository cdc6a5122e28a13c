using System.Runtime.ExceptionServices;

namespace Graft;

/// <summary>
/// Awaits concurrent tasks sequentially. Combinators such as <c>Task.WhenAll</c> cannot be used, because they leave the
/// scheduling context.
/// </summary>
internal static class ContextTasks
{
    /// <summary>Waits for all tasks. If any failed, rethrows a real failure in preference to a cancellation.</summary>
    internal static async Task WhenAllAsync(IEnumerable<Task> tasks)
    {
        Exception? failure = null;
        foreach (Task task in (Task[])[.. tasks])
        {
            try
            {
                await task;
            }
#pragma warning disable CA1031 // Rethrown below, after the other tasks have completed.
            catch (Exception exception)
#pragma warning restore CA1031
            {
                failure = failure is null or OperationCanceledException ? exception : failure;
            }
        }

        if (failure is not null)
        {
            ExceptionDispatchInfo.Throw(failure);
        }
    }

    /// <summary>Runs work for each item, starting in order, with a limit on the number running at once.</summary>
    internal static Task ForEachAsync<T>(IReadOnlyList<T> items, int concurrencyMax, Func<T, Task> work)
    {
        int taken = 0;
        return WhenAllAsync(Enumerable.Range(0, Math.Min(concurrencyMax, items.Count)).Select(_ => RunAsync()));

        async Task RunAsync()
        {
            for (int next; (next = Interlocked.Increment(ref taken) - 1) < items.Count; )
            {
                await work(items[next]);
            }
        }
    }

    /// <summary>
    /// Waits for a task until the wait is canceled. <c>Task.WaitAsync</c> would complete on the thread pool.
    /// </summary>
    internal static async Task WaitAsync(Task task, CancellationToken cancellation)
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using CancellationTokenRegistration canceled = cancellation.Register(() => ended.TrySetCanceled(cancellation));
        _ = ForwardAsync();
        await ended.Task;

        async Task ForwardAsync()
        {
            try
            {
                await task;
                ended.TrySetResult();
            }
#pragma warning disable CA1031 // Rethrown to the caller, unless the caller has stopped waiting.
            catch (Exception exception)
#pragma warning restore CA1031
            {
                ended.TrySetException(exception);
            }
        }
    }

    /// <summary>Waits for all tasks and returns their results in order.</summary>
    internal static async Task<T[]> WhenAllAsync<T>(IEnumerable<Task<T>> tasks)
    {
        Task<T>[] all = [.. tasks];
        await WhenAllAsync((IEnumerable<Task>)all);
        var results = new T[all.Length];
        for (int i = 0; i < all.Length; i++)
        {
            results[i] = await all[i];
        }

        return results;
    }
}
