using System.Collections.Concurrent;
using System.Runtime.InteropServices;

namespace Graft.Run.Supervisor;

/// <summary>Executes each <see cref="Injection"/>, by changing the registers of a stopped thread.</summary>
/// <remarks>
/// The thread's signals are blocked meanwhile, so none of the application's code runs between the calls. The main loop
/// may request and find injections, and report clones. All other methods are for the tracer's thread.
/// </remarks>
/// <param name="stops">Stops threads.</param>
internal sealed class CallInjector(ThreadStops stops)
{
    /// <summary>CLONE_FILES.</summary>
    internal const uint SharesFiles = 0x400;

    /// <summary>CLONE_THREAD.</summary>
    internal const uint IsThread = 0x10000;

    private readonly ConcurrentDictionary<int, (Notification Call, Injection Injection)> _requested = [];
    private readonly ConcurrentDictionary<int, Running> _running = [];
    private volatile bool _hasSharedTables;

    /// <summary>Whether any two processes have ever shared a descriptor table, as threads do.</summary>
    internal bool HasSharedTables => _hasSharedTables;

    /// <summary>Returns the injection that a thread is executing, or null.</summary>
    internal Injection? Find(int thread) => _running.TryGetValue(thread, out Running? found) ? found.Injection : null;

    /// <summary>
    /// Replaces a suspended call with an injection, or returns false if the thread isn't traced. If a signal handler
    /// runs first, the injection is dropped, and the call arrives again.
    /// </summary>
    internal bool TryRequest(CallListener listener, in Notification call, Injection injection)
    {
        _requested[call.Process] = (call, injection);
        if (stops.TryRestart(listener, call))
        {
            return true;
        }

        _requested.TryRemove(call.Process, out _);
        return false;
    }

    /// <summary>Begins the requested injection, if any, at a stop that the supervisor has caused.</summary>
    internal void OnStopped(int thread)
    {
        if (
            _requested.TryRemove(thread, out (Notification Call, Injection Injection) request)
            && Find(thread) is null
            && Tracee.TryReadCall(thread, out Registers registers)
            && registers.IsRestarting
            && registers.ToCall(thread) is var call
            && (call.Number, call.Instruction, call.Argument0, call.Argument1)
                == (request.Call.Number, request.Call.Instruction, request.Call.Argument0, request.Call.Argument1)
        )
        {
            Begin(thread, registers, request.Injection);
        }
    }

    /// <summary>Begins an injection in a thread that has stopped after a call.</summary>
    internal void Begin(int thread, in Registers registers, Injection injection)
    {
        ulong mask = Tracee.ExchangeSignalMask(thread, ulong.MaxValue);
        _running[thread] = new Running(injection, injection.ListCalls(registers).GetEnumerator(), registers, mask);
        Advance(thread, registers.Result);
    }

    /// <summary>Prepares the next call of a running injection, or the return to the application.</summary>
    internal void Advance(int thread, long result)
    {
        Running running = _running[thread];
        running.Injection.Result = result;
        if (running.Calls.MoveNext())
        {
            Tracee.Write(thread, running.Calls.Current);
            return;
        }

        Registers ended = running.Original with { Result = running.Injection.Result };
        Tracee.Write(thread, running.Injection.PrecedesCall ? ended.Repeat() : ended);
        Tracee.ExchangeSignalMask(thread, running.SignalMask);
        Forget(thread);
    }

    /// <summary>Examines the flags with which a thread has created a thread or a process (clone(2)).</summary>
    internal void OnClone(in Notification call)
    {
        Span<ulong> flags = [(SystemCall)call.Number == SystemCall.Clone ? call.Argument0 : 0];
        if ((SystemCall)call.Number == SystemCall.Clone3)
        {
            CallListener.TryReadMemory(call.Process, call.Argument0, MemoryMarshal.AsBytes(flags));
        }

        if ((flags[0] & (SharesFiles | IsThread)) == SharesFiles)
        {
            _hasSharedTables = true;
        }
    }

    internal void Forget(int thread)
    {
        _requested.TryRemove(thread, out _);
        _running.TryRemove(thread, out Running? running);
        running?.Calls.Dispose();
    }

    private sealed record Running(
        Injection Injection,
        IEnumerator<Registers> Calls,
        Registers Original,
        ulong SignalMask
    );
}
