using System.Globalization;
using Graft.Consensus;

namespace Graft;

/// <summary>Identifies a command by log position, by session and sequence number, or both.</summary>
/// <param name="Entry">The log entry, or zero if unknown.</param>
/// <param name="Session">The session, or zero if there is none.</param>
/// <param name="Sequence">
/// The sequence number within the session. Without a session, the <see cref="Origin"/>.
/// </param>
public readonly record struct WriteId(EntryId Entry, ulong Session, ulong Sequence)
{
    /// <summary>
    /// Identifies the cluster and group of a command that has no session, or is zero if they are unknown. Any other
    /// group resolves the command as unknown. It is part of the three fields, so it needn't be stored separately.
    /// </summary>
    public ulong Origin => Session == 0 ? Sequence : 0;

    public override string ToString() =>
        Session == 0 ? Entry.ToString() : string.Create(CultureInfo.InvariantCulture, $"s{Session}#{Sequence} {Entry}");
}
