namespace Graft.Network;

/// <summary>The RPC method numbers that a node serves. The values are part of the wire format.</summary>
internal static class CallMethod
{
    /// <summary>
    /// Submits a command to the log. Request: <see cref="WriteCall"/>. Response: <see cref="WriteReply"/>.
    /// </summary>
    public const ushort Write = 1;

    /// <summary>
    /// Queries the state machine. Request: <see cref="ReadCall"/>. Response: <see cref="ReadReply"/>.
    /// </summary>
    public const ushort Read = 2;

    /// <summary>Gets the group's leader and members. No request body. Response: <see cref="GroupInfo"/>.</summary>
    public const ushort Describe = 3;

    /// <summary>
    /// Changes the membership. Request: <see cref="MembersRequest"/>. Response: <see cref="WriteReply"/> with the
    /// configuration's index and the IDs, 8 bytes each, of the removed nodes that could be notified. Any node forwards
    /// the call to the leader.
    /// </summary>
    public const ushort ChangeMembers = 4;

    /// <summary>
    /// Transfers leadership. Request: <see cref="TransferCall"/>. Response: <see cref="TransferReply"/>. Any node
    /// forwards the call to the leader.
    /// </summary>
    public const ushort Transfer = 5;

    /// <summary>Checks whether the node is ready to serve. No request body. The response is only a status.</summary>
    public const ushort Ready = 6;

    /// <summary>
    /// Performs a dry run of a membership change. Request: <see cref="MembersRequest"/>. Response:
    /// <see cref="WriteReply"/> with the configuration's index and a <see cref="MembersPlan"/>.
    /// </summary>
    public const ushort PlanMembers = 7;

    /// <summary>
    /// Gets the leader's view of the members. No request body. Response: <see cref="WriteReply"/> with the
    /// configuration's index and a <see cref="MembersView"/>.
    /// </summary>
    public const ushort ListMembers = 8;

    /// <summary>
    /// Notifies a node that it was removed. Request: <see cref="RemovedCall"/>. The response is only a status.
    /// </summary>
    public const ushort Removed = 9;

    /// <summary>
    /// Asks which snapshot a node can send. Request: <see cref="SnapshotPlace"/>. Response: the requested snapshot if
    /// the node has it, otherwise the node's newest snapshot, or zeros if there is none. Only nodes may call this
    /// method.
    /// </summary>
    public const ushort FindSnapshot = 10;

    /// <summary>
    /// Asks the leader to offer the caller a snapshot other than the leader's own. Request:
    /// <see cref="SnapshotPlace"/>, or zeros to revert to the leader's snapshot. The response is only a status. Only
    /// nodes may call this method.
    /// </summary>
    public const ushort OfferSnapshot = 11;

    /// <summary>
    /// Asks a node to take a snapshot past a given entry, for a caller whose state has diverged. Request:
    /// <see cref="SnapshotPlace"/> with only the entry's index. Response: such a snapshot, or zeros until one exists.
    /// Only nodes may call this method.
    /// </summary>
    public const ushort RenewSnapshot = 12;

    /// <summary>
    /// Gets the health of the called node and its machine. No request body. Response: <see cref="NodeVitals"/>. Never
    /// forwarded.
    /// </summary>
    public const ushort Vitals = 13;

    /// <summary>
    /// Lists the cluster's groups other than the default group, including all that were created before the call. No
    /// request body. Response: <see cref="GroupList"/>. Only nodes may call this method.
    /// </summary>
    public const ushort ListGroups = 14;

    /// <summary>
    /// Sends a notification from one node's application to another's. The body is application-defined, and the response
    /// is only a status. Only nodes may call this method.
    /// </summary>
    internal const ushort Tell = 15;

    /// <summary>
    /// Asks whether a node can switch a group to effects replication. The request is empty. The response is empty if
    /// the node can, and otherwise the reason in UTF-8. Only nodes may call this method.
    /// </summary>
    internal const ushort CheckSwitch = 16;

    /// <summary>
    /// Asks a member how much disk space it has for a group's writes, and makes it reclaim space if a write doesn't
    /// fit. Request: <c>SpaceNeed</c>. Response: <c>SpaceReport</c>. Only nodes may call this method.
    /// </summary>
    internal const ushort Space = 19;

    /// <summary>
    /// Asks whether a node serves <see cref="Backup"/>. No request body. The response identifies the backup that the
    /// node was restored from, in UTF-8, or is empty.
    /// </summary>
    internal const ushort ProbeBackup = 20;

    /// <summary>
    /// Reads a backup of all groups in chunks. The request that starts a backup is <c>flags u8 · read timeout in ms
    /// u32</c>, and an empty request on the same connection continues the backup. Response: the next chunk, or nothing
    /// at the end. Flag 1 allows a stale state. With flag 2, the backup counts only after a request that consists of
    /// that flag alone. Flag 4 omits failed groups, and flag 8 applies the timeout to snapshots too. Never forwarded.
    /// </summary>
    internal const ushort Backup = 21;

    /// <summary>
    /// Gets a member's leader priority and state machine version. No request body. Response: <c>MemberProfile</c>. Only
    /// nodes may call this method.
    /// </summary>
    internal const ushort Profile = 24;

    /// <summary>
    /// Asks the leader to transfer leadership to the caller, which has a higher priority. Request: the leader's term
    /// u64 and the caller's priority i32. The response is empty if the transfer was started and has finished, and
    /// otherwise the reason in UTF-8. Only nodes may call this method.
    /// </summary>
    internal const ushort ClaimLeadership = 25;

    /// <summary>
    /// Lists the application's groups other than the default group, as far as the called node knows them. No request
    /// body. Response: <see cref="GroupList"/>. Unlike <see cref="ListGroups"/>, serves clients. The node first
    /// performs a linearizable read, unless it is a witness, whose list may be incomplete.
    /// Authorized as <see cref="ListMembers"/>. A host that manages its groups itself lists only the default group.
    /// </summary>
    internal const ushort ListKnownGroups = 26;

    /// <summary>
    /// Requests, renews or releases the leader's write lock. Request and response: see <c>LockCall</c>. Only members
    /// may call this method.
    /// </summary>
    internal const ushort WriteLock = 29;

    /// <summary>
    /// Gets the status of a node that has no data and is waiting for a cluster, or makes that node bootstrap a cluster.
    /// Request: <see cref="WaitingCall"/>. Response: <see cref="WaitingReply"/>. Only such a node serves this method,
    /// and the caller must connect with <see cref="WaitingCall.Expected"/> as the expected node.
    /// </summary>
    public const ushort Wait = 32;

    /// <summary>
    /// Lists or cancels the SQL work on a server. Only nodes may call this method. An empty body asks for the list, as
    /// JSON. Any other body is the ID to cancel, and the response is <c>true</c> or <c>false</c>.
    /// </summary>
    internal const ushort Activity = 40;

    /// <summary>
    /// Returns another member's <see cref="Vitals"/> to a client that can't reach it. The body is the node ID (u64).
    /// </summary>
    internal const ushort MemberVitals = 45;

    /// <summary>Creates or drops a database. Body: <c>DatabaseCall</c>. Response: <see cref="WriteReply"/>.</summary>
    internal const ushort Databases = 46;

    /// <summary>
    /// Asks whether a node has durably deleted the addressed group. No request body. The response is one byte, 1 or 0.
    /// Only nodes may call this method.
    /// </summary>
    internal const ushort CheckDeleted = 47;

    /// <summary>
    /// Compares the checksums of two nodes' results. Request and response: see <c>ResultComparison</c>. Only nodes may
    /// call this method.
    /// </summary>
    internal const ushort CompareResults = 48;

    /// <summary>
    /// Runs a SQL query or a step of a transaction, without the state machine's queue. Request: <see cref="ReadCall"/>
    /// with a <c>RemoteCall</c>. Response: <see cref="ReadReply"/>. Authorized as <see cref="Read"/>, which a client
    /// uses for the same request if the node lacks <see cref="WireFeatures.SqlCalls"/>.
    /// </summary>
    internal const ushort Sql = 49;
}
