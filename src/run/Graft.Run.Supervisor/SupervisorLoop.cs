using System.Net.Sockets;

namespace Graft.Run.Supervisor;

/// <summary>
/// The single thread that handles the application's system calls and communicates with the node. While the application
/// runs, the loop blocks only on local file I/O and while waiting for the next event. Typical commits allocate nothing,
/// so they are not delayed by garbage collection.
/// </summary>
internal sealed unsafe class SupervisorLoop : IDisposable
{
    // The poll intervals while processes are being killed, and before the run begins.
    private const int SoonMilliseconds = 10;
    private const int IdleMilliseconds = 1000;

    private readonly NodeSocket _node;
    private readonly SupervisorOptions _options;
    private readonly ShutdownTimeouts _timeouts;
    private readonly GuardedDatabases _databases;
    private readonly RunProcesses _processes;
    private readonly ExecCommands _commands;
    private readonly CallListener _listener;
    private readonly CallRefusals _refusals;
    private readonly ProgramCalls _calls;
    private readonly WriteTracker? _tracker;
    private readonly OpenFilesWatch _openFiles;
    private readonly LeaseClock _lease;
    private readonly int _wake;
    private bool _hasBegun;
    private bool _isListening = true;
    private bool _isStopping;
    private bool _isExitHandled;
    private bool _haveAllExited;
    private volatile bool _isOver;
    private long _nextPoll;
    private long _allocated;
    private long _killAt = long.MaxValue;

    internal SupervisorLoop(SupervisorOptions options, ShutdownTimeouts timeouts, NodeSocket node)
    {
        _options = options;
        _timeouts = timeouts;
        _node = node;
        var roots = new RunRoots(options.Roots, options.Databases, ExcludePatterns.Parse(options.Excludes));
        _wake = (int)Linux.Call(SystemCall.Event, 0, Linux.CloseOnExecute);
        _processes = new RunProcesses(Wake, options.TracksWrites, ProcessCalls.ExpectsTracer);
        _listener = new CallListener(_processes.WaitForListener());
        _refusals = new CallRefusals(_listener, node);
        var held = new HeldCalls(_listener, _processes.Stops, _processes.Injector);
        _databases = new GuardedDatabases(
            new GuardOptions(
                options.Databases,
                options.Replicated,
                options.Rules,
                options.KeepsWal,
                options.TimersStarted
            ),
            held,
            node,
            roots
        );
        _tracker = options.TracksWrites
            ? new WriteTracker(
                _listener,
                held,
                _databases,
                roots,
                _processes.Stops,
                _processes.Stepper,
                node,
                _refusals.Report
            )
            : null;
        _calls = new ProgramCalls(_listener, held, _databases, roots, _processes, _refusals, node, _tracker);
        _commands = new ExecCommands(_processes, _databases, node, roots.HasDirectories);
        _openFiles = new OpenFilesWatch(_databases.FindPath, Wake);
        _lease = new LeaseClock(EndWithLease);
    }

    private static long Now => Environment.TickCount64;

    private int PollMilliseconds => _calls.HasDelayed ? SoonMilliseconds : _databases.PollMilliseconds;

    public void Dispose()
    {
        _databases.Dispose();
        _processes.Dispose();
        _tracker?.Dispose();
    }

    /// <summary>Sends a signal to the application, if it is running.</summary>
    internal void Signal(int signal) => _processes.Program.Signal(signal);

    /// <summary>Runs the application until all of its processes have exited, and returns its exit code.</summary>
    internal int Run()
    {
        // The application's intercepted calls wait for this thread. The application's processes are started by another
        // thread and do not inherit this setting.
        TimeSlice.Shorten();
        _node.SendHello(_options.Run);
        while ((!HaveAllExited() || IsSettling()) && (_hasBegun || !_isOver))
        {
            Wait();
            ReadNode();
            PollTracker();
            PollDatabases();
            ReportCommands();
            ReportFindings();
            End();
        }

        _node.Drain(_timeouts.Drain);
        _commands.ReportOutcomes(isLast: true);

        // A run that is stopped before its application starts has not failed.
        int exitCode = _hasBegun ? _processes.Program.ExitCode : 128 + Linux.Terminate;
        if (_processes.Program.Failure is { } failure)
        {
            _node.SendFailed(failure);
        }

        _node.Log(LogLevel.Debug, Summarize());
        _node.SendEnded(exitCode);
        _node.Drain(_timeouts.Drain);
        return exitCode;
    }

    private bool HaveAllExited()
    {
        if (!_haveAllExited && _processes.HaveAllExited)
        {
            _haveAllExited = true;
            _databases.OnProcessesExited();
            SchedulePoll();
        }

        return _haveAllExited;
    }

    // A majority may have a commit that the application's processes never saw. They continued without that commit, so
    // it must be reverted before the supervisor exits, or it would appear in the next run.
    private bool IsSettling() => !_isOver && Now < _killAt && (_databases.IsUnsettled || _commands.HasUnreported);

    private void Wait()
    {
        const short Readable = 1;
        const short Writable = 4;
        const short HungUp = 16;
        Awaited* files = stackalloc Awaited[3];

        // While the node isn't reading, calls wait in the kernel, because their hints must not be dropped.
        files[0] = new Awaited { File = _isListening && !_node.IsCongested ? _listener.File : -1, Events = Readable };
        short ofNode = _node.HasOutput ? (short)(Readable | Writable) : Readable;
        files[1] = new Awaited { File = _node.File, Events = ofNode };
        files[2] = new Awaited
        {
            File = _wake,
            Events = Readable,
            Found = 0,
        };
        int timeout = Math.Min(_tracker?.PollMilliseconds ?? IdleMilliseconds, IdleMilliseconds);
        Linux.Call(SystemCall.Poll, (nint)files, 3, (nint)Math.Clamp(_nextPoll - Now, 0, timeout));
        if ((files[0].Found & Readable) != 0 && _listener.TryReceive(out Notification call))
        {
            _calls.Handle(call);
            SchedulePoll();
        }

        _isListening &= (files[0].Found & HungUp) == 0;
        if ((files[1].Found & Writable) != 0)
        {
            _node.Flush();
            _databases.Send();
        }

        if ((files[1].Found & ~Writable) != 0)
        {
            _node.Receive();
        }

        if (files[2].Found != 0)
        {
            ulong count;
            Linux.Call(SystemCall.Read, _wake, (nint)(&count), sizeof(ulong));
        }
    }

    private void ReadNode()
    {
        while (_node.TryTake(out MessageHeader message))
        {
            bool isYes = message.Flags == MessageHeader.Yes;
            switch ((NodeMessage)message.Kind)
            {
                case NodeMessage.Lease when message.Number == 0:
                    _isOver = true;
                    break;
                case NodeMessage.Lease:
                    _lease.Extend((long)message.Number);
                    _calls.LegacyHints.IsEnabled = !isYes && _tracker is not null;
                    _nextPoll = _hasBegun ? _nextPoll : 0;
                    break;
                case NodeMessage.Decision:
                    _databases.Decide(message.Number, isYes);
                    _commands.Decide(message.Number, isYes);
                    _tracker?.Handle(message);
                    SchedulePoll();
                    break;
                case NodeMessage.Settle or NodeMessage.Pause or NodeMessage.Resume or NodeMessage.TakeWritten:
                    // Released calls continue before the next pause, which may have arrived already.
                    _tracker?.Handle(message);
                    PollTracker();
                    break;
                case NodeMessage.WatchQuiet:
                    _tracker?.Handle(message);
                    break;
                case NodeMessage.PartHandled:
                    _node.OnPartHandled();
                    _databases.Send();
                    break;
                case NodeMessage.Ping:
                    _node.SendPong();
                    break;
                case NodeMessage.Rules:
                    _databases.SetRules((int)message.Number);
                    break;
                case NodeMessage.Majority:
                    SetMajority(isYes);
                    break;
                case NodeMessage.Signal:
                    _processes.Program.Signal((int)message.Number);
                    break;
                case NodeMessage.Stop:
                    _isStopping = true;
                    _processes.Program.Signal(_options.StopSignal);
                    _killAt = Math.Min(_killAt, Now + (long)message.Number);
                    _isOver |= !_hasBegun;
                    EndIdle(0);
                    break;
                case NodeMessage.Execute:
                    // The kernel closes the connection instead of passing it if this process has no free descriptor.
                    if (_node.TryTakeFile(out int connection))
                    {
                        _commands.Execute(new Socket(new SafeSocketHandle(connection, ownsHandle: true)));
                    }

                    break;
                default:
                    throw new IOException($"Protocol error: the node sent a message of unknown kind {message.Kind}.");
            }
        }

        _isOver |= _node.IsClosed;
    }

    private void PollTracker()
    {
        // A pause can block the thread that reaps the processes.
        if (_isOver)
        {
            _tracker?.Resume();
        }

        while (!_isOver && _tracker is not null && _tracker.Released.TryDequeue(out Notification call))
        {
            _calls.Handle(call);
            SchedulePoll();
        }

        _tracker?.Poll();
    }

    private void SchedulePoll() => _nextPoll = Math.Min(_nextPoll, Now + PollMilliseconds);

    private void SetMajority(bool hasMajority)
    {
        _databases.SetMajority(hasMajority);
        _node.Log(
            hasMajority ? LogLevel.Information : LogLevel.Warning,
            hasMajority
                ? "Quorum restored: the application's writes resume."
                : "Quorum lost: the application's writes are blocked, as if another writer had locked the "
                    + "database. Reads continue."
        );

        _nextPoll = 0;
    }

    private void PollDatabases()
    {
        if (Now < _nextPoll)
        {
            return;
        }

        if (!_lease.HasBegun)
        {
            _nextPoll = Now + IdleMilliseconds;
            return;
        }

        _calls.RetryDelayed();
        _databases.Poll();
        _nextPoll = Now + PollMilliseconds;
        if (!_hasBegun && !_databases.IsUnsettled && !_isOver)
        {
            Begin();
        }
    }

    private void Begin()
    {
        _hasBegun = true;
        _allocated = GC.GetAllocatedBytesForCurrentThread();
        _node.SendStarted();
        if (_options.IsIdle)
        {
            _processes.BeginIdle();
        }
        else
        {
            _processes.Begin(Launch.Program(_options.Command, _options.StopSignal));
        }

        _openFiles.Begin();
    }

    // In a run without an application, the commands get SIGTERM and the node's timeout, as the application would.
    private void EndIdle(int exitCode)
    {
        if (_options.IsIdle && _hasBegun && !_isExitHandled)
        {
            _isExitHandled = true;
            _allocated = GC.GetAllocatedBytesForCurrentThread() - _allocated;
            _processes.EndIdle(exitCode);
            ProcessTree.Signal(Linux.Terminate);
        }
    }

    private void ReportCommands()
    {
        _commands.ReportOutcomes(isLast: false);
        if (_commands.HasUnreported)
        {
            SchedulePoll();
        }
    }

    private void ReportFindings()
    {
        while (_openFiles.Found.TryDequeue(out string? writer))
        {
            _node.SendFound(Finding.OutsideWriter, writer);
        }
    }

    // The first process represents the application, as in a container. When that process exits, any remaining processes
    // are terminated. During a stop they get the stop signal and the rest of the timeout, because the first process may
    // be a shell that exits at once and leaves the server to shut down.
    private void End()
    {
        if (_processes.Program.HasEnded && !_isExitHandled)
        {
            _isExitHandled = true;
            _allocated = GC.GetAllocatedBytesForCurrentThread() - _allocated;
            _killAt = _isStopping ? _killAt : Now + _timeouts.LeftBehind;
            if (ProcessTree.Stop(_isStopping ? _options.StopSignal : Linux.Terminate) is > 0 and int count)
            {
                _node.Log(
                    LogLevel.Information,
                    $"The application exited and left {count} processes running. Terminating them."
                );
            }
        }

        if (_isOver || Now >= _killAt)
        {
            ProcessTree.Signal(Linux.Kill);
            EndIdle(128 + Linux.Kill);
            _nextPoll = Math.Min(_nextPoll, Now + SoonMilliseconds);
        }
        else if (_killAt != long.MaxValue)
        {
            _nextPoll = Math.Min(_nextPoll, _killAt);
        }
    }

    // Runs on the lease thread. The main loop should then exit, but a hung disk can prevent that, so force the process
    // to exit.
    private void EndWithLease()
    {
        _options.TimersStarted?.Wait();
        _isOver = true;
        Wake();
        ProcessTree.End();
        Thread.Sleep(_timeouts.ForcedExit);
        Linux.Call(SystemCall.Exit, SupervisorCommand.Failed);
    }

    private void Wake()
    {
        ulong one = 1;
        Linux.Call(SystemCall.Write, _wake, (nint)(&one), sizeof(ulong));
    }

    private string Summarize() =>
        $"Run {_options.Run} finished: {_databases.Commits} commits replicated, {_databases.Repairs} repairs of the "
        + $"replicated copy, {_refusals.Count + _databases.Refused} system calls rejected, {_allocated} "
        + "bytes allocated by "
        + "the supervisor's main loop.";

    private struct Awaited
    {
        internal int File;
        internal short Events;
        internal short Found;
    }
}
