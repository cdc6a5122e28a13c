using Microsoft.Win32.SafeHandles;

namespace Graft.Storage;

/// <summary>A file lock held by this process.</summary>
internal sealed class MachineLock(ISystemCalls calls, SafeFileHandle handle, MachineFile content) : IDisposable
{
    public void Dispose()
    {
        if (!handle.IsClosed)
        {
            // If unlocking fails, closing the handle releases the lock.
            calls.Unlock(handle);
            content.Dispose();
        }
    }
}
