using Graft.Client;

namespace Graft.Data;

/// <summary>
/// Runs a connection's calls one at a time, in the order in which they were made. This matches
/// <c>Microsoft.Data.Sqlite</c>, whose calls always complete synchronously.
/// </summary>
internal sealed class CallSerializer
{
    private readonly Lock _gate = new();
    private readonly Queue<TaskCompletionSource> _waiting = new();
    private bool _isTaken;

    /// <summary>Runs a call after all earlier calls have completed.</summary>
    /// <param name="call">The call, which must not make another call on the same connection.</param>
    /// <param name="cancellation">Cancels the wait for the earlier calls.</param>
    internal Task<T> RunAsync<T>(Func<Task<T>> call, CancellationToken cancellation = default)
    {
        TaskCompletionSource? turn = null;
        lock (_gate)
        {
            if (_isTaken)
            {
                turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                _waiting.Enqueue(turn);
            }

            _isTaken = true;
        }

        return SyncOverAsync.RunAsync(() => RunAsync(turn, call, cancellation));
    }

    /// <summary>Runs a call without a result after all earlier calls have completed.</summary>
    internal Task RunAsync(Func<Task> call, CancellationToken cancellation = default) =>
        RunAsync(
            async () =>
            {
                await call();
                return true;
            },
            cancellation
        );

    private async Task<T> RunAsync<T>(TaskCompletionSource? turn, Func<Task<T>> call, CancellationToken cancellation)
    {
        if (turn is not null)
        {
            await using CancellationTokenRegistration cancelled = cancellation.UnsafeRegister(
                static (waiting, token) => ((TaskCompletionSource)waiting!).TrySetCanceled(token),
                turn
            );
            await turn.Task;
        }

        try
        {
            return await call();
        }
        finally
        {
            End();
        }
    }

    private void End()
    {
        lock (_gate)
        {
            while (_waiting.TryDequeue(out TaskCompletionSource? next))
            {
                // Skip waiters that were canceled.
                if (next.TrySetResult())
                {
                    return;
                }
            }

            _isTaken = false;
        }
    }
}
