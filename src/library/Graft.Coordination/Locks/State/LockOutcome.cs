namespace Graft.Coordination;

/// <summary>
/// The outcome of a lock command or query. The numeric values are part of the wire format, which clients of other
/// versions read.
/// </summary>
internal enum LockOutcome : byte
{
    /// <summary>This version doesn't recognize the command.</summary>
    NotUnderstood = 0,

    /// <summary>The command succeeded.</summary>
    Done = 1,

    /// <summary>A session was opened and assigned an owner ID.</summary>
    Opened = 2,

    /// <summary>The request was granted.</summary>
    Held = 3,

    /// <summary>The request is queued.</summary>
    Waits = 4,

    /// <summary>Others hold the lock, and the request is not queued.</summary>
    Taken = 5,

    /// <summary>The owner's session has ended and its locks were released, usually because the lease expired.</summary>
    OwnerGone = 6,

    /// <summary>The owner has abandoned this ticket or a later one, and must retry with a new ticket.</summary>
    TicketPassed = 7,

    /// <summary>The lock's queue is full (<see cref="LockLimits.WaitersMax"/>).</summary>
    LineFull = 8,

    /// <summary>The group has reached its limit of owners or requests.</summary>
    GroupFull = 9,
}
