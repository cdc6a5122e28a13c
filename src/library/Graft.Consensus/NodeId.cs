namespace Graft.Consensus;

/// <summary>
/// The identity of a node, assigned when its data directory is created. Addresses and names are only attributes.
/// </summary>
/// <remarks>
/// Every value is a valid ID, including zero. Use a null <c>NodeId?</c> for "no node". Another Raft library used zero
/// for that purpose, and had a double-vote bug involving the node with ID zero.
/// </remarks>
/// <param name="Value">Generated randomly when the data directory is created.</param>
public readonly record struct NodeId(ulong Value) : IComparable<NodeId>
{
    public static bool operator <(NodeId left, NodeId right) => left.Value < right.Value;

    public static bool operator >(NodeId left, NodeId right) => left.Value > right.Value;

    public static bool operator <=(NodeId left, NodeId right) => left.Value <= right.Value;

    public static bool operator >=(NodeId left, NodeId right) => left.Value >= right.Value;

    public int CompareTo(NodeId other) => Value.CompareTo(other.Value);

    public override string ToString() => $"n{Value}";
}
