namespace Graft.Archive;

/// <summary>
/// Thrown when the archive has entries under this cluster's id that this cluster doesn't have. One cluster is a copy of
/// the other, such as a staging system made from disk images, and there is no way to tell which.
/// </summary>
internal sealed class OtherWriterException(string name)
    : Exception(
        $"Another cluster with the same id writes to this archive: {name} has entries that aren't in this log."
    );
