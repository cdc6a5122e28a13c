namespace Graft.Coordination;

/// <summary>A dictionary that is replicated in the memory of every node of a cluster. Thread-safe.</summary>
/// <remarks>
/// <para>Keys are stored as strings and sorted ordinally, so 10 comes before 9. Values are stored as JSON.</para>
/// <para>
/// A write that had no effect, and never will, throws <see cref="RejectedException"/>. A write whose outcome is unknown
/// throws <see cref="UnknownOutcomeException"/>. A read throws <see cref="ReadFailedException"/> if the requested
/// consistency was not reached in time.
/// </para>
/// </remarks>
/// <typeparam name="TKey">
/// The key type: a string, a number, a <see cref="Guid"/>, or any other parsable type.
/// </typeparam>
/// <typeparam name="TValue">The value type, which must be serializable as JSON.</typeparam>
public interface IReplicatedDictionary<TKey, TValue>
    where TKey : IParsable<TKey>
{
    /// <summary>The dictionary's name, which is the same on every node.</summary>
    string Name { get; }

    /// <summary>Reads an entry.</summary>
    /// <param name="key">The key.</param>
    /// <param name="consistency">
    /// The read consistency. By default, the read sees every previously acknowledged write.
    /// <see cref="ReadConsistency.Local"/> contacts no other node.
    /// </param>
    /// <param name="cancellation">Cancels the read.</param>
    /// <returns>The entry, or null if it doesn't exist.</returns>
    ValueTask<ReplicatedEntry<TKey, TValue>?> GetAsync(
        TKey key,
        ReadConsistency consistency = default,
        CancellationToken cancellation = default
    );

    /// <summary>Adds or replaces an entry.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="expiresAfter">
    /// The time to live. If null, the entry doesn't expire, and any previous expiration is removed.
    /// </param>
    /// <param name="cancellation">Cancels the wait, but not the write.</param>
    /// <returns>The entry's new version.</returns>
    /// <exception cref="System.Text.Json.JsonException">The value would not survive a JSON round trip.</exception>
    ValueTask<long> SetAsync(
        TKey key,
        TValue value,
        TimeSpan? expiresAfter = null,
        CancellationToken cancellation = default
    );

    /// <summary>Replaces an entry only if the version is still the one that was read (compare-and-set).</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="version">The version that was read, or zero to add an entry that must not exist yet.</param>
    /// <param name="expiresAfter">The time to live. If null, the entry doesn't expire.</param>
    /// <param name="cancellation">Cancels the wait, but not the write.</param>
    /// <returns>The entry's new version, or null if the current version is not <paramref name="version"/>.</returns>
    ValueTask<long?> TrySetAsync(
        TKey key,
        TValue value,
        long version,
        TimeSpan? expiresAfter = null,
        CancellationToken cancellation = default
    );

    /// <summary>Reads an entry, adding it first if it doesn't exist.</summary>
    /// <param name="key">The key.</param>
    /// <param name="make">Creates the value. The result is discarded if another caller adds the entry first.</param>
    /// <param name="expiresAfter">The time to live of an added entry. If null, the entry doesn't expire.</param>
    /// <param name="cancellation">Cancels the wait, but not the write.</param>
    /// <returns>The entry's value.</returns>
    ValueTask<TValue> GetOrAddAsync(
        TKey key,
        Func<TKey, TValue> make,
        TimeSpan? expiresAfter = null,
        CancellationToken cancellation = default
    );

    /// <summary>Atomically updates an entry based on its current value, without losing concurrent updates.</summary>
    /// <param name="key">The key.</param>
    /// <param name="change">
    /// Computes the new value from the current one, which is the type's default if the entry doesn't exist. Called
    /// again after a concurrent change.
    /// </param>
    /// <param name="expiresAfter">
    /// The time to live. If null, an existing entry keeps its expiration, and a new one doesn't expire.
    /// </param>
    /// <param name="cancellation">Cancels the wait, but not the write.</param>
    /// <returns>The new value.</returns>
    /// <exception cref="System.Text.Json.JsonException">
    /// The stored value sets a property that its type neither has nor declares with
    /// <see cref="GraftRemovedAttribute"/>, or the new value would not survive a JSON round trip.
    /// </exception>
    ValueTask<TValue> UpdateAsync(
        TKey key,
        Func<TValue?, TValue> change,
        TimeSpan? expiresAfter = null,
        CancellationToken cancellation = default
    );

    /// <summary>Removes an entry.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellation">Cancels the wait, but not the write.</param>
    /// <returns>Whether the entry existed.</returns>
    ValueTask<bool> RemoveAsync(TKey key, CancellationToken cancellation = default);

    /// <summary>Removes an entry only if the version is still the one that was read.</summary>
    /// <param name="key">The key.</param>
    /// <param name="version">The version that was read.</param>
    /// <param name="cancellation">Cancels the wait, but not the write.</param>
    /// <returns>Whether the entry had this version and was removed.</returns>
    ValueTask<bool> TryRemoveAsync(TKey key, long version, CancellationToken cancellation = default);

    /// <summary>Applies several changes atomically.</summary>
    /// <param name="batch">At most 1,000 changes, which must fit in one command (one megabyte by default).</param>
    /// <param name="cancellation">Cancels the wait, but not the write.</param>
    /// <returns>
    /// The new version of all entries that were set, or null if an entry doesn't have the version that the batch
    /// requires.
    /// </returns>
    ValueTask<long?> CommitAsync(ReplicatedBatch<TKey, TValue> batch, CancellationToken cancellation = default);

    /// <summary>Counts the entries.</summary>
    /// <param name="prefix">Only keys that start with this prefix are counted.</param>
    /// <param name="consistency">The read consistency.</param>
    /// <param name="cancellation">Cancels the read.</param>
    ValueTask<long> CountAsync(
        string prefix = "",
        ReadConsistency consistency = default,
        CancellationToken cancellation = default
    );

    /// <summary>Enumerates entries in key order.</summary>
    /// <remarks>
    /// Entries are fetched in pages as the enumeration proceeds. Concurrent changes may or may not be included.
    /// </remarks>
    /// <param name="prefix">Only keys that start with this prefix are included.</param>
    /// <param name="after">
    /// Only keys after this one are included. The key need not exist. For paging, pass the last key of the previous
    /// page.
    /// </param>
    /// <param name="consistency">The read consistency.</param>
    /// <param name="cancellation">Cancels the enumeration.</param>
    IAsyncEnumerable<ReplicatedEntry<TKey, TValue>> ListAsync(
        string prefix = "",
        string after = "",
        ReadConsistency consistency = default,
        CancellationToken cancellation = default
    );

    /// <summary>Yields all current entries and then every change, until canceled.</summary>
    /// <remarks>
    /// The watch survives leader changes and periods without a leader. A watcher that falls far behind may miss
    /// changes. The entries are then listed again, and each difference is delivered with
    /// <see cref="ReplicatedChange{TKey, TValue}.HasSkipped"/> set. The latest state of each entry is always delivered.
    /// </remarks>
    /// <param name="prefix">Only keys that start with this prefix are watched.</param>
    /// <param name="cancellation">Stops the watch.</param>
    IAsyncEnumerable<ReplicatedChange<TKey, TValue>> WatchAsync(
        string prefix = "",
        CancellationToken cancellation = default
    );
}
