using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace Graft.Coordination;

/// <summary>Extension methods for setting up the distributed cache.</summary>
public static class GraftCacheExtensions
{
    /// <summary>
    /// Adds an <see cref="IDistributedCache"/> that all nodes share. Session state and <c>HybridCache</c> then use this
    /// cache too.
    /// </summary>
    /// <param name="services">The service collection.</param>
    /// <param name="configure">Configures the cache's size and read consistency.</param>
    /// <returns>The service collection, for chaining.</returns>
    public static IServiceCollection AddGraftDistributedCache(
        this IServiceCollection services,
        Action<GraftCacheOptions>? configure = null
    )
    {
        ArgumentNullException.ThrowIfNull(services);
        services.AddCoordination();
        services.AddOptions<GraftCacheOptions>().Configure(configure ?? (static _ => { }));

        return services.AddSingleton<IDistributedCache>(static provider => new GraftDistributedCache(
            provider.GetRequiredService<GraftCoordination>(),
            provider.GetRequiredService<IOptions<GraftCacheOptions>>().Value,
            provider.GetRequiredService<ILogger<GraftCacheOptions>>(),
            provider.GetService<IHostApplicationLifetime>()
        ));
    }

    /// <summary>Opens the cache in an application that has no host, or is not a node.</summary>
    /// <param name="coordination">The connection to the cluster.</param>
    /// <param name="options">The cache's size and read consistency.</param>
    /// <returns>
    /// The cache. To send the pending refreshes of sliding expirations, cast it to <see cref="IAsyncDisposable"/> and
    /// dispose it.
    /// </returns>
    public static IBufferDistributedCache OpenCache(
        this GraftCoordination coordination,
        GraftCacheOptions? options = null
    )
    {
        ArgumentNullException.ThrowIfNull(coordination);
        return new GraftDistributedCache(
            coordination,
            options ?? new GraftCacheOptions(),
            NullLogger.Instance,
            lifetime: null
        );
    }
}
