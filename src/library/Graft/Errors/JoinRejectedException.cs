namespace Graft;

/// <summary>A join timed out, and the leader had rejected the last request to add the node.</summary>
internal sealed class JoinRejectedException(string message) : IOException(message);
