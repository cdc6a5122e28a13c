using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Graft;

/// <summary>
/// A readiness health check that reports whether the node can serve requests (<see cref="NodeStatus.IsReady"/>). The
/// result's data describes the status of each group, and the health conditions that are not ok.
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
    /// Returns unhealthy, with the reason, while a node of the host is not ready. Returns degraded while the node
    /// serves reads but it, the cluster or one group cannot store writes; otherwise healthy.
    /// </summary>
    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context,
        CancellationToken cancellationToken = default
    )
    {
        CallerContext.Leave();
        var data = new Dictionary<string, object>(StringComparer.Ordinal);
        string? reason = null;
        string? degradation = null;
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
            reason ??= ServingRules.FindObstacle(status) is { } obstacle ? $"{obstacle.Reason}." : null;
            foreach ((string key, Condition condition, _) in node.Health.Latest?.Problems ?? [])
            {
                data.Add($"{node.Id} {key}", $"{condition.StateKey}: {condition.Reason}");
                if (
                    condition.Kind == QuorumRules.Unwritable
                    || condition.Kind == FitnessRules.GroupHalted
                    || (condition.DisablesMember && condition.Node == node.Id)
                )
                {
                    degradation ??= condition.Reason;
                }
            }

            foreach (GroupStatus group in status.Groups)
            {
                data.Add($"{group.Node} {group.Group}", group.Explain());
            }
        }

        return reason is not null ? HealthCheckResult.Unhealthy(reason, data: data)
            : degradation is not null ? HealthCheckResult.Degraded(degradation, data: data)
            : HealthCheckResult.Healthy(data: data);
    }
}
