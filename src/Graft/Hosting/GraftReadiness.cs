using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Graft;

/// <summary>
/// A readiness health check that reports whether the node can serve requests (<see cref="NodeStatus.IsReady"/>). The
/// result's data describes the status of each group.
/// </summary>
/// <remarks>
/// Registered as <c>graft-ready</c> with the tag <c>ready</c> in a host that calls <c>AddHealthChecks()</c>. The check
/// does not contact other nodes.
/// </remarks>
public sealed class GraftReadiness : IHealthCheck
{
    private readonly HostedNode[] _nodes;

    internal GraftReadiness(IEnumerable<HostedNode> nodes) => _nodes = [.. nodes];

    /// <summary>
    /// Returns unhealthy, with the reason, while a node of the host is starting or cannot serve one of its groups;
    /// otherwise healthy.
    /// </summary>
    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context,
        CancellationToken cancellationToken = default
    )
    {
        var data = new Dictionary<string, object>(StringComparer.Ordinal);
        string? reason = null;
        foreach (HostedNode hosted in _nodes)
        {
            if (hosted.Node is not { } node)
            {
                reason ??= hosted.StartError is { } error
                    ? $"The node failed to start. {error.Message}"
                    : "The node is starting.";
                continue;
            }

            // Make the wait cancelable: a group whose actor never gets to run would otherwise hang the check.
            NodeStatus status = await node.StatusAsync().WaitAsync(cancellationToken);
            reason ??= status.IsReady ? null : status.Explain();
            foreach (GroupStatus group in status.Groups)
            {
                data.Add($"{group.Node} {group.Group}", group.Explain());
            }
        }

        return reason is null ? HealthCheckResult.Healthy(data: data) : HealthCheckResult.Unhealthy(reason, data: data);
    }
}
