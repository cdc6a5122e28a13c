namespace Graft.Network;

/// <summary>A client has refused a node, because the node is older than <see cref="OldestRelease"/>.</summary>
internal sealed class OlderReleaseException(NodeAddress address, NodeVitals report)
    : IOException(
        $"{address} runs {(report.Version.Length > 0 ? $"Graft {report.Version}" : "an old release of Graft")}, but "
            + $"this client requires {OldestRelease.Name} or later. You must {OldestRelease.Advice}."
    )
{
    /// <summary>The health report that showed the node's release.</summary>
    internal NodeVitals Report { get; } = report;
}
