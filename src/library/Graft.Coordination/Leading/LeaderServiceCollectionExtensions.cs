using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Graft.Coordination;

/// <summary>Extension methods for adding services that run on one node at a time.</summary>
public static class LeaderServiceCollectionExtensions
{
    /// <summary>Adds a background service that runs on one node of the cluster at a time.</summary>
    /// <remarks>
    /// The application must be a node of the cluster, so also call <c>AddGraft</c>, in either order. As with
    /// <c>AddHostedService</c>, adding the same service again has no effect.
    /// </remarks>
    /// <typeparam name="T">The service type, which is registered as a singleton.</typeparam>
    /// <param name="services">The service collection.</param>
    /// <returns>The service collection, for chaining.</returns>
    public static IServiceCollection AddLeaderService<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T
    >(this IServiceCollection services)
        where T : LeaderService
    {
        services.AddCoordination().TryAddSingleton<T>();
        return services.AddHostedService<LeaderServiceHost<T>>();
    }
}
