namespace Graft.Storage;

/// <summary>The reason why a <see cref="SnapshotStore"/> operation failed. The store remains usable.</summary>
public enum SnapshotError
{
    /// <summary>The disk is full. The partial file was removed, and nothing was published.</summary>
    NoSpace,

    /// <summary>
    /// The same snapshot is already being written or received, or the group is already receiving another.
    /// </summary>
    Busy,

    /// <summary>The snapshot does not exist.</summary>
    NotFound,

    /// <summary>The snapshot failed verification. Any data already read from it must be discarded.</summary>
    Damaged,

    /// <summary>The snapshot belongs to another cluster.</summary>
    OtherCluster,

    /// <summary>The snapshot has a format that this version doesn't support.</summary>
    UnknownFormat,

    /// <summary>The snapshot has not been fully received.</summary>
    Incomplete,
}
