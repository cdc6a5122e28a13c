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

    private readonly Lock _gate = new();
    private readonly List<Cluster> _clusters = [];
    private readonly LoginAttempts _logins = new(
        time ?? TimeProvider.System,
        seams?.Seed ?? (ulong)Random.Shared.NextInt64()
    );

    // Session consistency must outlast an unpooled client. A log index is meaningful only in its own cluster.
    private readonly ConcurrentDictionary<ClusterId, StrongBox<ulong>> _lastWrites = new();
    private bool _isDisposed;

    /// <summary>
    /// Returns a client to which a node has recently responded. The caller must call <see cref="Cluster.LeaveAsync"/>
    /// when done.
    /// </summary>
    /// <exception cref="ArgumentException">The settings specify no node or are inconsistent.</exception>
    /// <exception cref="GraftException">No node responded, or authentication failed.</exception>
    /// <exception cref="ObjectDisposedException">This instance is disposed.</exception>
    internal async Task<Cluster> ConnectAsync(CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        if (!settings.Pooling)
        {
            return await ConnectUnpooledAsync(cancellation);
        }

        Cluster known = UseNewest();
        try
        {
            if (await IsReachableAsync(known, cancellation))
            {
                return known;
            }

            Cluster other = await ReconnectAsync(cancellation);
            await known.LeaveAsync();
            return other;
        }
        catch
        {
            await known.LeaveAsync();
            throw;
        }
    }

    /// <summary>Closes the sockets once all open connections have closed.</summary>
    public async ValueTask DisposeAsync()
    {
        Cluster[] clusters;
        lock (_gate)
        {
            _isDisposed = true;
            clusters = [.. _clusters];
        }

        foreach (Cluster cluster in clusters)
        {
            await cluster.DisposeAsync();
        }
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
            own.LastWrite = _lastWrites.GetOrAdd(own.Id, own.LastWrite);
            own.TryUse();
            return own;
        }
    }

    private TimeSpan Timeout => TimeSpan.FromSeconds(Math.Max(1, settings.ConnectTimeout));

    private Cluster UseNewest()
    {
        lock (_gate)
        {
            if (_clusters.Count == 0 && !_isDisposed)
            {
                _clusters.Add(Make());
            }

            Cluster newest = _isDisposed ? throw new ObjectDisposedException(nameof(GraftDataSource)) : _clusters[^1];
            newest.TryUse();
            return newest;
        }
    }

    private Cluster Make() => new(settings, time ?? TimeProvider.System, seams);

    private async Task<bool> IsReachableAsync(Cluster known, CancellationToken cancellation)
    {
        try
        {
            await (
                known.IsFresh
                    ? Task.CompletedTask
                    : known.ConnectAsync(known.Id == default ? Timeout : ProbeTimeout, cancellation)
            );
            return true;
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

        // If the cluster ID is unchanged, the cluster was only temporarily unreachable, so keep the existing client.
        Cluster newest;
        lock (_gate)
        {
            newest = _clusters[^1];
            if (newest.Id != other.Id && !_isDisposed)
            {
                _clusters.Add(other);
                newest = other;
            }

            newest.TryUse();
        }

        await (newest == other ? default : other.DisposeAsync());
        return newest;
    }
}
