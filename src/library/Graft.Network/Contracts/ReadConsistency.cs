using System.Globalization;
using Graft.Consensus;

namespace Graft;

/// <summary>The consistency level of a read. The default is <see cref="Linearizable"/> (Raft thesis §6.4).</summary>
public readonly record struct ReadConsistency
{
    private ReadConsistency(ReadConsistencyKind kind, TimeSpan age, LogIndex index) =>
        (Kind, Age, Index) = (kind, age, index);

    /// <summary>
    /// A read that sees every write acknowledged on any node before the read began. Costs one quorum round trip, shared
    /// by all waiting reads (Raft thesis §6.4).
    /// </summary>
    public static ReadConsistency Linearizable => default;

    /// <summary>
    /// A read that is linearizable as long as clock drift stays within the assumed bound. Needs no quorum round trip
    /// while the leader's lease is valid (Raft thesis §6.4.1).
    /// </summary>
    public static ReadConsistency Lease => new(ReadConsistencyKind.Lease, default, default);

    /// <summary>
    /// A read of this node's current state. Needs no quorum and never waits, but may be arbitrarily stale.
    /// </summary>
    public static ReadConsistency Local => new(ReadConsistencyKind.Local, default, default);

    /// <summary>
    /// A read of one specific node's current state, for data that only that node has, such as an open transaction. No
    /// other node is tried.
    /// </summary>
    /// <param name="node">The node. When executed on another node, the level behaves like <see cref="Local"/>.</param>
    public static ReadConsistency LocalAt(NodeId node) => Local with { Node = node };

    /// <summary>Gets the consistency level.</summary>
    public ReadConsistencyKind Kind { get; }

    /// <summary>Gets the maximum staleness of a bounded read, or zero for other levels.</summary>
    public TimeSpan Age { get; }

    /// <summary>Gets the minimum index of an at-least read, or zero for other levels.</summary>
    public LogIndex Index { get; }

    /// <summary>Gets the only node that can serve the read, or null if any node can.</summary>
    public NodeId? Node { get; private init; }

    /// <summary>Whether each read needs the leader's confirmation, so that the leader serves it fastest.</summary>
    internal bool IsConfirmedByLeader => Kind is ReadConsistencyKind.Linearizable or ReadConsistencyKind.Lease;

    /// <summary>Whether a client tries the leader first, even if it has to connect. Not sent to the node.</summary>
    internal bool PrefersLeader { get; init; }

    /// <summary>
    /// Whether the read only confirms the leader for a transaction that takes the write lock. Not sent to the node.
    /// </summary>
    internal bool PrecedesLock { get; init; }

    /// <summary>
    /// A bounded-staleness read, which sees every write acknowledged more than <paramref name="age"/> before the read
    /// began, by this node's clock. A quorum is contacted only if this node last confirmed that its state was current
    /// longer ago than that.
    /// </summary>
    /// <param name="age">The maximum staleness. Must not be negative.</param>
    /// <exception cref="ArgumentOutOfRangeException">The age is negative.</exception>
    public static ReadConsistency Bounded(TimeSpan age)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(age, TimeSpan.Zero);
        return new ReadConsistency(ReadConsistencyKind.Bounded, age, default);
    }

    /// <summary>
    /// A read that sees all entries up to and including <paramref name="index"/>. Pass the index of a write to read
    /// your own writes. The read needs no quorum, but waits until this node has applied that entry.
    /// </summary>
    public static ReadConsistency AtLeast(LogIndex index) => new(ReadConsistencyKind.AtLeast, default, index);

    public override string ToString() =>
        Kind switch
        {
            ReadConsistencyKind.Bounded => string.Create(
                CultureInfo.InvariantCulture,
                $"bounded({Age.TotalMilliseconds:0.###} ms)"
            ),
            ReadConsistencyKind.AtLeast => $"at least({Index})",
            _ => Kind.ToString().ToLowerInvariant(),
        };
}

/// <summary>The levels of <see cref="ReadConsistency"/>. The values are part of the wire format.</summary>
public enum ReadConsistencyKind : byte
{
    /// <summary><see cref="ReadConsistency.Linearizable"/>: confirmed by a quorum.</summary>
    Linearizable = 0,

    /// <summary><see cref="ReadConsistency.Lease"/>: covered by the leader's lease.</summary>
    Lease = 1,

    /// <summary><see cref="ReadConsistency.Bounded"/>: no staler than a given age.</summary>
    Bounded = 2,

    /// <summary><see cref="ReadConsistency.AtLeast"/>: includes a given log index.</summary>
    AtLeast = 3,

    /// <summary><see cref="ReadConsistency.Local"/>: the node's current state, however stale.</summary>
    Local = 4,
}
