namespace Graft.Run.Supervisor;

/// <summary>Makes SQLite's attempts to acquire or upgrade a lock on a main file fail with <c>SQLITE_BUSY</c>.</summary>
/// <remarks>
/// A first lock needs PENDING_BYTE (unixLock in os_unix.c). The unix-excl VFS and some upgrades skip that byte, but
/// write-lock the shared range. Connections keep the locks that they have.
/// </remarks>
internal sealed class LockFence : IDisposable
{
    // PENDING_BYTE, SHARED_FIRST and SHARED_SIZE in SQLite's os.h.
    private static readonly FileLock Pending = new()
    {
        Kind = LockKind.Write,
        Start = 0x40000000,
        Length = 1,
    };
    private static readonly FileLock Shared = new()
    {
        Kind = LockKind.Read,
        Start = 0x40000002,
        Length = 510,
    };

    private readonly int _descriptor;

    /// <param name="descriptor">A writable descriptor or -1. This object closes it.</param>
    internal LockFence(int descriptor)
    {
        _descriptor = descriptor;
        IsSet = Pending.TrySet(descriptor) && Shared.TrySet(descriptor);
    }

    /// <summary>False if a conflicting lock exists, or the descriptor is unusable.</summary>
    internal bool IsSet { get; }

    /// <summary>Whether any process has a connection with a shared lock.</summary>
    internal bool HasReaders => (Shared with { Kind = LockKind.Write }).Test(_descriptor).Kind != LockKind.None;

    public void Dispose()
    {
        // The application may share the descriptor's open file description, which would keep the locks.
        _ = (Pending with { Kind = LockKind.None, Length = 512 }).TrySet(_descriptor);
        Linux.Call(SystemCall.Close, _descriptor);
    }
}
