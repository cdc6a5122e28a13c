namespace Graft.Archive;

/// <summary>
/// Thrown when the archive has entries under this cluster's id that this cluster doesn't have. One cluster is a copy of
/// the other, such as a staging system made from disk images, and we can't determine which is the original.
/// </summary>
internal sealed class ArchiveConflictException(string name)
    : Exception(
        "Another cluster with the same ID is writing to this archive: "
            + $"{name} contains entries that are not in this cluster's log."
    );
