using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Graft.Client;
using Graft.Consensus;

namespace Graft.Data;

/// <summary>Provides the shared client to connections as they open.</summary>
/// <param name="settings">The connection settings.</param>
/// <param name="time">The clock, or null for the system clock.</param>
/// <param name="seams">The client's network, clock and random seed in a simulation, or null for the real ones.</param>
internal sealed class ClusterSource(
    GraftConnectionStringBuilder settings,
    TimeProvider? time = null,
    ClientSeams? seams = null
) : IAsyncDisposable
{
    // The probe timeout for a client that has reached its cluster before.
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(1);

    // A node accepts 1,024 connections, and a process may use hundreds of databases, each with its own client.
    private static readonly TimeSpan IdleInterval = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly LoginAttempts _logins = new(
        time ?? TimeProvider.System,
        seams?.Seed ?? (ulong)Random.Shared.NextInt64()
    );

    // Session consistency must outlast a client. A log index is meaningful only in its own database.
    private readonly ConcurrentDictionary<(ClusterId, GroupId), StrongBox<ulong>> _lastWrites = new();
#pragma warning disable CA2213 // Both are disposed through Replace_NeedsLock.
    private Cluster? _newest;
    private ITimer? _idleTimer;
#pragma warning restore CA2213
    private bool _wasUsed;
    private bool _isDisposed;

    /// <summary>
    /// Returns a client to which a node has recently responded. The caller must call <see cref="Cluster.LeaveAsync"/>
    /// when done. A caller that can't move to a recreated database later passes <paramref name="checksName"/>.
    /// </summary>
    /// <exception cref="ArgumentException">The settings specify no node or are inconsistent.</exception>
    /// <exception cref="GraftException">No node responded, or authentication failed.</exception>
    /// <exception cref="ObjectDisposedException">This instance is disposed.</exception>
    internal async Task<Cluster> ConnectAsync(CancellationToken cancellation, bool checksName = false)
    {
        cancellation.ThrowIfCancellationRequested();
        if (!settings.Pooling)
        {
            return await ConnectUnpooledAsync(cancellation);
        }

        Cluster known = UseNewest();
        try
        {
            if (await IsReachableAsync(known, checksName && known.IsNamed, cancellation))
            {
                return known.IsNamed ? ShareLastWrite(known) : known;
            }

            Cluster other = await ReconnectAsync(cancellation);
            await known.LeaveAsync();
            return other.IsNamed ? ShareLastWrite(other) : other;
        }
        catch
        {
            await known.LeaveAsync();
            throw;
        }
    }

    /// <summary>Closes the sockets once all open connections have closed.</summary>
    public ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            _isDisposed = true;
        }

        return ClearAsync();
    }

    /// <summary>Retires the shared client. The next connection creates a new one.</summary>
    internal ValueTask ClearAsync()
    {
        Cluster? old;
        lock (_gate)
        {
            old = Replace_NeedsLock(null);
        }

        return old?.DisposeAsync() ?? default;
    }

    /// <summary>Creates a source with the same network and clock, but other settings.</summary>
    internal ClusterSource With(GraftConnectionStringBuilder other) => new(other, time, seams);

    private Cluster ShareLastWrite(Cluster cluster)
    {
        cluster.LastWrite = _lastWrites.GetOrAdd(cluster.Identity, cluster.LastWrite);
        return cluster;
    }

    // Returns the previous client, which the caller must retire.
    private Cluster? Replace_NeedsLock(Cluster? next)
    {
        _idleTimer?.Dispose();
        (Cluster? old, _newest, _idleTimer) = (_newest, next, null);
        if (next is { IsNamed: true })
        {
            using AsyncFlowControl flow = ExecutionContext.SuppressFlow();
            _idleTimer = next.Time.CreateTimer(_ => CloseIfIdle(), null, IdleInterval, IdleInterval);
        }

        return old;
    }

    private void CloseIfIdle()
    {
        Cluster? idle;
        lock (_gate)
        {
            idle = !_wasUsed && _newest is { IsInUse: false } ? Replace_NeedsLock(null) : null;
            _wasUsed = false;
        }

        _ = idle?.DisposeAsync().AsTask();
    }

    // Creates an unpooled client and retires it immediately, so that the sockets close along with the only connection.
    private async Task<Cluster> ConnectUnpooledAsync(CancellationToken cancellation)
    {
        Cluster own;
        lock (_gate)
        {
            own = _isDisposed ? throw new ObjectDisposedException(nameof(GraftDataSource)) : Make();
        }

        await using (own)
        {
            await _logins.ConnectAsync(own, Timeout, cancellation);
            own.TryUse();
            return ShareLastWrite(own);
        }
    }

    private TimeSpan Timeout => TimeSpan.FromSeconds(Math.Max(1, settings.ConnectTimeout));

    private Cluster UseNewest()
    {
        lock (_gate)
        {
            if (_newest is null && !_isDisposed)
            {
                Replace_NeedsLock(Make());
            }

            Cluster newest = _isDisposed ? throw new ObjectDisposedException(nameof(GraftDataSource)) : _newest!;
            _wasUsed = newest.TryUse();
            return newest;
        }
    }

    private Cluster Make() => new(settings, time ?? TimeProvider.System, seams);

    private async Task<bool> IsReachableAsync(Cluster known, bool mustProbe, CancellationToken cancellation)
    {
        try
        {
            await (
                (known.IsFresh && !mustProbe) || known.IsDropped
                    ? Task.CompletedTask
                    : known.ConnectAsync(known.Id == default ? Timeout : ProbeTimeout, cancellation)
            );
            return !known.IsDropped;
        }
        catch (RejectedException rejected) when (known.IsNamed && rejected.Reason == RejectReason.NoSuchGroup)
        {
            // The name may have a new database, even if it was created only after a shared probe had begun.
            return false;
        }
        catch (GraftException exception)
            when (known.Id != default
                && exception is ReadFailedException or RejectedException { Reason: RejectReason.OtherCluster }
            )
        {
            // A client is bound to one cluster so that writes can't reach the wrong one, but another cluster may now
            // have these addresses. A newly opened connection uses whichever cluster is there, as after an application
            // restart.
            return false;
        }
    }

    private async Task<Cluster> ReconnectAsync(CancellationToken cancellation)
    {
        Cluster other = Make();
        try
        {
            await _logins.ConnectAsync(other, Timeout, cancellation);
        }
        catch
        {
            await other.DisposeAsync();
            throw;
        }

        // If the database is the same, it was only temporarily unreachable, so keep the existing client.
        Cluster chosen = other;
        Cluster? retired = other;
        lock (_gate)
        {
            if (_newest is { IsDropped: false } newest && newest.Identity == other.Identity)
            {
                chosen = newest;
            }
            else if (!_isDisposed)
            {
                retired = Replace_NeedsLock(other);
            }

            chosen.TryUse();
        }

        await (retired?.DisposeAsync() ?? default);
        return chosen;
    }
}
