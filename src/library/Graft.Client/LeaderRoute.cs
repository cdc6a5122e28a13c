namespace Graft.Client;

/// <summary>A route for requests that only the leader can serve.</summary>
/// <param name="Line">The node to send the request to.</param>
/// <param name="IsDirect">
/// True if that node is the leader. Otherwise the node forwards writes to a leader that we cannot reach.
/// </param>
internal sealed record LeaderRoute(NodeChannel Line, bool IsDirect);
