using Graft.Network;
using Grpc.Core;
using Grpc.Health.V1;
using Microsoft.Extensions.Hosting;
using static Grpc.Health.V1.HealthCheckResponse.Types;

namespace Graft.Grpc;

/// <summary>
/// Implements <c>grpc.health.v1.Health</c>. Reports whether the node is ready or, for the service name
/// <see cref="Leader"/>, whether the node is the leader.
/// </summary>
internal sealed class HealthService(NodeAccess nodes, TimeProvider time, IHostApplicationLifetime lifetime)
    : Health.HealthBase
{
    internal const string Leader = "graft.leader";

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private static readonly string[] Ready = ["", V1.Group.Descriptor.FullName, V1.Members.Descriptor.FullName];

    // Anyone can open any number of watch streams, so concurrent checks share one status query.
    private readonly SharedRun<NodeStatus> _statusQuery = new();

    public override async Task<HealthCheckResponse> Check(HealthCheckRequest request, ServerCallContext context)
    {
        ServingStatus status = await GetStatusAsync(request.Service, context.CancellationToken);
        return status != ServingStatus.ServiceUnknown
            ? new HealthCheckResponse { Status = status }
            : throw new RpcException(
                new Status(
                    StatusCode.NotFound,
                    $"Unknown service '{request.Service}'. Use '{string.Join("', '", Ready)}' or '{Leader}'."
                )
            );
    }

    public override async Task Watch(
        HealthCheckRequest request,
        IServerStreamWriter<HealthCheckResponse> responseStream,
        ServerCallContext context
    )
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(
            context.CancellationToken,
            lifetime.ApplicationStopping
        );
        using var timer = new PeriodicTimer(Interval, time);
        ServingStatus? lastSent = null;
        try
        {
            do
            {
                ServingStatus status = await GetStatusAsync(request.Service, ended.Token);
                if (status != lastSent)
                {
                    await responseStream.WriteAsync(new HealthCheckResponse { Status = status }, ended.Token);
                    lastSent = status;
                }
            } while (await timer.WaitForNextTickAsync(ended.Token));
        }
        catch (OperationCanceledException) when (!context.CancellationToken.IsCancellationRequested)
        {
            await responseStream.WriteAsync(
                new HealthCheckResponse { Status = ServingStatus.NotServing },
                context.CancellationToken
            );
        }
    }

    // Does not wait for the node to start. A starting node is reported as not serving.
    private async ValueTask<ServingStatus> GetStatusAsync(string service, CancellationToken cancellation)
    {
        bool isAboutLeader = service == Leader;
        if (!isAboutLeader && !Ready.Contains(service))
        {
            return ServingStatus.ServiceUnknown;
        }

        bool serves =
            nodes.Node is { } node
            && (
                isAboutLeader
                    ? node.Group().IsLeader
                    : ServingRules.FindObstacle(await _statusQuery.JoinAsync(node.StatusAsync).WaitAsync(cancellation))
                        is null
            );
        return serves ? ServingStatus.Serving : ServingStatus.NotServing;
    }
}
