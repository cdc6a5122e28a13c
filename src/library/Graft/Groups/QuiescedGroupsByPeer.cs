using Graft.Consensus;

namespace Graft;

/// <summary>The quiesced groups that rely on one peer.</summary>
/// <param name="incarnation">The peer's incarnation, if known.</param>
internal sealed class QuiescedGroupsByPeer(Incarnation incarnation)
{
    /// <summary>Groups that can stay quiesced only while this peer is alive.</summary>
    internal HashSet<GroupQuiescence> Present { get; } = [];

    /// <summary>Groups that quiesced while this peer was absent, and must wake when the peer returns.</summary>
    internal HashSet<GroupQuiescence> Absent { get; } = [];

    internal Incarnation PeerIncarnation { get; set; } = incarnation;

    /// <summary>The peer's incarnation as last seen on our outgoing connection, if there was one.</summary>
    internal Incarnation Reached { get; set; }

    /// <summary>How long the peer may be silent.</summary>
    internal TimeSpan Timeout { get; set; }

    internal bool IsEmpty => Present.Count == 0 && Absent.Count == 0;

    internal void Remove(GroupQuiescence group)
    {
        Present.Remove(group);
        Absent.Remove(group);
    }
}
