namespace Graft.Network;

/// <summary>
/// Message fragments that are part of the wire protocol. Released nodes send no other signal for these conditions, and
/// released CLIs search for the fragments, so the wording must not change.
/// </summary>
internal static class StableText
{
    /// <summary>Ends the error for a request or response body that the receiver can't parse.</summary>
    internal const string UnknownFormat = "that this version knows";

    /// <summary>Ends the error for a method that the node doesn't implement.</summary>
    internal const string UnknownMethod = "may be older than its caller";

    /// <summary>Starts the error for a write to a new cluster that too few voters have joined.</summary>
    internal const string Forming = "The cluster is new";
}
