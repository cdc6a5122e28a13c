using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>Allows one request to continue a driver's transaction. The default value means no transaction.</summary>
/// <param name="Node">The node that holds the transaction.</param>
/// <param name="Id">The transaction's random ID on that node.</param>
/// <param name="Step">The number of responses so far, which distinguishes a repeated request from the next.</param>
internal readonly record struct TransactionToken(NodeId Node, ulong Id, ulong Step)
{
    internal bool IsOpen => this != default;
}
