namespace Graft.Consensus;

/// <summary>
/// Identifies one of the Raft groups that a node hosts. The groups share the node's log, connections and clock.
/// </summary>
/// <param name="Value">Chosen by the application. Must be the same on every node.</param>
public readonly record struct GroupId(ulong Value) : IComparable<GroupId>
{
    public static bool operator <(GroupId left, GroupId right) => left.Value < right.Value;

    public static bool operator >(GroupId left, GroupId right) => left.Value > right.Value;

    public static bool operator <=(GroupId left, GroupId right) => left.Value <= right.Value;

    public static bool operator >=(GroupId left, GroupId right) => left.Value >= right.Value;

    public int CompareTo(GroupId other) => Value.CompareTo(other.Value);

    public override string ToString() => $"g{Value}";
}
