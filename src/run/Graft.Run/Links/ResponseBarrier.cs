using Graft.Run.Files;

namespace Graft.Run;

/// <summary>Orders the application's HTTP responses after the files that it wrote before them. Thread-safe.</summary>
/// <remarks>
/// The file barrier requires all earlier hints. A commit follows those hints on the supervisor's connection, but a
/// response can overtake them, so it first waits for a round trip on that connection.
/// </remarks>
/// <param name="files">The run's file barrier.</param>
/// <param name="ping">Asks the supervisor to reply. At most one ping is outstanding.</param>
internal sealed class ResponseBarrier(IFileBarrier files, Action ping) : IFileBarrier
{
    private readonly Lock _gate = new();
    private TaskCompletionSource? _outstanding;
    private TaskCompletionSource? _next;
    private bool _isClosed;

    public async ValueTask<string?> WaitAsync(CancellationToken cancellation)
    {
        Task replied = Task.CompletedTask;
        lock (_gate)
        {
            if (!_isClosed)
            {
                // The reply to an outstanding ping may precede this response's hints.
                replied = (_next ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            }
        }

        SendNext();
        await replied.WaitAsync(cancellation);
        return await files.WaitAsync(cancellation);
    }

    /// <summary>Handles the supervisor's reply to a ping.</summary>
    internal void OnPong()
    {
        lock (_gate)
        {
            _outstanding?.SetResult();
            _outstanding = null;
        }

        SendNext();
    }

    /// <summary>Records that the connection has closed, so no more hints can arrive.</summary>
    internal void Close()
    {
        lock (_gate)
        {
            _outstanding?.SetResult();
            _next?.SetResult();
            (_outstanding, _next, _isClosed) = (null, null, true);
        }
    }

    private void SendNext()
    {
        lock (_gate)
        {
            if (_outstanding is not null || _next is null)
            {
                return;
            }

            (_outstanding, _next) = (_next, null);
        }

        ping();
    }
}
