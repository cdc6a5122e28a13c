using Graft.Network;

namespace Graft.Run;

/// <summary>Reports problems of the page group. The rest of a node's report covers only the default group.</summary>
internal static class PageGroupHealth
{
    /// <param name="vitals">The node's report.</param>
    /// <param name="halt">Why the page group has stopped applying entries, or null.</param>
    /// <param name="divergence">Which of the page group's replicas have diverged, or null.</param>
    internal static NodeVitals AddTo(NodeVitals vitals, string? halt, string? divergence) =>
        (halt ?? divergence) is { } problem
            ? vitals with
            {
                Trouble = $"{vitals.Trouble} The replica of the application's data has a problem. {problem}".Trim(),
                IsHalted = vitals.IsHalted || halt is not null,
            }
            : vitals;
}
