namespace Graft;

/// <summary>The state of a request for the write lock. The values are part of the wire format.</summary>
internal enum WriteLockState : byte
{
    Waiting = 0,
    Held = 1,

    /// <summary>The transaction has given up the lock, or its commit has entered the leader's queue.</summary>
    Released = 2,

    /// <summary>The holder stalled while others were waiting.</summary>
    Yielded = 3,

    /// <summary>The leader changed, or lost contact with the transaction's node.</summary>
    Lost = 4,

    /// <summary>Another transaction was still ahead at <see cref="LockRequest.BusyAt"/>.</summary>
    Busy = 5,
}
