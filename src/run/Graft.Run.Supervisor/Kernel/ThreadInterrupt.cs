using System.Runtime.InteropServices;

namespace Graft.Run.Supervisor;

/// <summary>
/// Interrupts the blocking system call of one of this process's threads, which then gets <c>EINTR</c>.
/// </summary>
internal static unsafe partial class ThreadInterrupt
{
    // A real-time signal. The C library and the .NET runtime use those up to 35.
    private const int Signal = 40;

    /// <summary>Lets other threads interrupt the calling thread. Returns the thread's id.</summary>
    internal static int Enable()
    {
        // struct sigaction starts with the handler in glibc and in musl. All other fields are zero, so SA_RESTART is
        // not set. Managed code can't run in a signal handler, so the handler is a C function without any effect.
        const int Words = 32;
        const int Unblock = 1;
        nint* action = stackalloc nint[Words];
        new Span<nint>(action, Words).Clear();
        action[0] = NativeLibrary.GetExport(NativeLibrary.GetMainProgramHandle(), "getpid");
        _ = SetAction(Signal, action, null);
        ulong mask = 1UL << (Signal - 1);
        Linux.Call(SystemCall.SignalMask, Unblock, (nint)(&mask), 0, sizeof(ulong));
        return (int)Linux.Call(SystemCall.GetThread);
    }

    /// <param name="thread">The result of <see cref="Enable"/>. Nothing happens if it is 0.</param>
    internal static void Send(int thread) => Linux.Call(SystemCall.KillThread, Environment.ProcessId, thread, Signal);

    [LibraryImport("libc", EntryPoint = "sigaction")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int SetAction(int signal, nint* action, nint* previous);
}
