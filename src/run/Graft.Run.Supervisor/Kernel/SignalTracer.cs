namespace Graft.Run.Supervisor;

/// <summary>
/// Handles ptrace stops, and prevents signals from failing intercepted calls. All methods must be called on the same
/// thread.
/// </summary>
/// <remarks>
/// Until the supervisor has received an intercepted call, a signal interrupts the call with <c>ERESTARTSYS</c>, even
/// though calls such as <c>unlink</c> and <c>fsync</c> are never interrupted otherwise. If the handler lacks
/// <c>SA_RESTART</c>, the kernel turns that value into <c>EINTR</c>, but only after a tracer has seen the signal
/// (<c>handle_signal</c> in arch/x86/kernel/signal.c). The tracer replaces the value with <c>ERESTARTNOINTR</c>, so the
/// call is repeated after the handler.
/// </remarks>
/// <param name="filter">The filter of the traced processes.</param>
/// <param name="stops">Is notified of the stops that the supervisor has requested.</param>
/// <param name="injector">Is notified of the stops of its injections.</param>
/// <param name="stepper">Is notified of the stops of stepped threads.</param>
internal sealed unsafe class SignalTracer(
    CallFilter filter,
    ThreadStops stops,
    CallInjector injector,
    WriteStepper stepper
)
{
    private readonly CallerPath _path = new();

    private enum TraceEvent
    {
        None = 0,
        Fork = 1,
        VirtualFork = 2,
        Clone = 3,
        Execute = 4,
        Filter = 7,
        Stop = 128,
    }

    /// <summary>Resumes a thread after a ptrace stop.</summary>
    /// <param name="thread">The thread.</param>
    /// <param name="status">The stop's signal, with the ptrace event in the second byte.</param>
    internal void Resume(int thread, int status)
    {
        const int Trap = 5;
        const int CallTrap = Trap | 0x80;
        int signal = status & 0xFF;
        int delivered = 0;
        var traceEvent = (TraceEvent)(status >> 8);
        switch (traceEvent)
        {
            case TraceEvent.None when signal == CallTrap:
                OnCallStop(thread);
                break;
            case TraceEvent.None when signal == ThreadStops.Signal && Tracee.HasOwnSignal(thread):
                stops.OnStopped(thread);
                injector.OnStopped(thread);
                RestartCall(thread);
                break;
            case TraceEvent.None:
                RestartCall(thread);
                delivered = signal;
                break;
            case TraceEvent.Stop when signal != Trap:
                Tracee.Listen(thread);
                return;
            case TraceEvent.Fork or TraceEvent.VirtualFork or TraceEvent.Clone:
            case TraceEvent.Stop when Linux.Call(SystemCall.KillThread, thread, thread, 0) == 0:
                // A new process can stop before its parent does, and has a copy of the parent's registers.
                if (Tracee.TryReadCall(thread, out Registers registers))
                {
                    injector.OnClone(registers.ToCall(thread));
                }

                break;
            case TraceEvent.Filter when Tracee.TryReadCall(thread, out Registers filtered):
                OnFilterStop(thread, filtered);
                break;
            case TraceEvent.Execute:
                // The caller has taken the ID of the main thread, whose exit isn't reported (ptrace(2)).
                Tracee.ConsumeStop(thread);
                Forget(Tracee.ReadEventMessage(thread));
                Forget(thread);
                break;
        }

        if (signal != CallTrap)
        {
            stepper.OnStopped(thread, mayBeNew: traceEvent is TraceEvent.Stop or TraceEvent.Execute);
        }

        Tracee.Continue(thread, delivered, injector.Find(thread) is not null || stepper.IsStepped(thread));
    }

    /// <summary>Forgets a thread that has exited, before its ID is reused.</summary>
    internal void Forget(int thread)
    {
        injector.Forget(thread);
        stepper.Forget(thread);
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

    // The filter also intercepts some writes to sockets and pipes.
    private static bool CanBlock(int thread, ulong argument)
    {
        int descriptor = unchecked((int)argument);
        return !(ProcessFolder.TryExamine(thread, descriptor, out FileStatus file) && file.Kind == FileKind.Regular)
            && !(
                ProcessFolder.TryReadPosition(thread, descriptor, out _, out int flags)
                && (flags & Linux.DoNotWait) != 0
            )
            && !(file.Kind == FileKind.Pipe && HasRoom(thread, descriptor));
    }

    private static bool HasRoom(int thread, int pipe)
    {
        // struct pollfd: the descriptor, and POLLOUT in the lower half of the second word.
        int* request = stackalloc int[] { ProcessFolder.Reopen(thread, pipe, Linux.WriteOnly), 4 };
        bool hasRoom = Linux.Call(SystemCall.Poll, (nint)request, 1, 0) == 1;
        Linux.Call(SystemCall.Close, request[0]);
        return hasRoom;
    }

    private void OnFilterStop(int thread, in Registers registers)
    {
        if (Tracee.ReadEventMessage(thread) == SendFilter.Mark)
        {
            stepper.OnSending(registers.ToCall(thread));
        }
        else
        {
            // The application's own filter has asked for a tracer. Without one, the call fails (seccomp(2)).
            Tracee.Write(thread, registers.Skip(Linux.NoSystemCall));
        }
    }

    private void OnCallStop(int thread)
    {
        // PTRACE_EVENTMSG_SYSCALL_EXIT.
        const int Exit = 2;
        if (!Tracee.TryReadCall(thread, out Registers registers) || registers.IsRestarting)
        {
            return;
        }

        if (Tracee.ReadEventMessage(thread) != Exit)
        {
            Notification call = registers.ToCall(thread);
            if ((SystemCall)call.Number is SystemCall.SendMessage or SystemCall.SendMessages)
            {
                stepper.OnSending(call);
            }
        }
        else if (injector.Find(thread) is null)
        {
            stepper.OnCallEnded(thread, registers);
        }
        else
        {
            injector.Advance(thread, registers.Result);
        }
    }

    private void RestartCall(int thread)
    {
        if (!Tracee.TryReadCall(thread, out Registers registers))
        {
            return;
        }

        Notification call = registers.ToCall(thread);
        if (registers.Result == Registers.RestartIfAllowed && filter.Notifies(call) && !CanBlock(call))
        {
            Tracee.Write(thread, registers with { Result = Registers.RestartAlways });
        }
        else if (registers.Result == -Linux.Interrupted && FailsAtIgnoredSignal((SystemCall)call.Number))
        {
            Tracee.Write(thread, registers with { Result = Registers.RestartIfNoHandler });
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
}
