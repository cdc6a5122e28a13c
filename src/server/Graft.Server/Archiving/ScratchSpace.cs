using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>A temporary directory on the node's disk, whose user must stop before the disk fills up.</summary>
internal sealed class ScratchSpace : IDisposable
{
    /// <summary>The free space that stays reserved for the node's log and database.</summary>
    internal const long ReservedBytes = 512L << 20;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(250);

    private readonly string _path;
    private readonly Func<long> _freeBytes;
    private readonly CancellationTokenSource _exhausted = new();
    private readonly ITimer _watch;

    /// <param name="path">The directory to create.</param>
    /// <param name="neededBytes">The expected size of its files.</param>
    /// <param name="freeBytes">Returns the free disk space.</param>
    /// <param name="time">The clock.</param>
    /// <exception cref="RequestRefusedException">There isn't enough free space.</exception>
    internal ScratchSpace(string path, long neededBytes, Func<long> freeBytes, TimeProvider time)
    {
        (_path, _freeBytes) = (path, freeBytes);
        if (freeBytes() is var free && free < neededBytes + ReservedBytes)
        {
            throw new RequestRefusedException(
                StatusCodes.Status507InsufficientStorage,
                $"not enough disk space on this node: {(neededBytes + ReservedBytes) >> 20} MiB are needed and "
                    + $"{free >> 20} MiB are free; run graft archive undo with --dry-run on another machine"
            );
        }

        Directory.CreateDirectory(path);
        _watch = time.CreateTimer(_ => Check(), state: null, CheckInterval, CheckInterval);
    }

    /// <summary>Canceled when only the reserved space is left.</summary>
    internal CancellationToken Exhausted => _exhausted.Token;

    internal string PathOf(string name) => Path.Join(_path, name);

    public void Dispose()
    {
        _watch.Dispose();
        _exhausted.Dispose();
        Directory.Delete(_path, recursive: true);
    }

    private void Check()
    {
        try
        {
            if (_freeBytes() < ReservedBytes)
            {
                _exhausted.Cancel();
            }
        }
        catch (Exception exception)
            when (exception is IOException or UnauthorizedAccessException or ObjectDisposedException)
        {
            // The work has just ended, or the disk has failed and the work will fail too.
        }
    }
}
