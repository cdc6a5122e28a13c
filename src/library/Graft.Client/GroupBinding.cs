using Graft.Consensus;
using Graft.Network;

namespace Graft.Client;

/// <summary>
/// The group that a client calls. The first handshake resolves a database's name, and later ones send the ID, so that a
/// retry never reaches another database of the same name.
/// </summary>
internal sealed class GroupBinding(ClientOptions options)
{
    private ulong _id = options.GroupName is null ? options.Group.Value : 0;

    /// <summary>The group's ID, or zero until a node has resolved the name.</summary>
    internal GroupId Id => new(Volatile.Read(ref _id));

    /// <summary>Whether a node has reported that the resolved database no longer exists.</summary>
    internal bool IsDropped { get; private set; }

    /// <summary>Adds the selection to the options of a handshake.</summary>
    internal CallConnectionOptions Select(CallConnectionOptions handshake) =>
        handshake with
        {
            GroupName = options.GroupName,
            Group = GroupNames.IsAssigned(Id) ? Id : null,
        };

    /// <summary>Accepts the group that a node has confirmed, unless a concurrent handshake found another one.</summary>
    internal bool TryBind(GroupId group)
    {
        Interlocked.CompareExchange(ref _id, group.Value, 0);
        return Id == group;
    }

    /// <summary>Records a node's rejection.</summary>
    /// <returns>True if the named database doesn't exist, so that trying other nodes is pointless.</returns>
    internal bool RecordRejection(RejectReason reason)
    {
        if (reason != RejectReason.NoSuchGroup)
        {
            return false;
        }

        IsDropped = GroupNames.IsAssigned(Id);
        return IsDropped || options.GroupName is not null;
    }

    public override string ToString() => options.GroupName is { } name ? $"database '{name}'" : $"group {Id}";
}
