using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Graft.Coordination;

/// <summary>A typed view of one map.</summary>
internal sealed class ReplicatedDictionary<TKey, TValue>(MapStore store, JsonTypeInfo<TValue> type)
    : IReplicatedDictionary<TKey, TValue>
    where TKey : IParsable<TKey>
{
    private readonly ValueCodec<TValue> _json = ValueCodec<TValue>.For(type);

    public string Name => store.Name;

    public async ValueTask<ReplicatedEntry<TKey, TValue>?> GetAsync(
        TKey key,
        ReadConsistency consistency = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        return await store.GetAsync(KeyText<TKey>.Write(key), consistency, cancellation) is { } record
            ? Read(key, record)
            : null;
    }

    public async ValueTask<long> SetAsync(
        TKey key,
        TValue value,
        TimeSpan? expiresAfter = null,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        return (await WriteAsync(key, value, null, TtlOf(expiresAfter), cancellation)).Version;
    }

    public async ValueTask<long?> TrySetAsync(
        TKey key,
        TValue value,
        long version,
        TimeSpan? expiresAfter = null,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        return
            await WriteAsync(key, value, version, TtlOf(expiresAfter), cancellation)
                is { IsDone: true, Version: var next }
            ? next
            : null;
    }

    public async ValueTask<TValue> GetOrAddAsync(
        TKey key,
        Func<TKey, TValue> make,
        TimeSpan? expiresAfter = null,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(make);
        while (true)
        {
            if (await GetAsync(key, default, cancellation) is { } existing)
            {
                return existing.Value;
            }

            TValue value = make(key);
            if (await TrySetAsync(key, value, 0, expiresAfter, cancellation) is not null)
            {
                return value;
            }
        }
    }

    public async ValueTask<TValue> UpdateAsync(
        TKey key,
        Func<TValue?, TValue> change,
        TimeSpan? expiresAfter = null,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(change);
        while (true)
        {
            MapRecord? stored = await store.GetAsync(KeyText<TKey>.Write(key), default, cancellation);
            ReplicatedEntry<TKey, TValue>? existing = stored is { } record ? ReadForUpdate(key, record) : null;
            TValue value = change(existing is null ? default : existing.Value);
            EntryTtl ttl =
                expiresAfter is null && existing?.Expires is { } expires
                    ? new EntryTtl(0, expires.UtcTicks, 0)
                    : TtlOf(expiresAfter);
            if ((await WriteAsync(key, value, existing?.Version ?? 0, ttl, cancellation)).IsDone)
            {
                return value;
            }
        }
    }

    public async ValueTask<bool> RemoveAsync(TKey key, CancellationToken cancellation = default)
    {
        CallerContext.Leave();
        var write = new MapWrite();
        write.Remove(KeyText<TKey>.Write(key), null);
        return (await store.WriteAsync(write, cancellation)).Found > 0;
    }

    public async ValueTask<bool> TryRemoveAsync(TKey key, long version, CancellationToken cancellation = default)
    {
        CallerContext.Leave();
        ArgumentOutOfRangeException.ThrowIfLessThan(version, 1);
        var write = new MapWrite();
        write.Remove(KeyText<TKey>.Write(key), version);
        return (await store.WriteAsync(write, cancellation)).IsDone;
    }

    public async ValueTask<long?> CommitAsync(
        ReplicatedBatch<TKey, TValue> batch,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(batch);
        if (batch.Changes.Count > MapWrite.ChangesMax)
        {
            throw new ArgumentException(
                $"A batch must have at most {MapWrite.ChangesMax} changes, but has {batch.Changes.Count}. "
                    + "Split it into several batches.",
                nameof(batch)
            );
        }

        var write = new MapWrite();
        foreach (ReplicatedBatch<TKey, TValue>.Change change in batch.Changes)
        {
            string key = KeyText<TKey>.Write(change.Key);
            switch (change.Form)
            {
                case MapChangeForm.Set:
                    write.Set(key, _json.Write(change.Value!), TtlOf(change.ExpiresAfter), Checked(change.Version));
                    break;
                case MapChangeForm.Remove:
                    write.Remove(key, Checked(change.Version));
                    break;
                default:
                    write.Check(key, Checked(change.Version)!.Value);
                    break;
            }
        }

        return await store.WriteAsync(write, cancellation) is { IsDone: true, Version: var version } ? version : null;
    }

    public ValueTask<long> CountAsync(
        string prefix = "",
        ReadConsistency consistency = default,
        CancellationToken cancellation = default
    )
    {
        ArgumentNullException.ThrowIfNull(prefix);
        return store.CountAsync(prefix, consistency, cancellation);
    }

    public IAsyncEnumerable<ReplicatedEntry<TKey, TValue>> ListAsync(
        string prefix = "",
        string after = "",
        ReadConsistency consistency = default,
        CancellationToken cancellation = default
    ) => CallerContext.DetachAsync(ListCoreAsync(prefix, after, consistency, cancellation));

    private async IAsyncEnumerable<ReplicatedEntry<TKey, TValue>> ListCoreAsync(
        string prefix,
        string after,
        ReadConsistency consistency,
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        ArgumentNullException.ThrowIfNull(prefix);
        ArgumentNullException.ThrowIfNull(after);
        await foreach (MapRecord record in store.ListAsync(prefix, after, consistency, cancellation))
        {
            yield return Read(KeyText<TKey>.Read(record.Key), record);
        }
    }

    public IAsyncEnumerable<ReplicatedChange<TKey, TValue>> WatchAsync(
        string prefix = "",
        CancellationToken cancellation = default
    ) => CallerContext.DetachAsync(WatchCoreAsync(prefix, cancellation));

    private async IAsyncEnumerable<ReplicatedChange<TKey, TValue>> WatchCoreAsync(
        string prefix,
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        ArgumentNullException.ThrowIfNull(prefix);
        await foreach (MapWatchEvent change in store.WatchAsync(prefix, cancellation))
        {
            TKey key = KeyText<TKey>.Read(change.Record.Key);
            yield return new ReplicatedChange<TKey, TValue>(
                (ReplicatedChangeKind)change.Kind,
                key,
                change.Kind == MapChangeKind.Set ? Read(key, change.Record) : null,
                change.HasSkipped
            );
        }
    }

    private static EntryTtl TtlOf(TimeSpan? expiresAfter)
    {
        if (expiresAfter is not { } after)
        {
            return default;
        }

        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(after, TimeSpan.Zero, nameof(expiresAfter));
        return new EntryTtl(after.Ticks, 0, 0);
    }

    private static long? Checked(long? version)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(version ?? 0, nameof(version));
        return version;
    }

    private async ValueTask<MapOutcome> WriteAsync(
        TKey key,
        TValue value,
        long? version,
        EntryTtl ttl,
        CancellationToken cancellation
    )
    {
        var write = new MapWrite();
        write.Set(KeyText<TKey>.Write(key), _json.Write(value), ttl, Checked(version));
        return await store.WriteAsync(write, cancellation);
    }

    private ReplicatedEntry<TKey, TValue> ReadForUpdate(TKey key, in MapRecord record)
    {
        ReplicatedEntry<TKey, TValue> entry = Read(key, record);
        return _json.FindLoss(record.Value.Span) is { } loss
            ? throw new JsonException(
                $"The value of '{record.Key}' in '{Name}' was not updated, because a property would be lost. {loss} "
                    + "If a newer release wrote the value, upgrade this instance. Otherwise declare the removed "
                    + "property with [GraftRemoved]."
            )
            : entry;
    }

    private ReplicatedEntry<TKey, TValue> Read(TKey key, in MapRecord record)
    {
        try
        {
            return new(key, _json.Read(record.Value.Span), record.Version, record.Expires);
        }
        catch (JsonException exception)
        {
            throw new JsonException(
                $"Failed to deserialize the value of '{record.Key}' in '{Name}' as {typeof(TValue).Name}. "
                    + $"{exception.Message}",
                exception
            );
        }
    }
}
