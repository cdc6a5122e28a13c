namespace Graft.Storage;

/// <summary>A file that must stay at its path until its owner deletes or renames it. Thread-safe.</summary>
/// <remarks>
/// Writes and fsyncs of an open file still succeed after another process has deleted or replaced the file, but the data
/// is lost when the file is closed.
/// </remarks>
internal sealed class TrackedFile(ISystemCalls calls, string path, string fullPath, FileUse use, InodeStatus expected)
{
    private volatile bool _isReleased;

    /// <summary>The path relative to the disk's root.</summary>
    internal string Path => path;

    internal FileUse Use => use;

    /// <summary>Ends the tracking. Must be called before the owner deletes or renames the file.</summary>
    internal void Release() => _isReleased = true;

    /// <summary>Describes what another process has done to the file, or returns null. Makes one system call.</summary>
    /// <param name="mayThrow">Whether to throw, instead of returning null, if the file can't be examined.</param>
    /// <exception cref="DiskException">The file can't be examined, and may be intact.</exception>
    internal string? FindChange(bool mayThrow = true)
    {
        SystemResult result = calls.Identify(fullPath, withTime: use == FileUse.Snapshot, out InodeStatus found);
        if (result.Failed && calls.Classify(result.Error) is not DiskError.NotFound and var error)
        {
            return mayThrow ? throw new DiskException(error, "examine", path, calls.Describe(result.Error)) : null;
        }

        string? change =
            result.Failed ? "deleted or moved"
            : (found.Device, found.Inode) != (expected.Device, expected.Inode) ? "replaced"
            : use == FileUse.Log && found.Bytes < expected.Bytes ? "truncated"
            : use == FileUse.Snapshot && found != expected ? "modified"
            : null;
        return change is null ? null : Describe(change);
    }

    /// <summary>Describes a change that was just observed, or returns null if the owner may have made it.</summary>
    internal string? Describe(string change) => _isReleased ? null : $"{fullPath} was {change}";
}
