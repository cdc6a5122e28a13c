namespace Graft.Coordination;

/// <summary>The session of a process that holds or waits for locks. It lasts as long as its lease is renewed.</summary>
internal sealed class LockOwner(ulong id, string name, TimeSpan lease)
{
    internal ulong Id => id;

    /// <summary>The display name.</summary>
    internal string Name => name;

    internal TimeSpan Lease => lease;

    /// <summary>
    /// The log index of the owner's last command. An expire command must specify this index, so any later command from
    /// the owner cancels the expiry.
    /// </summary>
    internal ulong HeardAt { get; set; }

    /// <summary>
    /// Requests with a lower ticket are rejected, because the process abandoned a request whose outcome was unknown,
    /// and that request may still arrive.
    /// </summary>
    internal ulong TicketFloor { get; set; }

    /// <summary>The fencing token of the owner's most recent grant.</summary>
    internal long LastGrant { get; set; }

    internal Dictionary<ulong, LockRequest> Requests { get; } = [];
}
