using Graft.Network;
using Graft.Run.Files;

namespace Graft.Run;

/// <summary>Runs an asynchronous loop that blocks on files, with all of its continuations, on one thread.</summary>
/// <remarks>
/// The thread that completes an await may be applying the log, and must not wait for a large file to be read. On the
/// thread pool, each step would wake another thread.
/// </remarks>
internal sealed class RoundThread : SynchronizationContext, ISubmittingThread
{
    private readonly object _gate = new();
    private readonly Queue<(SendOrPostCallback Callback, object? State)> _queue = [];
    private bool _hasEnded;

    private RoundThread() { }

    internal static Task RunAsync(Func<Task> loop)
    {
        var context = new RoundThread();
        var started = new TaskCompletionSource<Task>(TaskCreationOptions.RunContinuationsAsynchronously);
        context.Post(_ => started.SetResult(context.RunToEndAsync(loop)), null);
        new Thread(context.Run) { IsBackground = true, Name = "file rounds" }.Start();
        return started.Task.Unwrap();
    }

    public override void Post(SendOrPostCallback d, object? state)
    {
        lock (_gate)
        {
            if (!_hasEnded)
            {
                _queue.Enqueue((d, state));
                Monitor.Pulse(_gate);
                return;
            }
        }

        // A batch can still be in flight after the loop was canceled.
#pragma warning disable VSTHRD001 // The base class posts to the thread pool.
        base.Post(d, state);
#pragma warning restore VSTHRD001
    }

    public ValueTask<WriteResult> SubmitAsync(Func<ValueTask<WriteResult>> write)
    {
        // As for a commit, one thread runs the group's turn and writes the local log. That work belongs to no round.
        SetSynchronizationContext(null);
        try
        {
            using (InlineWork.ServeEvent())
            using (InlineWork.GatherInEvent())
            {
#pragma warning disable MA0100 // The scopes belong to this thread, and must end before the write does.
                return write();
#pragma warning restore MA0100
            }
        }
        finally
        {
            SetSynchronizationContext(this);
        }
    }

    private async Task RunToEndAsync(Func<Task> loop)
    {
        try
        {
            await loop();
        }
        finally
        {
            lock (_gate)
            {
                _hasEnded = true;
            }
        }
    }

    private void Run()
    {
        SetSynchronizationContext(this);
        while (Take() is var (callback, state))
        {
            callback(state);
        }
    }

    private (SendOrPostCallback, object?)? Take()
    {
        lock (_gate)
        {
            while (_queue.Count == 0 && !_hasEnded)
            {
                Monitor.Wait(_gate);
            }

            return _queue.Count > 0 ? _queue.Dequeue() : null;
        }
    }
}
