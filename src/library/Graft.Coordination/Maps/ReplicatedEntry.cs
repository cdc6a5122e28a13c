namespace Graft.Coordination;

/// <summary>An entry of a replicated dictionary.</summary>
/// <param name="Key">The key.</param>
/// <param name="Value">The value.</param>
/// <param name="Version">The version, which increases with every write to the entry.</param>
/// <param name="Expires">The expiration time by the leader's clock, or null if the entry doesn't expire.</param>
/// <typeparam name="TKey">The key type.</typeparam>
/// <typeparam name="TValue">The value type.</typeparam>
public sealed record ReplicatedEntry<TKey, TValue>(TKey Key, TValue Value, long Version, DateTimeOffset? Expires);

/// <summary>A change to a replicated dictionary.</summary>
/// <param name="Kind">The kind of change.</param>
/// <param name="Key">The key.</param>
/// <param name="Entry">The new entry, or null after a removal or expiration.</param>
/// <param name="HasSkipped">Whether earlier changes may have been missed.</param>
/// <typeparam name="TKey">The key type.</typeparam>
/// <typeparam name="TValue">The value type.</typeparam>
public sealed record ReplicatedChange<TKey, TValue>(
    ReplicatedChangeKind Kind,
    TKey Key,
    ReplicatedEntry<TKey, TValue>? Entry,
    bool HasSkipped
);

/// <summary>The kind of change to an entry of a replicated dictionary.</summary>
public enum ReplicatedChangeKind
{
    /// <summary>The entry was set, or existed when the watch began.</summary>
    Set = 0,

    /// <summary>The entry was removed.</summary>
    Removed = 1,

    /// <summary>The entry expired.</summary>
    Expired = 2,
}
