using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Graft.Grpc;

/// <summary>
/// Fails the web server's startup if a node has a secret, but its gRPC services would accept anonymous calls although
/// the application hasn't chosen that.
/// </summary>
/// <remarks>
/// The application adds its conventions after mapping the services, possibly to a route group. The endpoints are
/// therefore complete only once the pipeline is configured, which is still before the web server listens.
/// </remarks>
internal sealed class AuthorizationCheck : IStartupFilter
{
    /// <summary>Includes a service's endpoints in the check.</summary>
    /// <param name="service">The mapped service.</param>
    /// <param name="mappedBy">The method that the application called, for the error message.</param>
    internal static IEndpointConventionBuilder Include(IEndpointConventionBuilder service, string mappedBy) =>
        service.WithMetadata(new Included(mappedBy));

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) =>
        application =>
        {
            next(application);
            Check(application.ApplicationServices);
        };

    private static void Check(IServiceProvider services)
    {
        if (
            HasSecret(services)
            && services.GetService<IOptions<AuthorizationOptions>>()?.Value.FallbackPolicy is null
            && services.GetService<EndpointDataSource>()?.Endpoints.Select(FindUnprotected).FirstOrDefault(IsFound)
                is { MappedBy: var method }
        )
        {
            throw new InvalidOperationException(
                $"The node has a secret, but the secret doesn't protect gRPC, so {method}() would give access to "
                    + $"anyone who can reach the web server. Call {method}().RequireAuthorization(), or "
                    + $"{method}().AllowAnonymous() if something else restricts access."
            );
        }

        static bool IsFound(Included? service) => service is not null;
    }

    private static bool HasSecret(IServiceProvider services)
    {
        try
        {
            return services.GetService<GraftNode>()?.HasGuard
                ?? services.GetRequiredService<IOptions<GraftOptions>>().Value.ToNodeOptions().SecretFile is not null;
        }
        catch (Exception invalid) when (invalid is OptionsValidationException or ArgumentException)
        {
            // No node starts with these options, and the node's own service reports why.
            return false;
        }
    }

    // These are the kinds of metadata that the authorization middleware evaluates.
    private static Included? FindUnprotected(Endpoint endpoint) =>
        endpoint.Metadata.Any(static item =>
            item is IAuthorizeData or AuthorizationPolicy or IAuthorizationRequirementData or IAllowAnonymous
        )
            ? null
            : endpoint.Metadata.GetMetadata<Included>();

    private sealed record Included(string MappedBy);
}
