namespace Graft.Storage;

/// <summary>A file that must stay at its path until its owner deletes or renames it. Thread-safe.</summary>
/// <remarks>
/// Writes and fsyncs of an open file still succeed after another process has deleted or replaced the file, but the data
/// is lost when the file is closed.
/// </remarks>
internal sealed class TrackedFile(ISystemCalls calls, string path, string fullPath, FileUse use, InodeStatus expected)
{
    private readonly Lock _gate = new();
    private volatile bool _isReleased;
    private (InodeStatus Status, bool IsIntact)? _verified;

    /// <summary>The owner's handle, if it keeps the file open.</summary>
    internal MachineFile? Handle { get; init; }

    /// <summary>Whether <see cref="FindChange"/> can tell this file from a copy.</summary>
    internal bool HasInode => expected.Inode != 0;

    /// <summary>The path relative to the disk's root.</summary>
    internal string Path => path;

    internal FileUse Use => use;

    internal bool IsReleased => _isReleased;

    /// <summary>Ends the tracking. Must be called before the owner deletes or renames the file.</summary>
    internal void Release() => _isReleased = true;

    /// <summary>Describes what another process has done to the file, or returns null.</summary>
    /// <param name="mayThrow">Whether to throw, instead of returning null, if the file can't be examined.</param>
    /// <exception cref="DiskException">The file can't be examined, and may be intact.</exception>
    internal string? FindChange(bool mayThrow = true)
    {
        SystemResult result = calls.Identify(fullPath, withTime: false, out InodeStatus found);
        if (result.Failed && calls.Classify(result.Error) is not DiskError.NotFound and var error)
        {
            return mayThrow ? throw new DiskException(error, "examine", path, calls.Describe(result.Error)) : null;
        }

        // FUSE and CIFS may renumber a file, so the open file's present number counts too.
        string? change =
            result.Failed ? "deleted or moved"
            : use != FileUse.Snapshot && !found.IsSameFile(expected) && !found.IsSameFile(Handle?.Identify())
                ? "replaced"
            : use == FileUse.Log && found.Bytes < expected.Bytes ? "truncated"
            : null;
        return change is null ? null : Describe(change);
    }

    /// <summary>Like <see cref="FindChange"/>, for a file whose content never changes.</summary>
    /// <param name="isIntact">Verifies the content. Called once after each change to the file's metadata.</param>
    internal string? FindDamage(Func<bool> isIntact)
    {
        lock (_gate)
        {
            if (ReadStatus() is not { } found)
            {
                return FindChange();
            }

            if (found != _verified?.Status)
            {
                _verified = (found, found == expected || isIntact());
            }

            return _verified is { IsIntact: true } ? null : Describe("modified");
        }
    }

    /// <summary>Returns the status of the file that is now at the path, or null if that fails.</summary>
    internal InodeStatus? ReadStatus() =>
        calls.Identify(fullPath, withTime: true, out InodeStatus found).Failed ? null : found;

    /// <summary>Describes a change that was just observed, or returns null if the owner may have made it.</summary>
    internal string? Describe(string change) => _isReleased ? null : $"{fullPath} was {change}";
}
