namespace Graft;

/// <summary>Counts a node's groups that aren't quiesced. Thread-safe.</summary>
/// <param name="crowded">
/// The count from which heartbeats are a significant load. At the default election timeout, 32 groups exchange about
/// 2,500 heartbeats and replies per second.
/// </param>
internal sealed class AwakeGroupCounter(int crowded)
{
    private int _count;

    /// <summary>Whether heartbeats are a significant load, so that idle groups should quiesce early.</summary>
    internal bool IsCrowded => Volatile.Read(ref _count) >= crowded;

    internal void Add(int groups) => Interlocked.Add(ref _count, groups);
}
