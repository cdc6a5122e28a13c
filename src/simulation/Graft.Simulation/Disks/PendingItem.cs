namespace Graft.Simulation.Disks;

/// <summary>One change that may or may not survive a power loss.</summary>
/// <param name="Index">The position among all pending items of the disk, oldest first.</param>
/// <param name="Kind">The kind of change.</param>
/// <param name="Path">The file's path at the time, or the affected name. For a move, "old -&gt; new".</param>
/// <param name="Offset">The offset of the data.</param>
/// <param name="Bytes">The size of the data, or the new length for a length change.</param>
/// <param name="Sectors">The number of sectors that can survive independently, or 1 if the item can't be torn.</param>
internal readonly record struct PendingItem(
    int Index,
    PendingKind Kind,
    string Path,
    long Offset,
    long Bytes,
    int Sectors
)
{
    /// <summary>Formats the item as one line for a failure report.</summary>
    public override string ToString() =>
        Kind switch
        {
            PendingKind.Data => FormattableString.Invariant($"{Index}: write {Path} @{Offset} {Bytes} B"),
            PendingKind.Length => FormattableString.Invariant($"{Index}: length {Path} {Bytes} B"),
            PendingKind.Link => FormattableString.Invariant($"{Index}: link {Path}"),
            PendingKind.Unlink => FormattableString.Invariant($"{Index}: unlink {Path}"),
            PendingKind.Move => FormattableString.Invariant($"{Index}: move {Path}"),
        };
}
