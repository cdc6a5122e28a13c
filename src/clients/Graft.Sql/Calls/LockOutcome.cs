namespace Graft.Sqlite;

/// <summary>What became of a request for the write lock. The values are part of the wire format.</summary>
internal enum LockOutcome : byte
{
    NotRequested = 0,

    /// <summary>The transaction's node knows of no loss, but a follower learns of one with a delay.</summary>
    Held = 1,
    Off = 2,
    Yielded = 3,
    Lost = 4,
    Disconnected = 5,
}
