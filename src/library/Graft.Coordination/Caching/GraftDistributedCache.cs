using System.Buffers;
using Graft.Client;
using Graft.Network;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Graft.Coordination;

/// <summary>A distributed cache whose entries are replicated in the memory of all nodes.</summary>
/// <remarks>
/// Expiration works as in Microsoft's providers: an absolute expiration caps a sliding one, and each read restarts the
/// sliding one.
/// </remarks>
internal sealed class GraftDistributedCache : IBufferDistributedCache, IAsyncDisposable, IDisposable
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(1);

    private readonly MapStore _store;
    private readonly SlidingExpirationBatcher _uses;
    private readonly ReadConsistency _consistency;
    private readonly bool _flushesAtDispose;

    /// <param name="coordination">The connection to the cluster.</param>
    /// <param name="options">The cache options.</param>
    /// <param name="logger">Receives warnings.</param>
    /// <param name="lifetime">
    /// The host's lifetime, or null without a host. Pending refreshes are sent when the host begins to stop, because
    /// the node stops before the cache is disposed.
    /// </param>
    internal GraftDistributedCache(
        GraftCoordination coordination,
        GraftCacheOptions options,
        ILogger logger,
        IHostApplicationLifetime? lifetime
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(options.Name, nameof(options));
        ArgumentOutOfRangeException.ThrowIfLessThan(options.SizeLimit, 1, nameof(options));
        var limits = new MapLimits(long.MaxValue, options.SizeLimit, Evicts: true);
        _store = new MapStore(coordination, $"$cache/{options.Name}", limits);
        _uses = new SlidingExpirationBatcher(_store, logger);
        (_consistency, _flushesAtDispose) = (options.Consistency, lifetime is null);
        lifetime?.ApplicationStopping.Register(() => SyncOverAsync.Wait(FlushRefreshesAsync));
    }

    public byte[]? Get(string key) => SyncOverAsync.Wait(() => GetAsync(key, CancellationToken.None));

    public async Task<byte[]?> GetAsync(string key, CancellationToken token = default)
    {
        CallerContext.Leave();
        return await FindAsync(key, token) is { } record ? record.Value.ToArray() : null;
    }

    public bool TryGet(string key, IBufferWriter<byte> destination) =>
        SyncOverAsync.Wait(() => TryGetAsync(key, destination, CancellationToken.None).AsTask());

    public async ValueTask<bool> TryGetAsync(
        string key,
        IBufferWriter<byte> destination,
        CancellationToken token = default
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(destination);
        if (await FindAsync(key, token) is not { } record)
        {
            return false;
        }

        BlockedCaller.Leave();
        destination.Write(record.Value.Span);
        return true;
    }

    public void Set(string key, byte[] value, DistributedCacheEntryOptions options) =>
        SyncOverAsync.Wait(() => SetAsync(key, value, options, CancellationToken.None));

    public Task SetAsync(
        string key,
        byte[] value,
        DistributedCacheEntryOptions options,
        CancellationToken token = default
    )
    {
        ArgumentNullException.ThrowIfNull(value);
        return WriteAsync(key, value, options, token);
    }

    public void Set(string key, ReadOnlySequence<byte> value, DistributedCacheEntryOptions options) =>
        SyncOverAsync.Wait(() => WriteAsync(key, value.ToArray(), options, CancellationToken.None));

    public async ValueTask SetAsync(
        string key,
        ReadOnlySequence<byte> value,
        DistributedCacheEntryOptions options,
        CancellationToken token = default
    )
    {
        CallerContext.Leave();
        await WriteAsync(key, value.IsSingleSegment ? value.First : value.ToArray(), options, token);
    }

    public void Refresh(string key) => SyncOverAsync.Wait(() => RefreshAsync(key, CancellationToken.None));

    public async Task RefreshAsync(string key, CancellationToken token = default)
    {
        CallerContext.Leave();
        await FindAsync(key, token);
    }

    public void Remove(string key) => SyncOverAsync.Wait(() => RemoveAsync(key, CancellationToken.None));

    public async Task RemoveAsync(string key, CancellationToken token = default)
    {
        CallerContext.Leave();
        Check(key);
        var write = new MapWrite();
        write.Remove(key, null);
        await _store.WriteAsync(write, token);
    }

    /// <summary>Sends the pending refreshes at shutdown, while the cluster is still reachable.</summary>
    internal async Task FlushRefreshesAsync()
    {
        using var timeout = new CancellationTokenSource(StopTimeout, _store.Time);
        await _uses.SendAllAsync(timeout.Token);
    }

    public async ValueTask DisposeAsync()
    {
        CallerContext.Leave();
        await _uses.DisposeAsync();
        if (_flushesAtDispose)
        {
            await FlushRefreshesAsync();
        }
    }

    public void Dispose() => SyncOverAsync.Wait(() => DisposeAsync().AsTask());

    private static void Check(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        MapStore.CheckKey(key);
    }

    private async Task<MapRecord?> FindAsync(string key, CancellationToken token)
    {
        Check(key);
        MapRecord? found = await _store.GetAsync(key, _consistency, token);
        if (found is not { } record)
        {
            return null;
        }

        // The nodes remove expired entries promptly, but a machine that resumes from sleep may be queried first.
        if (record.ExpiresAt <= _store.Time.GetUtcNow().UtcTicks)
        {
            return null;
        }

        _uses.Record(record);
        return found;
    }

    private async Task WriteAsync(
        string key,
        ReadOnlyMemory<byte> value,
        DistributedCacheEntryOptions options,
        CancellationToken token
    )
    {
        CallerContext.Leave();
        Check(key);
        ArgumentNullException.ThrowIfNull(options);
        if (options.AbsoluteExpiration is { } until && until <= _store.Time.GetUtcNow())
        {
#pragma warning disable CA2208, MA0015 // Names the option, as Microsoft.Extensions.Caching.StackExchangeRedis does.
            throw new ArgumentOutOfRangeException(
                nameof(options.AbsoluteExpiration),
                until,
                "The absolute expiration value must be in the future."
            );
#pragma warning restore CA2208, MA0015
        }

        var ttl = new EntryTtl(
            options.AbsoluteExpirationRelativeToNow?.Ticks ?? 0,
            options.AbsoluteExpirationRelativeToNow is null ? options.AbsoluteExpiration?.UtcTicks ?? 0 : 0,
            options.SlidingExpiration?.Ticks ?? 0
        );
        var write = new MapWrite();
        write.Set(key, value.Span, ttl, null);
        await _store.WriteAsync(write, token);
    }
}
