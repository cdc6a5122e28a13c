using Graft.Consensus;

namespace Graft;

/// <summary>A log entry, for display.</summary>
/// <param name="Id">The entry's term and index.</param>
/// <param name="Kind">
/// The kind of entry, as one word: <c>Command</c> for an application's write, and other values for internal entries.
/// </param>
/// <param name="Time">
/// The leader's clock time when the entry was accepted, or null if the entry has no timestamp.
/// </param>
/// <param name="Session">The entry's session, or zero for an entry without a session.</param>
/// <param name="Sequence">The sequence number in that session.</param>
/// <param name="Command">The command for the state machine. Empty for other kinds of entries.</param>
public sealed record LogLine(
    EntryId Id,
    string Kind,
    DateTimeOffset? Time,
    ulong Session,
    ulong Sequence,
    ReadOnlyMemory<byte> Command
)
{
    /// <summary>
    /// Gets whether the entry is void: it is committed, but has no effect on any node. This happens only under effects
    /// replication. False until this node has applied the entry.
    /// </summary>
    public bool IsVoid { get; init; }
}
