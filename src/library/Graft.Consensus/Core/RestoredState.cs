using System.Collections.Immutable;

namespace Graft.Consensus;

/// <summary>The durable state that a host read from disk, from which a core starts.</summary>
public sealed class RestoredState
{
    /// <summary>The state of a node that has no cluster configuration yet. Such a node waits for a leader.</summary>
    public static RestoredState Blank { get; } = new();

    /// <summary>The term, vote, commit index and log kind. Defaults to those of a blank node.</summary>
    public HardState HardState { get; init; }

    /// <summary>
    /// The newest valid snapshot, or null. If the log does not contain the snapshot's last entry, as after a crash
    /// during an install, the core discards the log.
    /// </summary>
    public Snapshot? Snapshot { get; init; }

    /// <summary>
    /// The entry up to which the log has been compacted: at or below the snapshot's last entry, or zero without a
    /// snapshot.
    /// </summary>
    public EntryId LogStart { get; init; }

    /// <summary>The terms of the log above <see cref="LogStart"/>, in order and without a gap.</summary>
    public ImmutableArray<TermRun> Log { get; init; } = [];

    /// <summary>Every configuration in the log above <see cref="LogStart"/>, by index.</summary>
    public ImmutableArray<(LogIndex Index, Membership Membership)> Memberships { get; init; } = [];

    /// <summary>
    /// The configuration in effect at <see cref="LogStart"/>, and the index at which it was appended.
    /// </summary>
    public (LogIndex Index, Membership Membership) MembershipAtStart { get; init; } = (LogIndex.Zero, Membership.Empty);

    /// <summary>Set if the log ends early because of corruption, as opposed to a torn write.</summary>
    public LostEntries? Lost { get; init; }

    /// <summary>The last <see cref="PersistOrder.History"/> that was stored.</summary>
    internal TermHistory History { get; init; } = TermHistory.Empty;

    /// <summary>
    /// Returns the state that bootstraps a cluster: term 1, and one entry with the initial configuration.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Give the same state to every initial member, and only for an empty directory. Bootstrapping twice creates two
    /// clusters.
    /// </para>
    /// <para>
    /// Like any restored state, the result describes the contents of the disk. The host must make the hard state and
    /// the configuration entry (index 1, term 1) durable before constructing a core. The core persists only later
    /// entries, so otherwise the log would begin at index 2 after the first crash.
    /// </para>
    /// </remarks>
    public static RestoredState Founding(Membership membership)
    {
        ArgumentNullException.ThrowIfNull(membership);
        var first = new LogIndex(1);
        return new RestoredState
        {
            HardState = new HardState(new Term(1), null, first, LogKind.Undecided),
            Log = [new TermRun(new Term(1), first, first)],
            Memberships = [(first, membership)],
        };
    }
}
