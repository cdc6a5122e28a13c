using Graft.Consensus;
using Graft.Storage;

namespace Graft.Simulation.Storage;

/// <summary>A simple in-memory reference model of one group.</summary>
/// <param name="Hard">The term, vote and commit index.</param>
/// <param name="Start">The start of the log.</param>
/// <param name="Base">The entry before the first one that the model retains, at or before the start.</param>
/// <param name="Entries">
/// All entries after <paramref name="Base"/>, including compacted ones, because corruption can bring back an older
/// start.
/// </param>
/// <param name="Lost">The known loss of entries, if any.</param>
internal sealed record GroupState(HardState Hard, LogStart Start, EntryId Base, EntryList Entries, LostEntries? Lost)
{
    internal static GroupState Empty { get; } =
        new(default(HardState) with { Log = LogKind.Undecided }, LogStart.Zero, EntryId.Zero, EntryList.Empty, null);

    /// <summary>The group's incarnation, which increases each time the group is created. Zero if unknown.</summary>
    internal int Life { get; init; }

    /// <summary>
    /// The committed prefix at the time that the group lost entries. The leader has this whole prefix and resends the
    /// same entries.
    /// </summary>
    internal GroupState? Committed { get; init; }

    internal EntryId Last => Entries.Count == 0 ? Base : Entries.Last.Id;

    /// <summary>The number of entries after the start.</summary>
    internal int LiveCount => (int)(Last.Index.Value - Start.At.Index.Value);

    internal bool Knows(ulong index) => index > Base.Index.Value && index <= Last.Index.Value;

    internal StoredEntry At(ulong index) => Entries[(int)(index - Base.Index.Value - 1)];

    internal EntryId IdAt(ulong index) => index == Base.Index.Value ? Base : At(index).Id;

    /// <summary>Applies everything in a write except its entries.</summary>
    internal GroupState Begin(LogWrite write)
    {
        GroupState after = this;
        if (write.HardState is { } hard)
        {
            after = after with { Hard = hard };
        }

        if (write.ForgetsLoss)
        {
            after = after with { Lost = null };
        }

        if (write.Start is { } start)
        {
            bool dropsAll = write.IsReset || start.At.Index >= after.Last.Index;
            after = after with
            {
                Start = start with { Membership = start.Membership.ToArray() },
                Base = dropsAll ? start.At : after.Base,
                Entries = dropsAll ? EntryList.Empty : after.Entries,
            };
        }

        return write.TruncateAfter is { } last ? after.TruncateAfter(last.Value) : after;
    }

    internal GroupState Append(in StoredEntry entry) =>
        this with
        {
            Entries = Entries.Add(entry with { Payload = entry.Payload.ToArray() }),
        };

    /// <summary>
    /// Returns the prefix that a leader is certain to have: up to the commit index, or the <see cref="Committed"/>
    /// prefix from an earlier loss if that is at least as long.
    /// </summary>
    internal GroupState ToCommitted() =>
        Committed is { } earlier && earlier.Last.Index >= Hard.Commit
            ? earlier
            : TruncateAfter(Math.Max(Hard.Commit.Value, Base.Index.Value)) with
            {
                Committed = null,
            };

    private GroupState TruncateAfter(ulong index) =>
        index >= Last.Index.Value ? this : this with { Entries = Entries.Take((int)(index - Base.Index.Value)) };
}
