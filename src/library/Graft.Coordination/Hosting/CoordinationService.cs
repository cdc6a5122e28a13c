using Microsoft.Extensions.Hosting;

namespace Graft.Coordination;

/// <summary>
/// Starts a node's background work for the coordination group, even if the local application hasn't used a primitive
/// yet.
/// </summary>
internal sealed class CoordinationService(GraftCoordination coordination) : IHostedService
{
    public Task StartAsync(CancellationToken cancellationToken)
    {
        coordination.Begin();
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
