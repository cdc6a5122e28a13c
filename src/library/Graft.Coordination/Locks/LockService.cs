using Microsoft.Extensions.Hosting;

namespace Graft.Coordination;

/// <summary>
/// Releases all locks at host shutdown, while the node is still running, so that other processes need not wait for the
/// lease to expire.
/// </summary>
internal sealed class LockService(GraftLocks locks) : IHostedService
{
    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => locks.DisposeAsync().AsTask();
}
