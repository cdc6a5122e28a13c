namespace Graft.Consensus;

/// <summary>One edit of a <see cref="MembershipChange"/>.</summary>
/// <param name="Verb">The operation.</param>
/// <param name="Node">The node that it applies to.</param>
public readonly record struct MembershipEdit(MembershipVerb Verb, NodeId Node)
{
    public override string ToString() => $"{Verb.ToString().ToLowerInvariant()} {Node}";
}
