namespace Graft.Server;

/// <summary>
/// Caches the cluster status for event streams. All streams share the cache, so many streams cost little more than one.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="timeline">Signals events that invalidate the cached status.</param>
internal sealed class ClusterStatusCache(ClusterView cluster, Timeline timeline)
{
    private static readonly TimeSpan Lifetime = TimeSpan.FromMilliseconds(200);

    private readonly ClusterReport _report = new(cluster);
    private readonly Lock _gate = new();
    private Task<(GroupStatus Status, string Text)>? _cached;
    private Task? _next;
    private long _at;

    /// <summary>Returns the cached status, after refreshing a stale cache.</summary>
    /// <returns>This node's group status, and the serialized data of the <c>status</c> event.</returns>
    internal Task<(GroupStatus Status, string Text)> GetAsync()
    {
        lock (_gate)
        {
            Task next = timeline.Next;
            if (
                _cached is null or { IsFaulted: true }
                || next != _next
                || TimeProvider.System.GetElapsedTime(_at) >= Lifetime
            )
            {
                (_next, _at, _cached) = (next, TimeProvider.System.GetTimestamp(), BuildAsync());
            }

            return _cached;
        }
    }

    private async Task<(GroupStatus Status, string Text)> BuildAsync()
    {
        HealthSample sample = await cluster.Node.Health.SampleAsync(reusesReports: true);
        GroupStatus status = EventStream.WithoutJitter(sample.Status);
        return (status, EventWriter.Text(_report.Of(sample with { Status = status })));
    }
}
