using System.Runtime.InteropServices;

namespace Graft.Supervisor;

/// <summary>
/// Prevents signals from failing intercepted calls. All methods must be called on the same thread.
/// </summary>
/// <remarks>
/// Until the supervisor has received an intercepted call, a signal interrupts the call with <c>ERESTARTSYS</c>, even
/// though calls such as <c>unlink</c> and <c>fsync</c> are never interrupted otherwise. If the handler lacks
/// <c>SA_RESTART</c>, the kernel turns that value into <c>EINTR</c>, but only after a tracer has seen the signal
/// (<c>handle_signal</c> in arch/x86/kernel/signal.c). The tracer replaces the value with <c>ERESTARTNOINTR</c>, so the
/// call is repeated after the handler. Processes stop only for signals and for new threads and processes.
/// </remarks>
/// <param name="filter">The filter of the traced processes.</param>
/// <param name="stops">Is notified of the stops that the supervisor has requested.</param>
internal sealed unsafe class SignalTracer(CallFilter filter, ThreadStops stops)
{
    // The kernel's internal results of an interrupted call (include/linux/errno.h).
    private const long RestartIfAllowed = -512;
    private const long RestartAlways = -513;
    private const long RestartIfNoHandler = -514;

    private const int ResultOffset = 80;

    private readonly CallerPath _path = new();

    private enum Request
    {
        SetRegister = 6,
        Continue = 7,
        GetRegisters = 12,
        GetSignal = 0x4202,
        Seize = 0x4206,
        Listen = 0x4208,
    }

    /// <summary>
    /// Traces a process and all of its future threads and descendants, which are killed if the supervisor dies. Returns
    /// 0 or an errno value.
    /// </summary>
    internal static int Attach(int process)
    {
        // PTRACE_O_TRACEFORK, PTRACE_O_TRACEVFORK and PTRACE_O_TRACECLONE; PTRACE_O_EXITKILL.
        const int FollowChildren = 0xE;
        const int KillOnExit = 0x100000;
        return Trace(Request.Seize, process, 0, FollowChildren | KillOnExit) ? 0 : Linux.Error;
    }

    /// <summary>Resumes a thread after a ptrace stop.</summary>
    /// <param name="thread">The thread.</param>
    /// <param name="status">The stop's signal, with the ptrace event in the second byte.</param>
    internal void Resume(int thread, int status)
    {
        const int StopEvent = 128;
        const int Trap = 5;
        int signal = status & 0xFF;
        int traceEvent = status >> 8;
        if (traceEvent == 0)
        {
            if (signal == ThreadStops.Signal && IsOwnSignal(thread))
            {
                stops.OnStopped(thread);
                signal = 0;
            }

            RestartCall(thread);
            Trace(Request.Continue, thread, 0, signal);
        }
        else
        {
            // After a stop signal, the process must stay stopped until SIGCONT ("Group-stop" in ptrace(2)).
            Trace(traceEvent == StopEvent && signal != Trap ? Request.Listen : Request.Continue, thread, 0, 0);
        }
    }

    private static bool Trace(Request request, int thread, nint address, nint data) =>
        Linux.Call(SystemCall.Trace, (nint)request, thread, address, data) == 0;

    // Checks si_code and si_pid of the pending siginfo_t.
    private static bool IsOwnSignal(int thread)
    {
        const int SentToThread = -6;
        int* signal = stackalloc int[32];
        return Trace(Request.GetSignal, thread, 0, (nint)signal)
            && signal[2] == SentToThread
            && signal[4] == Environment.ProcessId;
    }

    // Tracing makes ignored signals wake a process, such as SIGCHLD without a handler (BUGS in ptrace(2)). These calls
    // would then fail with EINTR: those on a socket if it has a timeout. epoll_wait isn't restarted, because its
    // timeout would start again and delay the application's timers, and because event loops expect EINTR.
    private static bool FailsAtIgnoredSignal(SystemCall call) =>
        call
            is SystemCall.Read
                or SystemCall.ReadVector
                or SystemCall.Write
                or SystemCall.WriteVector
                or SystemCall.Connect
                or SystemCall.Accept
                or SystemCall.Accept4
                or SystemCall.Send
                or SystemCall.SendMessage
                or SystemCall.Receive
                or SystemCall.ReceiveMessage
                or SystemCall.SemaphoreOperation;

    // A socket or a pipe can have a watched number too.
    private static bool CanBlock(int thread, ulong argument)
    {
        int descriptor = unchecked((int)argument);
        return !(ProcessFolder.TryExamine(thread, descriptor, out FileStatus file) && file.Kind == FileKind.Regular)
            && !(
                ProcessFolder.TryReadPosition(thread, descriptor, out _, out int flags)
                && (flags & Linux.DoNotWait) != 0
            )
            && !(TrackedDescriptors.IsStream(descriptor) && file.Kind == FileKind.Pipe && HasRoom(thread, descriptor));
    }

    private static bool HasRoom(int thread, int pipe)
    {
        // struct pollfd: the descriptor, and POLLOUT in the lower half of the second word.
        int* request = stackalloc int[] { ProcessFolder.Reopen(thread, pipe, Linux.WriteOnly), 4 };
        bool hasRoom = Linux.Call(SystemCall.Poll, (nint)request, 1, 0) == 1;
        Linux.Call(SystemCall.Close, request[0]);
        return hasRoom;
    }

    private void RestartCall(int thread)
    {
        const ulong CodeSegmentX64 = 0x33;
        Registers registers = default;
        if (!Trace(Request.GetRegisters, thread, 0, (nint)(&registers)))
        {
            return;
        }

        // The number is -1 if the signal didn't arrive during a system call.
        if (registers.Number is < 0 or > int.MaxValue || registers.CodeSegment != CodeSegmentX64)
        {
            return;
        }

        var call = new Notification
        {
            Process = thread,
            Number = (int)registers.Number,
            Architecture = Notification.ArchitectureX64,
            Argument0 = registers.Argument0,
            Argument1 = registers.Argument1,
            Argument2 = registers.Argument2,
            Argument3 = registers.Argument3,
            Argument4 = registers.Argument4,
            Argument5 = registers.Argument5,
        };
        if (registers.Result == RestartIfAllowed && filter.Notifies(call) && !CanBlock(call))
        {
            Trace(Request.SetRegister, thread, ResultOffset, (nint)RestartAlways);
        }
        else if (registers.Result == -Linux.Interrupted && FailsAtIgnoredSignal((SystemCall)call.Number))
        {
            Trace(Request.SetRegister, thread, ResultOffset, (nint)RestartIfNoHandler);
        }
    }

    // Whether the call could block without Graft too. The application may then rely on a signal to interrupt the call.
    private bool CanBlock(in Notification call) =>
        (SystemCall)call.Number switch
        {
            SystemCall.Open or SystemCall.OpenAt or SystemCall.OpenAt2 or SystemCall.Create => OpensPipe(call),
            SystemCall.Write
            or SystemCall.WriteVector
            or SystemCall.WriteVectorAt2
            or SystemCall.SendFile
            or SystemCall.Control => CanBlock(call.Process, call.Argument0),
            SystemCall.Splice => CanBlock(call.Process, call.Argument0) || CanBlock(call.Process, call.Argument2),
            _ => false,
        };

    private bool OpensPipe(in Notification call)
    {
        OpenArguments open = OpenArguments.Read(call);
        return (open.Flags & (Linux.DoNotWait | Linux.ReadWrite)) == 0
            && _path.Resolve(call.Process, open) == PathOutcome.Exists
            && _path.Status.Kind == FileKind.Pipe;
    }

    // The kernel's struct user_regs_struct.
    [StructLayout(LayoutKind.Explicit, Size = 216)]
    private struct Registers
    {
        [FieldOffset(56)]
        internal ulong Argument3;

        [FieldOffset(64)]
        internal ulong Argument5;

        [FieldOffset(72)]
        internal ulong Argument4;

        [FieldOffset(ResultOffset)]
        internal long Result;

        [FieldOffset(96)]
        internal ulong Argument2;

        [FieldOffset(104)]
        internal ulong Argument1;

        [FieldOffset(112)]
        internal ulong Argument0;

        [FieldOffset(120)]
        internal long Number;

        [FieldOffset(136)]
        internal ulong CodeSegment;
    }
}
