using System.Collections.Concurrent;

namespace Graft.Run.Supervisor;

/// <summary>Stops threads of the application at their next return from the kernel.</summary>
/// <remarks>
/// The request is a <c>SIGSTOP</c>, which a thread can't block. The tracer suppresses that signal, so neither the
/// process nor its parent sees a stop ("Signal injection and suppression" in ptrace(2)).
/// </remarks>
/// <param name="stopped">Called on the tracer's thread after each stop.</param>
internal sealed class ThreadStops(Action stopped)
{
    internal const int Signal = 19;

    private readonly object _lock = new();
    private readonly Lock _statusGate = new();
    private readonly CallerStatus _status = new();
    private bool _isHolding;

    /// <summary>The ID of the tracer's thread.</summary>
    internal int Tracer { get; set; } = -1;

    /// <summary>The threads that have stopped. A thread is added before it continues.</summary>
    internal ConcurrentQueue<int> Stopped { get; } = [];

    /// <summary>Asks a thread to stop. Returns false if the supervisor isn't tracing the thread.</summary>
    internal bool TryRequest(int thread)
    {
        lock (_statusGate)
        {
            return _status.TryRead(thread)
                && _status.Tracer == Tracer
                && Linux.Call(SystemCall.KillThread, _status.Process, thread, Signal) == 0;
        }
    }

    /// <summary>Makes a thread stop, and then repeat its suspended call. Returns false if it isn't traced.</summary>
    internal bool TryRestart(CallListener listener, in Notification call)
    {
        // The kernel acts on this result only while a signal is pending, so the request must come first.
        bool isRequested = TryRequest(call.Process);
        if (isRequested)
        {
            listener.Finish(call.Id, -Registers.RestartAlways);
        }

        return isRequested;
    }

    /// <summary>Sets whether threads stay stopped. Otherwise they continue immediately.</summary>
    internal void Hold(bool isHolding)
    {
        lock (_lock)
        {
            _isHolding = isHolding;
            Monitor.PulseAll(_lock);
        }
    }

    /// <summary>Blocks the tracer, and with it every thread that stops, for as long as threads are held.</summary>
    internal void OnStopped(int thread)
    {
        Stopped.Enqueue(thread);
        stopped();
        lock (_lock)
        {
            while (_isHolding)
            {
                Monitor.Wait(_lock);
            }
        }
    }
}
