using System.Runtime.InteropServices;

namespace Graft.Run.Supervisor;

/// <summary>
/// Lets the node serve a sync without any request to the supervisor (docs/internals/file-writes.md). Single-threaded.
/// </summary>
/// <remarks>
/// A quiet period begins with a sync's barrier if no call is running. It ends before the supervisor handles another
/// call or reads its inotify queue. The node counts the ends with an eventfd, because a message might still be unread.
/// </remarks>
/// <param name="running">The calls that may not have ended.</param>
/// <param name="files">The written ranges.</param>
/// <param name="watches">The queue that reveals other writers.</param>
/// <param name="node">The connection to the node.</param>
internal sealed unsafe class QuietPeriods(
    RunningCalls running,
    WrittenFiles files,
    FileWatches watches,
    NodeSocket node
)
{
    private int _ends = -1;
    private ulong _period;
    private bool _isQuiet;

    /// <summary>Handles <see cref="NodeMessage.WatchQuiet"/>. A node of release 0.6.0 gets no reports.</summary>
    internal void Enable()
    {
        // Without the descriptors or the queue, the node keeps sending its requests.
        if (node.TryTakeFile(out int ends) && node.TryTakeFile(out int poll))
        {
            _ends = watches.TryAddTo(poll) ? ends : -1;
            watches.Draining = End;
            Linux.Call(SystemCall.Close, poll);
        }
    }

    /// <summary>Ends the quiet period, if there is one.</summary>
    internal void End()
    {
        ulong one = 1;
        if (_isQuiet && Linux.Call(SystemCall.Write, _ends, (nint)(&one), sizeof(ulong)) < 0)
        {
            throw new IOException($"Could not signal the node: {Linux.Describe(Linux.Error)}.");
        }

        (_period, _isQuiet) = (_isQuiet ? _period + 1 : _period, false);
    }

    /// <summary>Requests the barrier of a sync, and returns its number.</summary>
    /// <param name="synced">The status of the synced file, if it is known.</param>
    internal ulong SendBarrier(FileStatus? synced)
    {
        if (_ends < 0 || !running.HaveAllEnded())
        {
            return node.SendBarrier(BarrierKind.Sync);
        }

        (WrittenRequest file, ByteRange[]? ranges, ComparisonCause cause) = (default, [], ComparisonCause.None);
        if (
            synced is { Length: > WrittenFile.UnwatchedBytesMax } status
            && files.Find(status.Identity)
                is { IsWatched: true, IsMapped: false, IsUntracked: false, Ranges.IsEmpty: false }
        )
        {
            file = new WrittenRequest(status.Identity.Device, status.Identity.Number, status.Length, status.ChangedNs);
            ranges = files.Take(file, out cause);
        }

        var report = new QuietReport(_period, file, ranges is not null, cause);
        _isQuiet = true;
        return node.SendBarrier(
            BarrierKind.Sync,
            [
                .. MemoryMarshal.AsBytes(new ReadOnlySpan<QuietReport>(in report)),
                .. MemoryMarshal.AsBytes(ranges.AsSpan()),
            ]
        );
    }
}
