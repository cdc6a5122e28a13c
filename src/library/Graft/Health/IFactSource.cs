using Graft.Network;

namespace Graft;

/// <summary>A part of a node that contributes to the node's health report.</summary>
internal interface IFactSource
{
    /// <summary>Adds the current facts to a report. Thread-safe, and may read small files.</summary>
    NodeVitals AddFacts(NodeVitals vitals);
}
