namespace Graft;

/// <summary>The limits that a node's named groups share (docs/internals/memory-budget.md). Thread-safe.</summary>
/// <remarks>Each kind of work has its own slots, so that applying and replicating never wait for writes.</remarks>
internal sealed class NamedGroupLimits
{
    // The memory of a write while others wait: its parts, their entries and the copies for the followers.
    private const int WriteBytes = 2 << 20;

    private readonly long _entryBytesMax;

    /// <param name="entryBytesMax">The node's limit for log entries in memory.</param>
    /// <param name="time">The clock.</param>
    internal NamedGroupLimits(long entryBytesMax, TimeProvider time)
    {
        _entryBytesMax = entryBytesMax;
        int writes = (int)Math.Clamp(entryBytesMax / WriteBytes, 4, 32);
        Writes = new(writes, 3 * writes, time);
        Replays = new(4, Math.Clamp(writes, 8, 16), time);
        CatchUps = new(8, 8, time);
        Restores = new(2, 6, time);
    }

    /// <summary>The leaders that execute writes, or wait for the commit of large effects.</summary>
    internal WorkSlots Writes { get; }

    /// <summary>The limit for one group's uncommitted effects. A group that writes alone has only its own.</summary>
    internal long EffectsBytesMax =>
        Writes.Held is > 1 and int writers ? Math.Max(_entryBytesMax / 2 / writers, WriteBytes / 4) : long.MaxValue;

    /// <summary>The batches that are read from the log to be applied.</summary>
    internal WorkSlots Replays { get; }

    /// <summary>The batches that are read from the log for a follower.</summary>
    internal WorkSlots CatchUps { get; }

    /// <summary>The states that are being restored from a snapshot.</summary>
    internal WorkSlots Restores { get; }
}
