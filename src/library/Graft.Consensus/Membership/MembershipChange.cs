using System.Collections.Immutable;

namespace Graft.Consensus;

/// <summary>
/// A set of membership edits that are applied atomically. Any number of voters may change in one step (thesis §4.3).
/// </summary>
/// <remarks>
/// Instances are immutable: each method returns a new change with one more edit. The leader validates the change.
/// </remarks>
public sealed class MembershipChange
{
    private MembershipChange(ImmutableArray<MembershipEdit> edits) => Edits = edits;

    /// <summary>The empty change, from which others are built.</summary>
    public static MembershipChange None { get; } = new([]);

    /// <summary>The edits, in the order in which they were added.</summary>
    public ImmutableArray<MembershipEdit> Edits { get; }

    /// <summary>Adds a node as a learner that is promoted to voter once it has caught up.</summary>
    public MembershipChange Add(NodeId node) => With(MembershipVerb.Add, node);

    /// <summary>Adds a node as a learner that is not promoted automatically.</summary>
    public MembershipChange AddLearner(NodeId node) => With(MembershipVerb.AddLearner, node);

    /// <summary>Adds a node as a witness, which votes but stores no payloads.</summary>
    public MembershipChange AddWitness(NodeId node) => With(MembershipVerb.AddWitness, node);

    /// <summary>Promotes a caught-up learner to voter.</summary>
    public MembershipChange Promote(NodeId node) => With(MembershipVerb.Promote, node);

    /// <summary>Demotes a voter to learner.</summary>
    public MembershipChange Demote(NodeId node) => With(MembershipVerb.Demote, node);

    /// <summary>Removes a member.</summary>
    public MembershipChange Remove(NodeId node) => With(MembershipVerb.Remove, node);

    public override string ToString() => string.Join(", ", Edits);

    private MembershipChange With(MembershipVerb verb, NodeId node) => new(Edits.Add(new MembershipEdit(verb, node)));
}
