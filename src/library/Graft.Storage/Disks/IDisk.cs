namespace Graft.Storage;

/// <summary>
/// The file system interface for one node's data directory. The storage layer accesses the operating system only
/// through this interface, so that tests can simulate the disk.
/// </summary>
/// <remarks>
/// <para>
/// Paths are relative to the data directory and use '/' as the separator. The empty path is the data directory itself.
/// </para>
/// <para>
/// Calls block until the operating system returns, but that does not make them durable. File contents are durable after
/// <see cref="IDiskFile.Flush"/>, and directory entries (created, renamed or deleted) after
/// <see cref="FlushDirectory"/>. A crash may preserve any subset of the other changes: part of a write, a later write
/// without an earlier one, a new file without its contents, or either name of a renamed file.
/// </para>
/// <para>
/// All I/O failures throw <see cref="DiskException"/>. A failed fsync must not be retried; see
/// <see cref="IDiskFile.Flush"/>.
/// </para>
/// <para>This interface is thread-safe. Files have their own threading rules.</para>
/// </remarks>
public interface IDisk
{
    /// <summary>Creates a directory and any missing parents. Does nothing if it exists.</summary>
    /// <exception cref="DiskException">The call failed. Some parents may have been created.</exception>
    void CreateDirectory(string directory);

    /// <summary>
    /// Returns the names (not paths) of the files in a directory, in ordinal order; empty if the directory does not
    /// exist.
    /// </summary>
    /// <exception cref="DiskException">The directory can't be read, so its contents are unknown.</exception>
    IReadOnlyList<string> ListFiles(string directory);

    /// <summary>
    /// Returns the names of the subdirectories of a directory, in ordinal order; empty if the directory does not exist.
    /// </summary>
    /// <exception cref="DiskException">The directory can't be read, so its contents are unknown.</exception>
    IReadOnlyList<string> ListDirectories(string directory);

    /// <summary>Returns whether a file exists at this path. Returns false for a directory.</summary>
    /// <exception cref="DiskException">
    /// The check failed. Don't treat this as "not found": a node whose log seemed to be missing would start over.
    /// </exception>
    bool FileExists(string file);

    /// <summary>
    /// Opens a file or creates an empty one. A new file's name is durable after <see cref="FlushDirectory"/>.
    /// </summary>
    /// <param name="file">The path of the file.</param>
    /// <param name="access">The access mode, which also determines whether the file must exist.</param>
    /// <exception cref="DiskException">
    /// <see cref="DiskError.NotFound"/>, <see cref="DiskError.Exists"/> with <see cref="DiskAccess.Create"/>, or
    /// another system error.
    /// </exception>
    IDiskFile Open(string file, DiskAccess access);

    /// <summary>Atomically renames a file, replacing any file at the new path.</summary>
    /// <exception cref="DiskException">
    /// <see cref="DiskError.NotFound"/> or another error. The file may be at either path.
    /// </exception>
    void Rename(string file, string newPath);

    /// <summary>
    /// Deletes a file. Open handles can still read it. Until <see cref="FlushDirectory"/> is called, the file may
    /// reappear after a crash.
    /// </summary>
    /// <exception cref="DiskException">
    /// <see cref="DiskError.NotFound"/> or another error. The file may or may not exist.
    /// </exception>
    void Delete(string file);

    /// <summary>Makes the entries of a directory durable (fsync).</summary>
    /// <exception cref="DiskException">
    /// Any of the directory's entries may or may not be durable. Never retry: as with <see cref="IDiskFile.Flush"/>, a
    /// later success would prove nothing.
    /// </exception>
    void FlushDirectory(string directory);

    /// <summary>
    /// Acquires an exclusive interprocess lock, which is released when the process exits for any reason. Creates the
    /// lock file, and stores <paramref name="holder"/> there so that other processes can identify the holder.
    /// </summary>
    /// <param name="file">The path of the lock file. It remains after the lock is released.</param>
    /// <param name="holder">A one-line, human-readable description of this process.</param>
    /// <returns>The lock. Dispose it to release the lock.</returns>
    /// <exception cref="DiskException">
    /// <see cref="DiskError.Locked"/>, with the current holder's description in the message, or another error.
    /// </exception>
    IDisposable Lock(string file, string holder);
}
