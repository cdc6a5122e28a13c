using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace Graft.Coordination;

/// <summary>Extension methods for using distributed locks, with or without a host.</summary>
public static class LockServiceCollectionExtensions
{
    /// <summary>
    /// Adds <see cref="IGraftLocks"/>, which provides locks and semaphores shared by all processes of the cluster.
    /// </summary>
    /// <remarks>
    /// Also call either <c>AddGraft</c>, to make the host a node, or <c>AddGraftCoordination</c>, to use an external
    /// cluster, in any order. At shutdown the host releases all its locks, after the services that were registered
    /// later have stopped.
    /// </remarks>
    /// <param name="services">The service collection.</param>
    /// <param name="configure">Configures the lease and the holder name.</param>
    /// <returns>The service collection, for chaining.</returns>
    public static IServiceCollection AddGraftLocks(
        this IServiceCollection services,
        Action<GraftLockOptions>? configure = null
    )
    {
        services.AddCoordination();
        services.TryAddSingleton(provider =>
        {
            var options = new GraftLockOptions();
            configure?.Invoke(options);
            return provider
                .GetRequiredService<GraftCoordination>()
                .OpenLocks(options, provider.GetService<ILogger<GraftLocks>>());
        });
        services.TryAddSingleton<IGraftLocks>(static provider => provider.GetRequiredService<GraftLocks>());
        return services.AddHostedService<LockService>();
    }

    /// <summary>
    /// Creates a lock client for an application without a host. The client doesn't contact the cluster until the first
    /// lock is requested.
    /// </summary>
    /// <param name="coordination">The connection to the cluster, which must outlive the result.</param>
    /// <param name="options">The lease and holder name, or null for the defaults.</param>
    /// <param name="logger">Receives a warning when locks are lost.</param>
    /// <exception cref="ArgumentException">An option is out of range. The message names the option.</exception>
    public static GraftLocks OpenLocks(
        this GraftCoordination coordination,
        GraftLockOptions? options = null,
        ILogger<GraftLocks>? logger = null
    )
    {
        ArgumentNullException.ThrowIfNull(coordination);
        return new GraftLocks(coordination.Caller, coordination.Time, options ?? new GraftLockOptions(), logger);
    }
}
