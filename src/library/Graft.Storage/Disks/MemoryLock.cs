namespace Graft.Storage;

/// <summary>A lock on a <see cref="MemoryDisk"/>. Disposing it more than once is harmless.</summary>
internal sealed class MemoryLock(MemoryDisk disk, string file) : IDisposable
{
    private bool _isReleased;

    public void Dispose()
    {
        // A second Dispose must not release a later holder's lock.
        if (!_isReleased)
        {
            _isReleased = true;
            disk.Unlock(file);
        }
    }
}
