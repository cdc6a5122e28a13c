namespace Graft.Simulation.Disks;

/// <summary>A held file lock. It is released when its process ends, after which disposing it has no effect.</summary>
internal sealed class SimulatedLock(SimulatedDisk disk, Inode inode) : IDisposable
{
    private bool _isDisposed;

    internal int Process { get; } = disk.Process;

    public void Dispose()
    {
        if (!_isDisposed)
        {
            _isDisposed = true;
            disk.Unlock(this, inode);
        }
    }
}
