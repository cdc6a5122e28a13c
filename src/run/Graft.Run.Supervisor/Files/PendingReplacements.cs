namespace Graft.Run.Supervisor;

/// <summary>The main files that were released for calls that the kernel may not have executed yet.</summary>
/// <remarks>
/// The kernel doesn't report that a continued call has finished. A changed stamp shows it, but the call may also fail,
/// or change only a sidecar. So an entry expires, though not while its thread may be waiting for a CPU or the disk.
/// Times are <see cref="Environment.TickCount64"/> values.
/// </remarks>
internal sealed class PendingReplacements
{
    internal const int MillisecondsMin = 2000;

    // A thread that has finished its call and never sleeps looks like one that is still in the call.
    internal const int MillisecondsMax = 30_000;

    private readonly List<(byte[] Path, FileStamp Stamp, int Thread, long Since)> _entries = [];

    internal void Add(byte[] path, FileStamp stamp, int thread, long now) => _entries.Add((path, stamp, thread, now));

    /// <summary>Returns whether a call may still be about to replace a main file.</summary>
    /// <param name="main">The file's real path.</param>
    /// <param name="caller">A thread that has made another call, and so has finished its earlier ones, or 0.</param>
    /// <param name="now">The current time.</param>
    internal bool Contains(ReadOnlySpan<byte> main, int caller, long now)
    {
        for (int index = _entries.Count - 1; index >= 0; index--)
        {
            (byte[] path, FileStamp stamp, int thread, long since) = _entries[index];
            if (
                now - since >= MillisecondsMax
                || (now - since >= MillisecondsMin && (thread == caller || !ProcessFolder.IsActive(thread)))
            )
            {
                _entries.RemoveAt(index);
            }
            else if (main.SequenceEqual(path) && DatabasePath.Examine(path).Stamp == stamp)
            {
                return true;
            }
        }

        return false;
    }
}
