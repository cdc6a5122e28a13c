namespace Graft;

/// <summary>
/// The state of a sequence number's cached response. The values are persisted in snapshots and in the rows of on-disk
/// state machines.
/// </summary>
internal enum CachedResponseState : byte
{
    Kept = 0,

    /// <summary>The command was never applied and never will be.</summary>
    Fenced = 1,

    /// <summary>The command was applied, but the response was too large to cache.</summary>
    TooLarge = 2,
}
