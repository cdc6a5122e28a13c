namespace Graft.Storage;

/// <summary>
/// Runs the completions of durable writes on a dedicated thread, so that they don't delay the next fsync.
/// </summary>
/// <remarks>Completions run one at a time, in flush order.</remarks>
internal sealed class CompletionNotifier : IDisposable
{
    private readonly object _gate = new();
    private readonly Thread _thread;

    private List<(LogWrite Write, ILogCompletion Completion, FlushToken Token)> _queue = [];
    private List<(LogWrite Write, ILogCompletion Completion, FlushToken Token)> _notifying = [];
    private bool _isBusy;
    private bool _isStopping;

    internal CompletionNotifier()
    {
        _thread = new Thread(Run) { IsBackground = true, Name = "graft-log-notifier" };
        _thread.UnsafeStart();
    }

    /// <summary>Whether all queued completions have run.</summary>
    internal bool IsIdle
    {
        get
        {
            lock (_gate)
            {
                return !_isBusy && _queue.Count == 0;
            }
        }
    }

    internal void Notify(ReadOnlySpan<(LogWrite Write, ILogCompletion Completion)> writes, FlushToken token)
    {
        lock (_gate)
        {
            foreach ((LogWrite write, ILogCompletion completion) in writes)
            {
                if (completion is not null)
                {
                    _queue.Add((write, completion, token));
                }
            }

            Monitor.PulseAll(_gate);
        }
    }

    /// <summary>Blocks until all queued completions have run.</summary>
    internal void Drain()
    {
        lock (_gate)
        {
            while (_isBusy || _queue.Count > 0)
            {
                Monitor.Wait(_gate);
            }
        }
    }

    /// <summary>Runs the remaining completions and stops the thread.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isStopping = true;
            Monitor.PulseAll(_gate);
        }

        _thread.Join();
    }

    private void Run()
    {
        while (true)
        {
            lock (_gate)
            {
                _isBusy = false;
                Monitor.PulseAll(_gate);
                while (_queue.Count == 0)
                {
                    if (_isStopping)
                    {
                        return;
                    }

                    Monitor.Wait(_gate);
                }

                _isBusy = true;
                (_queue, _notifying) = (_notifying, _queue);
            }

            foreach ((LogWrite write, ILogCompletion completion, FlushToken token) in _notifying)
            {
                completion.Durable(write, token);
            }

            _notifying.Clear();
        }
    }
}
