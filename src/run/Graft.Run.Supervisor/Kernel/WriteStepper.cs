using System.Collections.Concurrent;

namespace Graft.Run.Supervisor;

/// <summary>Makes a thread follow a synchronous write with a sync, which the supervisor holds like any other.</summary>
/// <remarks>
/// Seccomp suspends a call only before it runs. A <i>stepped</i> thread also stops for the tracer after its calls
/// (<c>PTRACE_SYSCALL</c>). The main loop requests the stepping, and the tracer's thread reports the stops.
/// </remarks>
/// <param name="stops">Stops threads.</param>
/// <param name="injector">Injects the syncs.</param>
/// <param name="isTraced">Whether a tracer is expected.</param>
internal sealed class WriteStepper(ThreadStops stops, CallInjector injector, bool isTraced)
{
    private readonly ConcurrentDictionary<int, Mode> _threads = [];

    // The stepped processes, each with the descriptor that was last found to require the stepping, or -1.
    private readonly ConcurrentDictionary<int, int> _processes = [];

    // The processes of the threads whose current call may create such a descriptor.
    private readonly ConcurrentDictionary<int, int> _opening = [];

    // The processes of the threads in Mode.AllCalls.
    private readonly Dictionary<int, int> _owners = [];
    private readonly Lock _gate = new();
    private readonly CallerStatus _stopped = new();
    private volatile bool _hasSteppedProcess;
    private volatile bool _stepsAll;

    private enum Mode
    {
        Requested,
        OneCall,
        AllCalls,
    }

    internal SendFilter Sends { get; } = new(injector, isNeeded: isTraced);

    internal CallInjector Injector => injector;

    internal bool StepsAll => _stepsAll;

    /// <summary>Returns whether a call writes with O_SYNC, O_DSYNC, RWF_SYNC or RWF_DSYNC.</summary>
    internal static bool IsSynchronousWrite(in Notification call, out int descriptor)
    {
        var kind = (SystemCall)call.Number;
        descriptor = kind switch
        {
            SystemCall.Write
            or SystemCall.WriteAt
            or SystemCall.WriteVector
            or SystemCall.WriteVectorAt
            or SystemCall.WriteVectorAt2
            or SystemCall.SendFile => unchecked((int)call.Argument0),
            SystemCall.Splice or SystemCall.CopyFileRange => unchecked((int)call.Argument2),
            _ => -1,
        };
        return descriptor >= 0
            && (
                (kind == SystemCall.WriteVectorAt2 && (call.Argument5 & Linux.SynchronousWrite) != 0)
                || IsSynchronous(call.Process, descriptor)
            );
    }

    /// <summary>Lists a process's synchronous descriptors whose writes the filter doesn't intercept.</summary>
    private static List<int> ListUntracked(int process) =>
        ProcessFolder
            .ListNumbers(process, "/fd"u8)
            .FindAll(descriptor =>
                !TrackedDescriptors.ReportsAllWrites(descriptor) && IsSynchronous(process, descriptor)
            );

    internal bool IsStepped(int thread) => _threads.TryGetValue(thread, out Mode mode) && mode != Mode.Requested;

    /// <summary>Makes a suspended call arrive again from a stepped thread. Returns false without a tracer.</summary>
    internal bool TryStepCall(CallListener listener, in Notification call)
    {
        _threads.TryAdd(call.Process, Mode.Requested);
        if (stops.TryRestart(listener, call))
        {
            return true;
        }

        _threads.TryRemove(call.Process, out _);
        return false;
    }

    /// <summary>Makes a suspended call arrive again with its thread's signals blocked, or returns false.</summary>
    internal bool TryBlockSignals(CallListener listener, in Notification call) =>
        injector.Find(call.Process) is null && injector.TryRequest(listener, call, new Repetition());

    /// <summary>Steps all threads of a traced process, until no synchronous descriptor requires that.</summary>
    /// <param name="process">The process.</param>
    /// <param name="opener">The thread whose suspended call may create the descriptor, or null if it exists.</param>
    internal void StepProcess(int process, int? opener)
    {
        _hasSteppedProcess = true;
        lock (_gate)
        {
            if (opener is { } caller)
            {
                _opening[caller] = process;
            }

            if (_processes.TryAdd(process, -1))
            {
                ProcessFolder.ListNumbers(process, "/task"u8).ForEach(thread => stops.TryRequest(thread));
            }
        }
    }

    /// <summary>Steps every process for the rest of the run.</summary>
    internal void StepAll()
    {
        lock (_gate)
        {
            if (_stepsAll)
            {
                return;
            }

            // A process that the search misses is new, and finds these flags at its first stop.
            (_stepsAll, _hasSteppedProcess) = (true, true);
            var tree = new ProcessTree();
            tree.Read();
            foreach (int process in tree.Processes.Where(tree.IsDescendant))
            {
                StepProcess(process, opener: null);
            }
        }
    }

    /// <summary>Steps every possible receiver if a call is about to send a synchronous descriptor.</summary>
    internal void OnSending(Notification call)
    {
        // An unreplicated file counts too, because it can be renamed while no process has the descriptor.
        if (
            ProcessFolder.IsHidden(call.Process)
            || SentDescriptors.List(call).Exists(descriptor => IsSynchronousFile(call.Process, descriptor))
        )
        {
            StepAll();
        }
    }

    /// <summary>Begins to step a thread that has stopped for a signal or an event, if that is needed.</summary>
    /// <param name="thread">The thread.</param>
    /// <param name="mayBeNew">Whether this may be the first stop of a process, which inherits descriptors.</param>
    internal void OnStopped(int thread, bool mayBeNew)
    {
        _threads.TryUpdate(thread, Mode.OneCall, Mode.Requested);
        if (
            _hasSteppedProcess
            && _stopped.TryRead(thread)
            && (
                _stepsAll
                || _processes.ContainsKey(_stopped.Process)
                || (
                    mayBeNew
                    && _stopped.Threads == 1
                    && (ListUnwatched(thread).Count > 0 || ProcessFolder.IsHidden(thread))
                )
            )
        )
        {
            _processes.TryAdd(_stopped.Process, -1);
            (_owners[thread], _threads[thread]) = (_stopped.Process, Mode.AllCalls);
        }
    }

    internal void OnCallEnded(int thread, in Registers registers)
    {
        _threads.TryRemove(KeyValuePair.Create(thread, Mode.OneCall));
        if (_owners.TryGetValue(thread, out int process) && !NeedsStepping(process, registers.ToCall(thread)))
        {
            _owners.Remove(thread);
            _threads.TryRemove(thread, out _);
        }

        if (registers.Result <= 0)
        {
            return;
        }

        bool isSynchronous = IsSynchronousWrite(registers.ToCall(thread), out int descriptor);
        if (
            descriptor >= 0
            && (
                ProcessFolder.TryExamine(thread, descriptor, out FileStatus file)
                    ? isSynchronous && file.Kind == FileKind.Regular
                    : ProcessFolder.IsHidden(thread)
            )
        )
        {
            injector.Begin(thread, registers, new Sync(descriptor, isSynchronous));
        }
    }

    internal void Forget(int thread)
    {
        _threads.TryRemove(thread, out _);
        _processes.TryRemove(thread, out _);
        _opening.TryRemove(thread, out _);
        _owners.Remove(thread);
        Sends.Forget(thread);
    }

    private static bool IsSynchronous(int thread, int descriptor) =>
        ProcessFolder.TryReadPosition(thread, descriptor, out _, out int flags) && (flags & Linux.Synchronous) != 0;

    internal static bool IsSynchronousFile(int thread, int descriptor) =>
        IsSynchronous(thread, descriptor)
        && ProcessFolder.TryExamine(thread, descriptor, out FileStatus file)
        && file.Kind == FileKind.Regular;

    /// <summary>Lists the synchronous descriptors that a process can write to or send without being noticed.</summary>
    internal List<int> ListUnwatched(int thread) =>
        Sends.Covers(thread)
            ? ListUntracked(thread)
            : ProcessFolder.ListNumbers(thread, "/fd"u8).FindAll(descriptor => IsSynchronousFile(thread, descriptor));

    // No thread can duplicate and close a descriptor during the search, because it would stop between those calls.
    private bool NeedsStepping(int process, in Notification ended)
    {
        lock (_gate)
        {
            bool mayHaveNone =
                _opening.TryRemove(ended.Process, out _)
                || (SystemCall)ended.Number
                    is SystemCall.Close
                        or SystemCall.CloseRange
                        or SystemCall.Duplicate2
                        or SystemCall.Duplicate3;
            if (
                mayHaveNone
                && !_stepsAll
                && _processes.TryGetValue(process, out int known)
                && (known < 0 || !IsSynchronous(ended.Process, known))
            )
            {
                if (ListUnwatched(ended.Process) is [int found, ..])
                {
                    _processes[process] = found;
                }
                else if (!_opening.Values.Contains(process) && !ProcessFolder.IsHidden(ended.Process))
                {
                    _processes.TryRemove(process, out _);
                }
            }

            return _processes.ContainsKey(process);
        }
    }

    private sealed class Repetition : Injection
    {
        internal override IEnumerable<Registers> ListCalls(Registers original) => [original.Repeat()];
    }

    // The write has flushed the local disk already, so this is the sync that asks the least of the kernel.
    private sealed class Sync(int descriptor, bool isSynchronous) : Injection
    {
        internal override IEnumerable<Registers> ListCalls(Registers original)
        {
            const int GetFlags = 3;
            const int NotSeekable = 29;
            if (!isSynchronous)
            {
                // Only its registers reveal the flags of a process that can't be inspected.
                yield return original.Call(SystemCall.FileControl, descriptor, GetFlags);
                if (Result < 0 || (Result & Linux.Synchronous) == 0)
                {
                    Result = original.Result;
                    yield break;
                }
            }

            yield return original.Call(SystemCall.FlushRange, descriptor, 0, 1, Linux.WaitForRange);
            Result = Result is < 0 and not -NotSeekable ? Result : original.Result;
        }
    }
}
