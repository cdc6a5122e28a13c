namespace Graft.Storage;

/// <summary>The result of verifying a snapshot file.</summary>
public enum SnapshotValidity
{
    /// <summary>The file is intact.</summary>
    Valid,

    /// <summary>The file is corrupt or incomplete, or its contents don't match its name.</summary>
    Damaged,

    /// <summary>The file is intact as far as it was read, but belongs to another cluster.</summary>
    OtherCluster,

    /// <summary>The header is intact, but specifies a format that this version doesn't support.</summary>
    UnknownFormat,
}
