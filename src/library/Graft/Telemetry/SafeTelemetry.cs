using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace Graft;

/// <summary>Wrappers for metrics and traces that guard against listeners, which run inline and may throw.</summary>
/// <remarks>
/// A measurement must never fail an actor or the process. If a listener throws, the exception and the measurement are
/// dropped.
/// </remarks>
internal static class SafeTelemetry
{
#pragma warning disable CA1031 // Listeners may throw anything.
    internal static void RecordSafely<T>(
        this Histogram<T> instrument,
        T value,
        params ReadOnlySpan<KeyValuePair<string, object?>> tags
    )
        where T : struct
    {
        try
        {
            instrument.Record(value, tags);
        }
        catch (Exception) { }
    }

    internal static void Count(this Counter<long> instrument, in KeyValuePair<string, object?> tag, long by = 1)
    {
        try
        {
            instrument.Add(by, tag);
        }
        catch (Exception) { }
    }

    /// <summary>Starts an activity, if there is a listener.</summary>
    internal static Activity? Begin(
        this ActivitySource source,
        string name,
        ActivityKind kind = ActivityKind.Internal,
        ActivityContext parent = default
    )
    {
        try
        {
            return source.StartActivity(name, kind, parent);
        }
        catch (Exception)
        {
            return null;
        }
    }

    internal static void End(this Activity trace)
    {
        try
        {
            trace.Stop();
        }
        catch (Exception) { }
    }
#pragma warning restore CA1031
}
