namespace Graft.Data;

/// <summary>
/// Runs a connection's calls one at a time, in the order in which they were made. This matches
/// <c>Microsoft.Data.Sqlite</c>, whose calls always complete synchronously.
/// </summary>
/// <param name="afterCall">Runs after each call, and may make further calls.</param>
internal sealed class CallSerializer(Action? afterCall = null)
{
    private readonly Lock _gate = new();
    private readonly Queue<TaskCompletionSource> _waiting = new();
    private bool _isTaken;

    /// <summary>Runs a call after all earlier calls have completed.</summary>
    /// <param name="call">The call, which must not make another call on the same connection.</param>
    /// <param name="cancellation">Cancels the wait for the earlier calls.</param>
    internal async Task<T> RunAsync<T>(Func<Task<T>> call, CancellationToken cancellation = default)
    {
        CallerContext.Leave();
        await EnterAsync(cancellation);
        try
        {
            return await call();
        }
        finally
        {
            Exit();
        }
    }

    /// <summary>Runs a call without a result after all earlier calls have completed.</summary>
    internal async Task RunAsync(Func<Task> call, CancellationToken cancellation = default)
    {
        CallerContext.Leave();
        await EnterAsync(cancellation);
        try
        {
            await call();
        }
        finally
        {
            Exit();
        }
    }

    /// <summary>Waits for all earlier calls. Unless the wait is canceled, <see cref="Exit"/> must follow.</summary>
    internal async Task EnterAsync(CancellationToken cancellation)
    {
        TaskCompletionSource turn;
        lock (_gate)
        {
            if (!_isTaken)
            {
                _isTaken = true;
                return;
            }

            turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiting.Enqueue(turn);
        }

        await using CancellationTokenRegistration cancelled = cancellation.UnsafeRegister(
            static (waiting, token) => ((TaskCompletionSource)waiting!).TrySetCanceled(token),
            turn
        );
        await turn.Task;
    }

    /// <summary>Lets the next call run.</summary>
    internal void Exit()
    {
        Release();
        afterCall?.Invoke();
    }

    private void Release()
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
