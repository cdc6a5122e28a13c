namespace Graft;

/// <summary>The kind of a row in the node's own system state. The values are persisted on disk.</summary>
internal enum StateRowKind : byte
{
    /// <summary>The header: the log position, the clocks, and the cluster and group that own the state.</summary>
    Head = 1,

    Address = 2,

    Session = 3,

    Answer = 4,

    Group = 5,

    Skip = 6,

    Void = 7,

    MachineVersion = 8,

    BindsSessions = 9,

    GroupNames = 10,
}
