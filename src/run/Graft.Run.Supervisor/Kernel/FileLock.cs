using System.Runtime.InteropServices;

namespace Graft.Run.Supervisor;

/// <summary>An open file description lock, in the layout of <c>struct flock</c> (fcntl(2)).</summary>
[StructLayout(LayoutKind.Sequential)]
internal unsafe struct FileLock
{
    internal LockKind Kind;
    internal short From;
    internal long Start;

    /// <summary>The number of bytes, or 0 for the rest of the file.</summary>
    internal long Length;
    internal int Process;

    private const int GetLock = 36;
    private const int SetLock = 37;

    /// <summary>Acquires, converts or releases the lock without waiting.</summary>
    internal readonly bool TrySet(int descriptor)
    {
        FileLock wanted = this;
        return Linux.Call(SystemCall.FileControl, descriptor, SetLock, (nint)(&wanted)) == 0;
    }

    /// <summary>Returns a conflicting lock, or one of the kind <see cref="LockKind.None"/>.</summary>
    internal readonly FileLock Test(int descriptor)
    {
        FileLock found = this;
        return Linux.Call(SystemCall.FileControl, descriptor, GetLock, (nint)(&found)) == 0
            ? found
            : new FileLock { Kind = LockKind.None };
    }
}
