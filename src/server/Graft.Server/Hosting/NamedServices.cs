using System.Collections.Concurrent;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Keeps the <see cref="DatabaseServices"/> of each named database until it is dropped. Thread-safe.</summary>
internal sealed class NamedServices : IAsyncDisposable
{
    private readonly ConcurrentDictionary<GroupId, (DatabaseServices Services, Task Lifetime)> _all = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _gate = new();
    private readonly Func<HostedDatabase, DatabaseServices> _create;
    private readonly IDisposable? _watch;
    private bool _isStopped;

    internal NamedServices(DatabaseHost? host, Func<HostedDatabase, DatabaseServices> create)
    {
        _create = create;

        // Don't wait for a request, because a database without clients must still send its webhooks.
        _watch = host?.Watch(database => Find(database));
    }

    internal IEnumerable<DatabaseServices> All => _all.Select(static each => each.Value.Services);

    /// <summary>Returns null for the default database, and for one that has been closed.</summary>
    internal DatabaseServices? Find(HostedDatabase database)
    {
        if (!_all.TryGetValue(database.Id, out var found))
        {
            lock (_gate)
            {
                bool isWanted = !_isStopped && database is { IsDefault: false, Closed.IsCancellationRequested: false };
                if (isWanted && !_all.TryGetValue(database.Id, out found))
                {
                    DatabaseServices services = _create(database);
                    _all[database.Id] = found = (services, KeepAsync(database, services));
                }
            }
        }

        return found.Services;
    }

    public async ValueTask DisposeAsync()
    {
        _watch?.Dispose();
        lock (_gate)
        {
            _isStopped = true;
        }

        await _stopping.CancelAsync();
        await Task.WhenAll(_all.Values.Select(static each => each.Lifetime));
        _stopping.Dispose();
    }

    private async Task KeepAsync(HostedDatabase database, DatabaseServices services)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(database.Closed, _stopping.Token);
        await Task.Delay(Timeout.Infinite, either.Token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        await services.DisposeAsync();
        lock (_gate)
        {
            _all.TryRemove(database.Id, out _);
        }
    }
}
