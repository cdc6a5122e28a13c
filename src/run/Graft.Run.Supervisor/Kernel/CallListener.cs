using System.Runtime.InteropServices;

namespace Graft.Run.Supervisor;

/// <summary>Receives and responds to the system calls that the seccomp filter intercepts.</summary>
internal sealed unsafe class CallListener
{
    private static readonly nint Receive = unchecked((nint)0xC0502100);
    private static readonly nint Send = unchecked((nint)0xC0182101);
    private static readonly nint IsValid = unchecked((nint)0x40082102);
    private static readonly nint SetFlags = unchecked((nint)0x40082104);
    private static readonly nint Add = unchecked((nint)0x40182103);
    private const uint ContinueFlag = 1;

    // IOV_MAX of Linux.
    private const int VectorsMax = 1024;

    private readonly IoVector[] _vectors = new IoVector[VectorsMax];

    internal CallListener(int file)
    {
        File = file;

        // Makes the application and the supervisor alternate on one CPU. Linux before 6.6 rejects the flag, which is
        // harmless.
        const ulong WakeHere = 1;
        _ = Linux.Call(SystemCall.Control, file, SetFlags, unchecked((nint)WakeHere));
    }

    internal int File { get; }

    /// <summary>Receives the next call. Returns false if there is none or it is no longer pending.</summary>
    internal bool TryReceive(out Notification call)
    {
        fixed (Notification* start = &call)
        {
            *start = default;
            return Linux.Call(SystemCall.Control, File, Receive, (nint)start) == 0;
        }
    }

    /// <summary>Lets the kernel execute the call unchanged.</summary>
    internal bool Continue(ulong id) => Respond(new Response { Id = id, Flags = ContinueFlag });

    /// <summary>Completes the call without executing it, with the given error, or with success if that is 0.</summary>
    internal bool Finish(ulong id, int error) => Respond(new Response { Id = id, Error = -error });

    /// <summary>Completes the call without executing it, with a return value.</summary>
    internal bool Return(ulong id, long value) => Respond(new Response { Id = id, Value = value });

    /// <summary>Returns whether the call is still suspended.</summary>
    internal bool IsHeld(ulong id) => Control(IsValid, &id);

    /// <summary>
    /// Gives the caller a duplicate of one of the supervisor's descriptors (SECCOMP_IOCTL_NOTIF_ADDFD in
    /// seccomp_unotify(2)). The new descriptor is the call's result. Returns that descriptor, or a negated errno value,
    /// after which the call still needs a response.
    /// </summary>
    /// <param name="id">The call.</param>
    /// <param name="source">The supervisor's descriptor.</param>
    /// <param name="target">The descriptor number that the caller gets, or 0 for the lowest free number.</param>
    /// <param name="openFlags">The flags of the call.</param>
    internal int AddDescriptor(ulong id, int source, int target, int openFlags)
    {
        const uint UseTarget = 1;
        const uint AndRespond = 2;
        var request = new DescriptorRequest
        {
            Id = id,
            Flags = AndRespond | (target == 0 ? 0 : UseTarget),
            Source = source,
            Target = target,
            TargetFlags = openFlags & Linux.CloseOnExecute,
        };
        nint added = AddWithSignalsBlocked(&request, out int error);
        if (added < 0 && error == Linux.Invalid)
        {
            // Before Linux 5.14 the response is a second step.
            request.Flags &= ~AndRespond;
            added = AddWithSignalsBlocked(&request, out error);
            if (added >= 0)
            {
                Return(id, added);
            }
        }

        return added >= 0 ? (int)added : -error;
    }

    /// <summary>The total length of an <c>iovec</c> array in a process, or -1 if the array is invalid.</summary>
    internal long MeasureVectors(int process, ulong address, int count)
    {
        if (!TryReadVectors(process, address, count))
        {
            return -1;
        }

        long length = 0;
        foreach (IoVector piece in _vectors.AsSpan(0, count))
        {
            if (piece.Length is < 0 or > int.MaxValue)
            {
                return -1;
            }

            length += piece.Length;
        }

        return length;
    }

    /// <summary>Fills a buffer from an <c>iovec</c> array in a process.</summary>
    internal bool TryGather(int process, ulong address, int count, Span<byte> to)
    {
        fixed (IoVector* remote = _vectors)
        {
            return TryReadVectors(process, address, count) && TryGather(process, remote, count, to);
        }
    }

    internal static bool TryReadMemory(int process, ulong address, Span<byte> to)
    {
        var remote = new IoVector { Start = unchecked((nint)address), Length = to.Length };
        return TryGather(process, &remote, 1, to);
    }

    private static bool TryGather(int process, IoVector* remote, int count, Span<byte> to)
    {
        fixed (byte* start = to)
        {
            var local = new IoVector { Start = (nint)start, Length = to.Length };
            return Linux.Call(SystemCall.ReadMemory, process, (nint)(&local), 1, (nint)remote, count) == to.Length;
        }
    }

    // The kernel marks the call as completed, and then waits interruptibly for the caller to take the descriptor
    // (seccomp_notify_addfd in kernel/seccomp.c). If a signal interrupted that wait, the application's open call would
    // return 0.
    private nint AddWithSignalsBlocked(DescriptorRequest* request, out int error)
    {
        const int SetMask = 2;
        ulong all = ulong.MaxValue;
        ulong before = 0;
        Linux.Call(SystemCall.SignalMask, SetMask, (nint)(&all), (nint)(&before), sizeof(ulong));
        nint added = Linux.Call(SystemCall.Control, File, Add, (nint)request);
        error = Linux.Error;
        Linux.Call(SystemCall.SignalMask, SetMask, (nint)(&before), 0, sizeof(ulong));
        return added;
    }

    private bool TryReadVectors(int process, ulong address, int count) =>
        count is >= 0 and <= VectorsMax
        && TryReadMemory(process, address, MemoryMarshal.AsBytes(_vectors.AsSpan(0, count)));

    private bool Respond(Response response) => Control(Send, &response);

    // The kernel acquires the filter's mutex interruptibly. A lost response would suspend the caller forever.
    private bool Control(nint request, void* argument)
    {
        nint result;
        do
        {
            result = Linux.Call(SystemCall.Control, File, request, (nint)argument);
        } while (result < 0 && Linux.Error == Linux.Interrupted);
        return result == 0;
    }

    private struct Response
    {
        internal ulong Id;
        internal long Value;
        internal int Error;
        internal uint Flags;
    }

    // struct seccomp_notif_addfd of the kernel.
    private struct DescriptorRequest
    {
        internal ulong Id;
        internal uint Flags;
        internal int Source;
        internal int Target;
        internal int TargetFlags;
    }

    private struct IoVector
    {
        internal nint Start;
        internal nint Length;
    }
}
