using System.Collections.Immutable;
using Graft.Consensus;

namespace Graft.Storage;

/// <summary>Describes a file in the log directory.</summary>
/// <param name="Name">The file name.</param>
/// <param name="Number">The segment number, or null for a spare.</param>
/// <param name="Bytes">The file size.</param>
/// <param name="Header">A description of the header.</param>
/// <param name="IsNeeded">Whether the log still needs the file. False for spares and retired segments.</param>
/// <param name="FirstSequence">The sequence number of the first readable record, or zero if there is none.</param>
/// <param name="LastSequence">The sequence number of the last readable record.</param>
/// <param name="FirstBatch">The batch of the first readable record.</param>
/// <param name="LastBatch">The batch of the last readable record.</param>
/// <param name="Entries">
/// The lowest and highest index of each group's entries in the file, including truncated ones.
/// </param>
internal sealed record SegmentListing(
    string Name,
    ulong? Number,
    long Bytes,
    string Header,
    bool IsNeeded,
    ulong FirstSequence,
    ulong LastSequence,
    ulong FirstBatch,
    ulong LastBatch,
    ImmutableArray<(GroupId Group, LogIndex First, LogIndex Last)> Entries
)
{
    /// <summary>Formats the listing as one line: name, size, use, header, records, batches and entries.</summary>
    public override string ToString() =>
        $"{Name} {Bytes} B {(Number is null ? "spare" : IsNeeded ? "live" : "retired")}, {Header}"
        + (
            LastSequence == 0
                ? ", no records"
                : $", records {FirstSequence}..{LastSequence}, batches {FirstBatch}..{LastBatch}"
        )
        + string.Concat(Entries.Select(each => $", {each.Group} {each.First}..{each.Last}"));
}
