namespace Graft.Coordination;

/// <summary>
/// Limits that bound the memory used by locks on every node. All nodes must apply the same limits, so a released value
/// must never change.
/// </summary>
internal static class LockLimits
{
    /// <summary>
    /// The maximum length of a lock, semaphore or holder name, in UTF-16 code units (<see cref="string.Length"/>).
    /// </summary>
    internal const int NameLengthMax = 256;

    /// <summary>The maximum number of slots of a semaphore.</summary>
    internal const int PlacesMax = 10_000;

    /// <summary>The maximum number of waiters for one lock.</summary>
    internal const int WaitersMax = 10_000;

    /// <summary>The maximum number of open sessions.</summary>
    internal const int OwnersMax = 16_384;

    /// <summary>The maximum total number of held and waiting requests in the group.</summary>
    internal const int RequestsMax = 262_144;

    internal static readonly TimeSpan LeaseMin = TimeSpan.FromSeconds(1);

    internal static readonly TimeSpan LeaseMax = TimeSpan.FromHours(1);
}
