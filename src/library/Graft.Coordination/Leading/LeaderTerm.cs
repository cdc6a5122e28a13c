namespace Graft.Coordination;

/// <summary>One period during which a <see cref="LeaderService"/> runs exclusively on this node.</summary>
public sealed class LeaderTerm
{
    internal LeaderTerm(FencingNumber fence) => Fence = fence;

    /// <summary>
    /// The fencing token, which is higher than that of every earlier run on any node. Send the token with each change
    /// to a database, queue or other system, and have that system reject older tokens.
    /// </summary>
    public FencingNumber Fence { get; }
}
