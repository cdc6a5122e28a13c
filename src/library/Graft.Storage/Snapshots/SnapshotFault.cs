namespace Graft.Storage;

/// <summary>The first verification failure in a snapshot file.</summary>
/// <param name="Validity">The resulting verdict; never <see cref="SnapshotValidity.Valid"/>.</param>
/// <param name="Offset">The file offset of the field or section that failed.</param>
/// <param name="Expected">A description of the expected value.</param>
/// <param name="Found">A description of the actual value.</param>
public sealed record SnapshotFault(SnapshotValidity Validity, long Offset, string Expected, string Found)
{
    public override string ToString() => $"at byte {Offset}: expected {Expected}, found {Found}";
}
