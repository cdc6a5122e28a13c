using Graft.Storage;

namespace Graft;

/// <summary>Tests the disk of an idle node, which would otherwise notice a hung disk only at its next write.</summary>
/// <remarks>
/// Health reports read the result instead of running the test, so a slow fsync never delays a report. The test rewrites
/// a byte of the lock file, which needs no space and can't damage any data.
/// </remarks>
/// <param name="files">The node's files, or null if the disk is simulated.</param>
/// <param name="clock">The node's clock.</param>
/// <param name="countFlushes">Returns the number of fsyncs that the log has completed.</param>
internal sealed class IdleDiskCheck(TrackedFiles? files, NodeClock clock, Func<long> countFlushes)
{
    private readonly PendingSince _running = new();
    private volatile string? _error;
    private long _flushes;

    /// <summary>For how long the current test has been running, or zero. Thread-safe.</summary>
    internal TimeSpan Delay => _running.AgeAt(clock.Now);

    /// <summary>Why the last test failed, or null. Thread-safe.</summary>
    internal string? Error => _error;

    /// <summary>Runs a test, unless the log has used the disk since the previous call. May block.</summary>
    internal void Run()
    {
        long flushes = countFlushes();
        if (flushes != _flushes || files?.List(FileUse.Lock) is not [var file, ..])
        {
            (_flushes, _error) = (flushes, null);
            return;
        }

        _running.Set(clock.Now);
        _error = file.Handle?.TestWrite();
        _running.Clear();
    }
}
