using Graft.Client;
using Graft.Network;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace Graft.Coordination;

/// <summary>
/// Extension methods that let a host use the locks, dictionaries and schedules of a cluster without being one of its
/// nodes.
/// </summary>
public static class CoordinationServiceCollectionExtensions
{
    /// <summary>
    /// Connects this host's coordination primitives to an external cluster. In an application that is itself a node,
    /// use <c>AddGraft</c> instead. Nodes run by <c>graft start</c> don't host coordination primitives.
    /// </summary>
    /// <param name="services">The service collection.</param>
    /// <param name="addresses">
    /// At least one node address, as <c>host:port</c>. The other nodes are discovered automatically.
    /// </param>
    /// <param name="credential">The credential, if the nodes require authentication.</param>
    /// <returns>The service collection, for chaining.</returns>
    /// <exception cref="ArgumentException">No address was given, or one is invalid.</exception>
    public static IServiceCollection AddGraftCoordination(
        this IServiceCollection services,
        IEnumerable<string> addresses,
        Credential? credential = null
    ) => services.AddGraftCoordination(GraftCoordination.OptionsOf(addresses, credential));

    /// <summary>
    /// Connects this host's coordination primitives to an external cluster, using full client options.
    /// </summary>
    /// <param name="services">The service collection.</param>
    /// <param name="options">The client options. <see cref="ClientOptions.Group"/> is ignored.</param>
    /// <param name="seams">The client's environment, such as TLS, or null for the defaults.</param>
    /// <returns>The service collection, for chaining.</returns>
    public static IServiceCollection AddGraftCoordination(
        this IServiceCollection services,
        ClientOptions options,
        ClientSeams? seams = null
    )
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(options);
        return services.Replace(
            ServiceDescriptor.Singleton(provider =>
                GraftCoordination.Connect(options, seams, provider.GetService<ILogger<GraftCoordination>>())
            )
        );
    }

    /// <summary>
    /// Registers the services that all primitives need. May be called repeatedly, and before <c>AddGraft</c> or
    /// <see cref="AddGraftCoordination(IServiceCollection, IEnumerable{string}, Credential)"/>.
    /// </summary>
    internal static IServiceCollection AddCoordination(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (services.Any(static service => service.ImplementationType == typeof(CoordinationService)))
        {
            return services;
        }

        services.TryAddSingleton(Find);
        return services
            .AddGraftGroup(CoordinationGroup.Id, static _ => CoordinationGroup.NewMachine())
            .AddHostedService<CoordinationService>();
    }

    private static GraftCoordination Find(IServiceProvider provider)
    {
        HostedNode node = provider.GetService<HostedNode>()
            ?? throw new InvalidOperationException(
                "No Graft cluster is configured. Call AddGraft(section) to run this application as a node, or "
                    + "AddGraftCoordination(addresses) to connect to an existing cluster."
            );
        return new GraftCoordination(node.StartedAsync, node.UntilUpAsync, SuspendAwareTime.Instance);
    }
}
