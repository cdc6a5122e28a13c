namespace Graft;

/// <summary>The kind of a write. The values are part of the log and wire formats.</summary>
public enum WriteForm : byte
{
    /// <summary>An application command for the state machine.</summary>
    Command = 1,

    /// <summary>Opens a session, whose ID is returned instead of the result's index.</summary>
    OpenSession = 2,

    /// <summary>Closes a session that isn't needed any more.</summary>
    CloseSession = 3,

    /// <summary>Keeps a session from expiring.</summary>
    KeepAlive = 4,

    /// <summary>
    /// Fences off a sequence number: if that command has not been applied before this entry, it is never applied.
    /// </summary>
    Fence = 5,

    /// <summary>Announces a node's address.</summary>
    Announce = 6,

    /// <summary>Makes every node compute a state digest as of this entry.</summary>
    CompareStates = 7,

    /// <summary>Reports the digest that a node computed.</summary>
    ReportDigest = 8,

    /// <summary>Adds a group to the cluster. Appears only in the default group's log.</summary>
    CreateGroup = 9,

    /// <summary>Deletes a group from the cluster. Appears only in the default group's log.</summary>
    DeleteGroup = 10,

    /// <summary>Makes all nodes skip an earlier entry that crashes the process when applied.</summary>
    SkipEntry = 11,
}
