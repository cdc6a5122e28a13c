namespace Graft.Run.Supervisor;

/// <summary>The requests of ptrace(2). Only the tracer's thread may make them. They fail for a killed thread.</summary>
internal static unsafe class Tracee
{
    private enum Request
    {
        WriteWord = 5,
        Continue = 7,
        GetRegisters = 12,
        SetRegisters = 13,
        ContinueToCall = 24,
        GetEventMessage = 0x4201,
        GetSignal = 0x4202,
        Seize = 0x4206,
        Listen = 0x4208,
        GetSignalMask = 0x420A,
        SetSignalMask = 0x420B,
    }

    /// <summary>
    /// Traces a process and all of its future threads and descendants, which are killed if the supervisor dies. Returns
    /// 0 or an errno value.
    /// </summary>
    internal static int Attach(int process)
    {
        // PTRACE_O_TRACESYSGOOD, TRACEFORK, TRACEVFORK, TRACECLONE, TRACEEXEC and TRACESECCOMP; PTRACE_O_EXITKILL.
        const int Events = 0x9F;
        const int KillOnExit = 0x100000;
        return Trace(Request.Seize, process, 0, Events | KillOnExit) ? 0 : Linux.Error;
    }

    /// <summary>Returns false if a seccomp profile forbids ptrace. Any thread may call this.</summary>
    internal static bool IsAllowed()
    {
        const int NoProcess = 3;
        return Attach(0) == NoProcess;
    }

    internal static void Continue(int thread, int signal, bool stopsAtCalls) =>
        Trace(stopsAtCalls ? Request.ContinueToCall : Request.Continue, thread, 0, signal);

    /// <summary>
    /// Waits for a stop that was only seen with <c>WNOWAIT</c>. Until then, every request fails for a thread whose ID
    /// has changed in an exec (looks_like_a_spurious_pid in kernel/ptrace.c).
    /// </summary>
    internal static void ConsumeStop(int thread)
    {
        // P_PID; WNOHANG, WSTOPPED and __WALL.
        const int ById = 1;
        const int OnlyStops = 0x40000003;
        int* found = stackalloc int[32];
        Linux.Call(SystemCall.WaitForState, ById, thread, (nint)found, OnlyStops);
    }

    /// <summary>Leaves a thread stopped until <c>SIGCONT</c> ("Group-stop" in ptrace(2)).</summary>
    internal static void Listen(int thread) => Trace(Request.Listen, thread, 0, 0);

    /// <summary>Reads the registers. Returns false unless the thread has stopped in or after a system call.</summary>
    internal static bool TryReadCall(int thread, out Registers registers)
    {
        Registers read = default;
        bool isRead = Trace(Request.GetRegisters, thread, 0, (nint)(&read));
        registers = read;
        return isRead && read.IsInCall;
    }

    internal static void Write(int thread, Registers registers) =>
        Trace(Request.SetRegisters, thread, 0, (nint)(&registers));

    internal static bool TryWriteMemory(int thread, long address, long[] words) =>
        words
            .Index()
            .All(word =>
                Trace(Request.WriteWord, thread, (nint)address + (word.Index * sizeof(long)), (nint)word.Item)
            );

    internal static int ReadEventMessage(int thread)
    {
        long message = 0;
        Trace(Request.GetEventMessage, thread, 0, (nint)(&message));
        return (int)message;
    }

    /// <summary>Sets the blocked signals, and returns the previous mask.</summary>
    internal static ulong ExchangeSignalMask(int thread, ulong mask)
    {
        ulong before = 0;
        Trace(Request.GetSignalMask, thread, sizeof(ulong), (nint)(&before));
        Trace(Request.SetSignalMask, thread, sizeof(ulong), (nint)(&mask));
        return before;
    }

    /// <summary>Returns whether the supervisor has sent the pending signal, according to si_code and si_pid.</summary>
    internal static bool HasOwnSignal(int thread)
    {
        // In a nested PID namespace, the sender is 0 (send_signal_locked in kernel/signal.c).
        const int SentToThread = -6;
        int* signal = stackalloc int[32];
        return Trace(Request.GetSignal, thread, 0, (nint)signal)
            && signal[2] == SentToThread
            && (signal[4] == Environment.ProcessId || signal[4] == 0);
    }

    private static bool Trace(Request request, int thread, nint address, nint data) =>
        Linux.Call(SystemCall.Trace, (nint)request, thread, address, data) == 0;
}
