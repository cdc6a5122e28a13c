namespace Graft.Pages;

/// <summary>The end of a commit record or a head record in the journal.</summary>
/// <param name="Segment">The record's segment.</param>
/// <param name="Length">The offset of the record's end.</param>
/// <param name="Record">The record's offset and checksum.</param>
/// <param name="Frames">The number of frames in the segment up to this point.</param>
/// <param name="State">The committed state.</param>
/// <param name="Position">The journal bytes committed since the store was opened.</param>
internal readonly record struct CommitPoint(
    Segment Segment,
    long Length,
    RecordMark Record,
    int Frames,
    StoreState State,
    long Position
)
{
    internal ulong Checksum => Record.Checksum;
}
