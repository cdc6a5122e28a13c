using System.Collections.Concurrent;

namespace Graft.Supervisor;

/// <summary>Makes a thread follow a synchronous write with a sync, which the supervisor holds like any other.</summary>
/// <remarks>
/// Seccomp suspends a call only before it runs. A <i>stepped</i> thread also stops for the tracer after its calls
/// (<c>PTRACE_SYSCALL</c>). The main loop requests the stepping, and the tracer's thread reports the stops.
/// </remarks>
/// <param name="stops">Stops threads.</param>
/// <param name="injector">Injects the syncs.</param>
internal sealed class WriteStepper(ThreadStops stops, CallInjector injector)
{
    private readonly ConcurrentDictionary<int, Mode> _threads = [];
    private readonly ConcurrentDictionary<int, bool> _processes = [];
    private readonly CallerStatus _stopped = new();
    private volatile bool _hasSteppedProcess;

    private enum Mode
    {
        Requested,
        OneCall,
        AllCalls,
    }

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
    internal static List<int> ListUntracked(int process) =>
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

    /// <summary>Steps all threads of a traced process from now on.</summary>
    internal void StepProcess(int process)
    {
        _hasSteppedProcess = true;
        if (_processes.TryAdd(process, true))
        {
            ProcessFolder.ListNumbers(process, "/task"u8).ForEach(thread => stops.TryRequest(thread));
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
                _processes.ContainsKey(_stopped.Process)
                || (mayBeNew && _stopped.Threads == 1 && ListUntracked(thread).Count > 0)
            )
        )
        {
            (_processes[_stopped.Process], _threads[thread]) = (true, Mode.AllCalls);
        }
    }

    internal void OnCallEnded(int thread, in Registers registers)
    {
        _threads.TryRemove(KeyValuePair.Create(thread, Mode.OneCall));
        if (
            registers.Result > 0
            && IsSynchronousWrite(registers.ToCall(thread), out int descriptor)
            && ProcessFolder.TryExamine(thread, descriptor, out FileStatus file)
            && file.Kind == FileKind.Regular
        )
        {
            injector.Begin(thread, registers, new Sync(descriptor));
        }
    }

    internal void Forget(int thread)
    {
        _threads.TryRemove(thread, out _);
        _processes.TryRemove(thread, out _);
    }

    private static bool IsSynchronous(int thread, int descriptor) =>
        ProcessFolder.TryReadPosition(thread, descriptor, out _, out int flags) && (flags & Linux.Synchronous) != 0;

    // The write has flushed the local disk already, so this is the sync that asks the least of the kernel.
    private sealed class Sync(int descriptor) : Injection
    {
        internal override IEnumerable<Registers> ListCalls(Registers original)
        {
            yield return original.Call(SystemCall.FlushRange, descriptor, 0, 1, Linux.WaitForRange);
            Result = Result < 0 ? Result : original.Result;
        }
    }
}
