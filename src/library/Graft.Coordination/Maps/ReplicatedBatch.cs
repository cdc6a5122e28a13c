namespace Graft.Coordination;

/// <summary>A set of changes to a replicated dictionary that are applied atomically.</summary>
/// <typeparam name="TKey">The key type.</typeparam>
/// <typeparam name="TValue">The value type.</typeparam>
public sealed class ReplicatedBatch<TKey, TValue>
    where TKey : IParsable<TKey>
{
    internal List<Change> Changes { get; } = [];

    /// <summary>Adds or replaces an entry.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="version">
    /// The version that the entry must have, zero if the entry must not exist, or null for no condition.
    /// </param>
    /// <param name="expiresAfter">The time to live. If null, the entry doesn't expire.</param>
    /// <returns>This batch, for chaining.</returns>
    public ReplicatedBatch<TKey, TValue> Set(
        TKey key,
        TValue value,
        long? version = null,
        TimeSpan? expiresAfter = null
    ) => Add(new Change(MapChangeForm.Set, key, value, version, expiresAfter));

    /// <summary>Removes an entry, if it exists.</summary>
    /// <param name="key">The key.</param>
    /// <param name="version">The version that the entry must have, or null for no condition.</param>
    /// <returns>This batch, for chaining.</returns>
    public ReplicatedBatch<TKey, TValue> Remove(TKey key, long? version = null) =>
        Add(new Change(MapChangeForm.Remove, key, default, version, null));

    /// <summary>Makes the whole batch conditional on an entry, without changing that entry.</summary>
    /// <param name="key">The key.</param>
    /// <param name="version">The version that the entry must have, or zero if the entry must not exist.</param>
    /// <returns>This batch, for chaining.</returns>
    public ReplicatedBatch<TKey, TValue> Require(TKey key, long version) =>
        Add(new Change(MapChangeForm.Check, key, default, version, null));

    private ReplicatedBatch<TKey, TValue> Add(Change change)
    {
        Changes.Add(change);
        return this;
    }

    internal sealed record Change(MapChangeForm Form, TKey Key, TValue? Value, long? Version, TimeSpan? ExpiresAfter);
}
