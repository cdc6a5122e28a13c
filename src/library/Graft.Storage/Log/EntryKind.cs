namespace Graft.Storage;

/// <summary>The type of a log entry. The numeric values are part of the disk and wire formats.</summary>
public enum EntryKind : byte
{
    /// <summary>A command for the state machine.</summary>
    Command = 1,

    /// <summary>The empty entry that begins a leader's term.</summary>
    NoOp = 2,

    /// <summary>A cluster configuration.</summary>
    Membership = 3,
}
