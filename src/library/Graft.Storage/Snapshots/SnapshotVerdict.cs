namespace Graft.Storage;

/// <summary>The result of verifying a snapshot file. Verification stops at the first fault.</summary>
/// <param name="File">The path of the file, relative to the data directory.</param>
/// <param name="Description">The snapshot's metadata, or null if it is invalid.</param>
/// <param name="Fault">The first fault, or null if the snapshot is valid.</param>
internal sealed record SnapshotVerdict(string File, SnapshotDescription? Description, SnapshotFault? Fault)
{
    /// <summary>Whether the snapshot is valid, or the kind of fault.</summary>
    public SnapshotValidity Validity => Fault?.Validity ?? SnapshotValidity.Valid;

    public override string ToString() =>
        Fault is null ? $"{File} is valid." : SnapshotException.Of(File, Fault).Message;
}
