using System.Collections.Concurrent;
using System.Diagnostics.Tracing;

namespace Graft.Bench.Follower;

/// <summary>Samples allocated types from runtime events, about once per 100 KB allocated.</summary>
internal sealed class AllocationSampler : EventListener
{
    private const EventKeywords Collector = (EventKeywords)1;
    private const int TypeName = 5;

    private readonly ConcurrentDictionary<string, long> _types = new(StringComparer.Ordinal);

    /// <summary>Returns the most frequently sampled types, in descending order.</summary>
    internal IReadOnlyList<KeyValuePair<string, long>> Take() =>
        [.. _types.OrderByDescending(static type => type.Value).Take(12)];

    protected override void OnEventSourceCreated(EventSource eventSource)
    {
        if (eventSource.Name == "Microsoft-Windows-DotNETRuntime")
        {
            EnableEvents(eventSource, EventLevel.Verbose, Collector);
        }
    }

    protected override void OnEventWritten(EventWrittenEventArgs eventData)
    {
        // The base constructor enables event sources, so events can arrive before this class is fully constructed.
        if (
            eventData.EventName?.StartsWith("GCAllocationTick", StringComparison.Ordinal) == true
            && eventData.Payload?[TypeName] is string type
        )
        {
            _types?.AddOrUpdate(type, 1, static (_, count) => count + 1);
        }
    }
}
