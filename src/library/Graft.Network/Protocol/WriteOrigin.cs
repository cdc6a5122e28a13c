using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// Identifies a group of a cluster, and binds the IDs of sessions and writes to that group and to their owner
/// (docs/internals/entry-format.md, S6 and S7). The hash function is part of the format.
/// </summary>
/// <remarks>
/// A bound session's ID has bit 52 set, then 20 bits of its owner's hash, and then 32 bits that depend on the log
/// index. The ID is below 2^53, so it survives a conversion to a JavaScript number. The hash needn't be secret: the
/// session table is keyed by the whole ID, so an ID with other owner bits names another session.
/// </remarks>
/// <param name="Value">The hash of the cluster and the group. Never zero.</param>
internal readonly record struct WriteOrigin(ulong Value)
{
    private const ulong BoundMark = 1UL << 52;
    private const ulong OwnerBits = BoundMark - (1UL << 32);
    private const ulong SingleOriginBits = (1UL << 63) - (1UL << 40);

    /// <summary>The owner of the sessions that the embedding application opens, which any caller may use.</summary>
    internal ulong Application => Mix(~Value);

    /// <summary>The owner of the sessions in which a node numbers the writes of all accounts.</summary>
    internal ulong Nodes => Application ^ OwnerBits;

    internal static WriteOrigin Of(ClusterId cluster, GroupId group) => new(Mix(Mix(cluster.Value) ^ group.Value) | 1);

    /// <summary>Returns the ID of the session that the entry at an index opens for an owner.</summary>
    internal static ulong SessionOf(ulong owner, ulong index) =>
        BoundMark | (owner & OwnerBits) | unchecked((uint)(owner + index));

    internal static RejectedException CreateRefusal(ulong session) =>
        new(
            RejectReason.SessionExpired,
            $"Session {session} belongs to another account, group or cluster. Nothing was applied by this attempt. "
                + "Open a new session, and check the data before you repeat an earlier write."
        );

    /// <summary>Returns the owner of an account's sessions. All callers without an account are one owner.</summary>
    internal ulong OwnerOf(string? account)
    {
        ulong hash = Mix(Value);
        foreach (char character in account ?? "")
        {
            hash = Mix(hash ^ character);
        }

        return hash;
    }

    /// <summary>Throws unless a remote caller may write in a session, close it or keep it alive.</summary>
    /// <exception cref="RejectedException">
    /// With <see cref="RejectReason.SessionExpired"/>, at which the clients of every release open a new session.
    /// </exception>
    internal void DemandSession(ulong session, string? account)
    {
        if (!MayWrite(session, account))
        {
            throw CreateRefusal(session);
        }
    }

    /// <summary>Returns whether a session can contain an account's writes.</summary>
    internal bool MayResolve(ulong session, string? account) => MayWrite(session, account) || IsOfNodes(session);

    /// <summary>Returns whether a node chooses the sequence numbers of a session.</summary>
    internal bool IsOfNodes(ulong session) => IsOf(session, Nodes);

    /// <summary>Puts this origin into the random bits for the ID of a <see cref="SingleWrite"/>.</summary>
    internal ulong MarkSingle(ulong drawn) => (drawn & ~SingleOriginBits) | (Value & SingleOriginBits);

    /// <summary>
    /// Returns whether a session is a <see cref="SingleWrite"/> that may have been sent elsewhere. Any group can fence
    /// such a write, so the fence doesn't prove that the write had no effect.
    /// </summary>
    internal bool IsForeignSingle(ulong session) => SingleWrite.Is(session) && MarkSingle(session) != session;

    private static bool IsOf(ulong session, ulong owner) => ((session ^ owner) & OwnerBits) == 0;

    // One step of SplitMix64.
    private static ulong Mix(ulong value)
    {
        unchecked
        {
            value += 0x9E3779B97F4A7C15;
            value = (value ^ (value >> 30)) * 0xBF58476D1CE4E5B9;
            value = (value ^ (value >> 27)) * 0x94D049BB133111EB;
            return value ^ (value >> 31);
        }
    }

    private bool MayWrite(ulong session, string? account) =>
        session is < BoundMark or >= 2 * BoundMark || IsOf(session, OwnerOf(account)) || IsOf(session, Application);
}
