using Microsoft.AspNetCore.Builder;

namespace Graft.Grpc;

/// <summary>Applies each endpoint convention to several builders.</summary>
internal sealed class JointConventions(IEndpointConventionBuilder[] builders) : IEndpointConventionBuilder
{
    public void Add(Action<EndpointBuilder> convention) => Array.ForEach(builders, builder => builder.Add(convention));

    public void Finally(Action<EndpointBuilder> finallyConvention) =>
        Array.ForEach(builders, builder => builder.Finally(finallyConvention));
}
