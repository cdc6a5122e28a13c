using Graft.Run.Supervisor;
using Microsoft.Win32.SafeHandles;

namespace Graft.Run.Tests;

/// <summary>Holds SQLite's SHARED lock on a file, like an idle connection in WAL mode.</summary>
internal sealed class OutsideConnection : IDisposable
{
    private readonly SafeFileHandle _file;

    internal OutsideConnection(string path)
    {
        _file = File.OpenHandle(path, share: FileShare.ReadWrite);
        Assert.True(TrySet(LockKind.Read));
    }

    public void Dispose()
    {
        // A process that another test is starting may have a copy of the descriptor.
        TrySet(LockKind.None);
        _file.Dispose();
    }

    private bool TrySet(LockKind kind) =>
        new FileLock
        {
            Kind = kind,
            Start = 0x40000002,
            Length = 510,
        }.TrySet((int)_file.DangerousGetHandle());
}
