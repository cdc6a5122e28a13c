using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;

namespace Graft.Grpc;

/// <summary>Extension methods that expose a node over gRPC on the application's web server.</summary>
public static class GraftGrpcExtensions
{
    /// <summary>Registers the services that <see cref="MapGraftGrpc"/> requires.</summary>
    /// <remarks>
    /// The node is either the one registered by <c>AddGraft</c>, or a <see cref="GraftNode"/> that the application has
    /// started and registered itself.
    /// </remarks>
    /// <param name="services">The host's services.</param>
    /// <param name="configure">Configures which groups callers may access.</param>
    /// <returns>The same service collection.</returns>
    public static IServiceCollection AddGraftGrpc(
        this IServiceCollection services,
        Action<GraftGrpcOptions>? configure = null
    )
    {
        ArgumentNullException.ThrowIfNull(services);
        services.AddOptions<GraftGrpcOptions>().Configure(options => configure?.Invoke(options));
        services.TryAddSingleton(TimeProvider.System);
        services.TryAddSingleton<NodeAccess>();
        services.TryAddSingleton<GroupService>();
        services.TryAddSingleton<MembersService>();
        services.TryAddSingleton<HealthService>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IStartupFilter, AuthorizationCheck>());
        services
            .AddGrpc()
            .AddServiceOptions<GroupService>(static options =>
            {
                options.MaxReceiveMessageSize = RpcFailure.MessageBytesMax;
                options.Interceptors.Add<GraftFailureInterceptor>();
            })
            .AddServiceOptions<MembersService>(static options => options.Interceptors.Add<GraftFailureInterceptor>());
        services.AddGrpcReflection();
        return services;
    }

    /// <summary>
    /// Maps the <c>graft.v1.Group</c> service of <c>graft.proto</c>, which provides writes, reads and leader status,
    /// along with health checking and reflection.
    /// </summary>
    /// <remarks>
    /// The web server's authorization protects the service. If the node has a <see cref="NodeOptions.SecretFile"/>, the
    /// web server starts only if you call <c>RequireAuthorization</c> or <c>AllowAnonymous</c> on the result, or set a
    /// fallback policy. Health checking stays open, because probes have no credentials. If the application maps its own
    /// health or reflection service, that one takes precedence.
    /// </remarks>
    /// <param name="endpoints">The web application.</param>
    /// <returns>
    /// A builder for conventions such as <c>RequireAuthorization</c>, which apply to all endpoints except health
    /// checking.
    /// </returns>
    /// <exception cref="InvalidOperationException">
    /// <see cref="AddGraftGrpc"/> was not called, or no node is registered.
    /// </exception>
    public static IEndpointConventionBuilder MapGraftGrpc(this IEndpointRouteBuilder endpoints)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        CheckNode(endpoints);
        endpoints.MapGrpcService<HealthService>().Add(Yield);
        IEndpointConventionBuilder reflection = endpoints.MapGrpcReflectionService();
        reflection.Add(Yield);
        return new JointConventions([
            AuthorizationCheck.Include(endpoints.MapGrpcService<GroupService>(), nameof(MapGraftGrpc)),
            reflection,
        ]);
    }

    /// <summary>
    /// Maps the <c>graft.v1.Members</c> service, which lets operators list and change members and transfer leadership.
    /// </summary>
    /// <remarks>
    /// Like <see cref="MapGraftGrpc"/>, this requires authorization or <c>AllowAnonymous</c> if the node has a secret.
    /// </remarks>
    /// <param name="endpoints">The web application.</param>
    /// <returns>A builder for conventions such as <c>RequireAuthorization</c>.</returns>
    /// <exception cref="InvalidOperationException">
    /// <see cref="AddGraftGrpc"/> was not called, or no node is registered.
    /// </exception>
    public static IEndpointConventionBuilder MapGraftGrpcMembers(this IEndpointRouteBuilder endpoints)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        CheckNode(endpoints);
        return AuthorizationCheck.Include(endpoints.MapGrpcService<MembersService>(), nameof(MapGraftGrpcMembers));
    }

    /// <summary>Registers a singleton <see cref="GraftGrpcClient"/> for calling a cluster from outside.</summary>
    /// <param name="services">The host's services.</param>
    /// <param name="configure">Configures the client. Must set at least the node addresses.</param>
    /// <returns>The same service collection.</returns>
    public static IServiceCollection AddGraftGrpcClient(
        this IServiceCollection services,
        Action<GraftGrpcClientOptions> configure
    )
    {
        ArgumentNullException.ThrowIfNull(services);
        services.AddOptions<GraftGrpcClientOptions>().Configure(configure);
        services.TryAddSingleton(static provider => new GraftGrpcClient(
            provider.GetRequiredService<IOptions<GraftGrpcClientOptions>>().Value
        ));
        return services;
    }

    // Fail at startup instead of on every call.
    private static void CheckNode(IEndpointRouteBuilder endpoints)
    {
        if (endpoints.ServiceProvider.GetService<NodeAccess>() is null)
        {
            throw new InvalidOperationException(
                "The Graft gRPC services are not registered. Call builder.Services.AddGraftGrpc() first."
            );
        }
    }

    // Gives the application's endpoints precedence: of two endpoints with the same route, the one with the lower order
    // wins.
    private static void Yield(EndpointBuilder endpoint) => ((RouteEndpointBuilder)endpoint).Order = 1;
}
