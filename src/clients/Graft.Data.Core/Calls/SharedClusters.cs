using System.Collections.Concurrent;

namespace Graft.Data;

/// <summary>The clients of connections created without a data source, one per connection string.</summary>
internal static class SharedClusters
{
    private static readonly ConcurrentDictionary<string, ClusterSource> All = new(StringComparer.Ordinal);

    /// <summary>Returns the shared client for the given settings.</summary>
    /// <inheritdoc cref="ClusterSource.ConnectAsync" path="/exception"/>
    internal static async Task<Cluster> ConnectAsync(
        GraftConnectionStringBuilder settings,
        CancellationToken cancellation,
        bool checksName = false
    )
    {
        while (true)
        {
            ClusterSource source = All.GetOrAdd(
                settings.ConnectionString,
                static (_, settings) => new ClusterSource(settings),
                settings
            );
            try
            {
                return await source.ConnectAsync(cancellation, checksName);
            }
            catch (ObjectDisposedException)
            {
                // The pool was just cleared. The next iteration creates a new source.
            }
        }
    }

    /// <summary>Removes a client, which closes once no connection uses it.</summary>
    /// <param name="name">The connection string, as formatted by <see cref="GraftConnectionStringBuilder"/>.</param>
    internal static async Task ClearAsync(string name)
    {
        if (All.TryRemove(name, out ClusterSource? source))
        {
            await source.DisposeAsync();
        }
    }

    /// <summary>Removes all clients. Each one closes when the last of its connections closes.</summary>
    internal static Task ClearAllAsync() => Task.WhenAll(All.Keys.Select(ClearAsync));
}
