using Microsoft.Extensions.Hosting;

namespace Graft.Server;

/// <summary>
/// A host lifetime that leaves process signals to the application. The framework's default would handle them.
/// </summary>
internal sealed class QuietLifetime : IHostLifetime
{
    public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
