using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>Starts a run's processes under the seccomp filter, and traces and reaps all of them.</summary>
/// <remarks>
/// A seccomp filter applies to the installing thread and to all threads and processes started from there. So one
/// dedicated thread installs the filter and afterwards only starts processes. A second thread waits for their events.
/// It is also their tracer, because <c>ptrace</c> accepts requests only from the thread that attached.
/// </remarks>
internal sealed unsafe class RunProcesses : IDisposable
{
    // __WALL: also wait for traced threads.
    private const int AllChildren = 0x40000000;

    private readonly object _lock = new();
    private readonly ManualResetEventSlim _isInstalled = new();
    private readonly Queue<(StartedProcess Process, Launch Launch)> _toStart = [];
    private readonly Dictionary<int, StartedProcess> _running = [];

    // The exit codes of unknown processes that exited during a start. One of them may be the process being started.
    private readonly Dictionary<int, int> _early = [];
    private readonly CallFilter _filter;
    private readonly SignalTracer _tracer;
    private readonly Action _changed;
    private volatile bool _haveAllExited;
    private volatile int _starts;
    private volatile int _toTrace;
    private int _traceError;
    private int _waitingThread;
    private bool _isStarting;
    private bool _isStartingCommand;
    private Launch? _program;
    private int _listener;
    private IOException? _refusal;

    /// <param name="changed">Called on another thread when a started process exits, and when all have exited.</param>
    /// <param name="tracksWrites">Whether to intercept the writes to ordinary replicated files too.</param>
    /// <param name="isTraced">Whether the processes are to be traced.</param>
    internal RunProcesses(Action changed, bool tracksWrites, bool isTraced)
    {
        _filter = new CallFilter((ulong)Spawner.PathBuffer, tracksWrites, isTraced);
        Stops = new ThreadStops(changed);
        Injector = new CallInjector(Stops);
        Stepper = new WriteStepper(Stops, Injector, isTraced);
        _tracer = new SignalTracer(_filter, Stops, Injector, Stepper);
        _changed = changed;
        new Thread(StartAll) { IsBackground = true, Name = "program" }.Start();
        new Thread(WaitForAll) { IsBackground = true, Name = "processes" }.Start();
    }

    // The values of si_code for SIGCHLD. Any other value means that a signal killed the process.
    private enum ChildEvent
    {
        Exited = 1,
        Trapped = 4,
    }

    internal ThreadStops Stops { get; }

    internal CallInjector Injector { get; }

    internal WriteStepper Stepper { get; }

    /// <summary>The first process, which represents the application.</summary>
    internal StartedProcess Program { get; } = new();

    /// <summary>
    /// Whether the application and all other processes of the run have exited. No more will be started.
    /// </summary>
    internal bool HaveAllExited => _haveAllExited;

    public void Dispose() => _isInstalled.Dispose();

    /// <summary>
    /// Waits until the filter is installed and returns the descriptor on which intercepted calls arrive.
    /// </summary>
    internal int WaitForListener()
    {
        _isInstalled.Wait();
        return _refusal is null ? _listener : throw _refusal;
    }

    /// <summary>Starts the application. The supervisor must already be handling intercepted calls.</summary>
    internal void Begin(Launch program)
    {
        lock (_lock)
        {
            _program = program;
            Monitor.PulseAll(_lock);
        }
    }

    /// <summary>Begins a run without an application, which lasts until <see cref="EndIdle"/>.</summary>
    internal void BeginIdle()
    {
        lock (_lock)
        {
            _starts++;
            Monitor.PulseAll(_lock);
        }
    }

    /// <summary>Ends a run without an application as if the application had exited with this code.</summary>
    internal void EndIdle(int exitCode)
    {
        lock (_lock)
        {
            Program.End(exitCode);
            Monitor.PulseAll(_lock);
        }
    }

    /// <summary>Marks a spawned process if it is a command. Its <c>execve</c> must be suspended.</summary>
    internal void MarkIfCommand(int process)
    {
        lock (_lock)
        {
            if (_isStarting && _isStartingCommand)
            {
                CommandMark.Apply(process);
            }
        }
    }

    /// <summary>
    /// Starts tracing the process that is being spawned, while its <c>execve</c> is suspended. Returns 0 or an errno
    /// value.
    /// </summary>
    internal int Trace(int process)
    {
        lock (_lock)
        {
            // Without a start in progress, the application has happened to use the address that marks a spawn.
            if (!_isStarting)
            {
                return 0;
            }

            _toTrace = process;
            Monitor.PulseAll(_lock);
            while (_toTrace != 0)
            {
                // The signal is lost if it arrives just before the other thread enters waitid, so repeat it.
                ThreadInterrupt.Send(_waitingThread);
                Monitor.Wait(_lock, 1);
            }

            return _traceError;
        }
    }

    /// <summary>Starts a process alongside the application, once the application has been started.</summary>
    internal void Start(StartedProcess process, Launch launch)
    {
        lock (_lock)
        {
            _toStart.Enqueue((process, launch));
            Monitor.PulseAll(_lock);
        }
    }

    /// <summary>Marks a process as failed without attempting to start it.</summary>
    internal void Fail(StartedProcess process, string failure)
    {
        process.End(StartedProcess.NotStarted, failure);
        _changed();
    }

    private void StartAll()
    {
        try
        {
            _listener = _filter.Install();
        }
        catch (IOException failure)
        {
            _refusal = failure;
        }

        _isInstalled.Set();
        while (true)
        {
            (StartedProcess process, Launch launch) = TakeNext();
            StartNext(process, launch);
        }
    }

    private (StartedProcess Process, Launch Launch) TakeNext()
    {
        lock (_lock)
        {
            while (_starts == 0 ? _program is null : _toStart.Count == 0)
            {
                Monitor.Wait(_lock);
            }

            _isStarting = !Program.HasEnded;
            _isStartingCommand = _starts > 0;
            return _starts == 0 ? (Program, _program!) : _toStart.Dequeue();
        }
    }

    private void StartNext(StartedProcess process, Launch launch)
    {
        int id = 0;
        string? failure = "The application has exited.";
        int exitCode = StartedProcess.NotStarted;
        if (_isStarting)
        {
            int error = Spawner.Start(launch, out id);
            failure = error == 0 ? null : launch.Explain(error);
            exitCode = error == Linux.NoEntry ? StartedProcess.NotFound : exitCode;
        }

        if (failure is not null && !launch.IsExecCommand)
        {
            Linux.Write(2, Encoding.UTF8.GetBytes($"graft: {failure}\n"));
        }

        launch.Dispose();
        lock (_lock)
        {
            if (failure is not null)
            {
                process.End(exitCode, failure);
            }
            else if (_early.TryGetValue(id, out exitCode))
            {
                process.End(exitCode);
            }
            else
            {
                _running[id] = process;
                process.Begin(launch.IsExecCommand ? -id : id);
            }

            _early.Clear();
            _isStarting = false;
            _starts++;
            Monitor.PulseAll(_lock);
        }

        _changed();
    }

    private void WaitForAll()
    {
        const int NoChildren = 10;
        lock (_lock)
        {
            Stops.Tracer = _waitingThread = ThreadInterrupt.Enable();
        }

        while (true)
        {
            int starts = _starts;
            if (_toTrace != 0)
            {
                Attach();
            }
            else if (TryWait(out int id, out ChildEvent kind, out int status))
            {
                if (kind == ChildEvent.Trapped)
                {
                    _tracer.Resume(id, status);
                }
                else
                {
                    OnExited(id, kind == ChildEvent.Exited ? status : 128 + status);
                }
            }
            else if (Linux.Error == NoChildren && WaitForStart(starts))
            {
                _haveAllExited = true;
                _changed();
                return;
            }
        }
    }

    private void Attach()
    {
        lock (_lock)
        {
            _traceError = Tracee.Attach(_toTrace);
            _toTrace = 0;
            Monitor.PulseAll(_lock);
        }
    }

    private void OnExited(int id, int exitCode)
    {
        const int DoNotWait = 1;
        _tracer.Forget(id);
        StartedProcess? process;
        lock (_lock)
        {
            if (_running.Remove(id, out process))
            {
                process.End(exitCode);
            }
            else if (_isStarting)
            {
                _early[id] = exitCode;
            }
        }

        // Reap the process only now, because the kernel may then reuse its id.
        Linux.Call(SystemCall.Wait, id, 0, DoNotWait | AllChildren);
        if (process is not null)
        {
            _changed();
        }
    }

    // Called when no child processes were left after the given number of starts. Waits for the next start, and returns
    // true if there will be none.
    private bool WaitForStart(int starts)
    {
        lock (_lock)
        {
            while (_starts == starts && _toTrace == 0 && (_isStarting || !Program.HasEnded))
            {
                Monitor.Wait(_lock);
            }

            return _starts == starts && _toTrace == 0;
        }
    }

    // Waits for an exit or a ptrace stop. Leaves an exited process a zombie, so that its id is not reused yet.
    private static bool TryWait(out int id, out ChildEvent kind, out int status)
    {
        const int Any = 0;
        const int EndedButKept = 0x01000004;
        int* found = stackalloc int[32];
        bool isFound = Linux.Call(SystemCall.WaitForState, Any, 0, (nint)found, EndedButKept | AllChildren) == 0;
        id = found[4];
        kind = (ChildEvent)found[2];
        status = found[6];
        return isFound;
    }
}
