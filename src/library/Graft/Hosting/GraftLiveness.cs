using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Graft;

/// <summary>
/// A liveness health check that reports unhealthy only if the node has failed permanently and needs a restart.
/// </summary>
/// <remarks>
/// Registered as <c>graft-live</c> with the tag <c>live</c> in a host that calls <c>AddHealthChecks()</c>. A node that
/// is starting or has no leader counts as alive, because a restart would make things worse.
/// </remarks>
public sealed class GraftLiveness : IHealthCheck
{
    private readonly HostedNode[] _nodes;

    internal GraftLiveness(IEnumerable<HostedNode> nodes) => _nodes = [.. nodes];

    /// <summary>
    /// Returns unhealthy, with the reason, if any node of the host has failed permanently; otherwise healthy. Does not
    /// contact other nodes or wait.
    /// </summary>
    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context,
        CancellationToken cancellationToken = default
    )
    {
        CallerContext.Leave();
        foreach (HostedNode hosted in _nodes)
        {
            if (hosted.Node is { Failed.IsCompleted: true } node && await node.Failed is { } failure)
            {
                return HealthCheckResult.Unhealthy(StatusExplanation.Of(node.Id, failure), failure);
            }
        }

        return HealthCheckResult.Healthy();
    }
}
