namespace Graft.Archive;

/// <summary>Whether a group needs a new base snapshot.</summary>
internal enum BaseSnapshotDue
{
    /// <summary>No new base snapshot is needed.</summary>
    None,

    /// <summary>A restore would have to replay a large part of the log.</summary>
    Due,

    /// <summary>The latest state can't be restored without a new base snapshot.</summary>
    Urgent,
}
