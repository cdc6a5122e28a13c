using System.Globalization;
using Graft.Network;

namespace Graft;

/// <summary>A named value in a node's health report. Declare it next to the rule that reads it.</summary>
/// <remarks>A fact is absent if it doesn't apply to the node, or if the node's release predates the fact.</remarks>
/// <param name="name">The name on the wire. Nodes of different releases exchange it, so it never changes.</param>
internal sealed class Fact(string name)
{
    internal NodeVitals Set(NodeVitals vitals, string? text) =>
        text is null ? vitals : vitals with { Facts = vitals.Facts.With(name, text) };

    internal NodeVitals Set(NodeVitals vitals, long? number) =>
        Set(vitals, number?.ToString(CultureInfo.InvariantCulture));

    internal NodeVitals Set(NodeVitals vitals, DateTimeOffset? time) => Set(vitals, time?.UtcTicks);

    /// <summary>Records that the node failed to collect the fact. A rule must report that as unknown.</summary>
    internal NodeVitals SetUnknown(NodeVitals vitals, string reason) =>
        vitals with
        {
            Facts = vitals.Facts.With($"{name}?", reason),
        };

    internal string? Text(NodeVitals? vitals) => vitals?.Facts.Find(name);

    internal long? Number(NodeVitals? vitals) =>
        long.TryParse(Text(vitals), CultureInfo.InvariantCulture, out long number) ? number : null;

    internal DateTimeOffset? Time(NodeVitals? vitals) =>
        Number(vitals) is >= 0 and long ticks && ticks <= DateTimeOffset.MaxValue.UtcTicks
            ? new DateTimeOffset(ticks, TimeSpan.Zero)
            : null;

    /// <summary>Returns why the node failed to collect the fact, or null if it didn't fail.</summary>
    internal string? WhyUnknown(NodeVitals? vitals) => vitals?.Facts.Find($"{name}?");
}
