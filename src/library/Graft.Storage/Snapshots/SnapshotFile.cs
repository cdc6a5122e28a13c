using Graft.Consensus;

namespace Graft.Storage;

/// <summary>
/// A temporary snapshot file that has not been published yet, with the error handling for each step (D1 and D6 in
/// docs/internals/snapshot-format.md).
/// </summary>
/// <remarks>
/// The file holds claims, which are paths reserved in the store against other writers. The claims are released when the
/// file is published, abandoned or closed, each of which happens at most once.
/// </remarks>
internal sealed class SnapshotFile
{
    private readonly SnapshotStore _store;
    private readonly IDisk _disk;
    private readonly GroupId _group;
    private readonly string _target;
    private readonly string _path;
    private readonly string[] _claims;
    private readonly IDiskFile _file;
    private long _length;

    private SnapshotFile(
        SnapshotStore store,
        IDisk disk,
        GroupId group,
        EntryId last,
        string path,
        string[] claims,
        IDiskFile file
    )
    {
        (_store, _disk, _group, _path, _claims, _file) = (store, disk, group, path, claims, file);
        _target = SnapshotPaths.Snapshot(group, last);
        IsOpen = true;
    }

    public bool IsOpen { get; private set; }

    public string Path => _path;

    public static SnapshotFile Create(
        SnapshotStore store,
        IDisk disk,
        GroupId group,
        EntryId last,
        string path,
        string[] claims
    )
    {
        try
        {
            disk.CreateDirectory(SnapshotPaths.Directory(group));
            if (disk.FileExists(path))
            {
                // The store could not delete this leftover at startup. Deleting it now is safe, because we hold the
                // claim on this snapshot.
                disk.Delete(path);
            }

            return new SnapshotFile(store, disk, group, last, path, claims, disk.Open(path, DiskAccess.Create));
        }
        catch (DiskException exception) when (exception.Error == DiskError.NoSpace)
        {
            throw NoSpace(path, exception);
        }
    }

    /// <summary>
    /// Opens the file left by an interrupted transfer. The existing contents are not trusted until they are rewritten.
    /// </summary>
    public static SnapshotFile Reopen(
        SnapshotStore store,
        IDisk disk,
        GroupId group,
        EntryId last,
        string path,
        string[] claims
    ) => new(store, disk, group, last, path, claims, disk.Open(path, DiskAccess.ReadWrite));

    public int Read(Span<byte> buffer, long offset) => _file.Read(buffer, offset);

    public void Append(ReadOnlySpan<byte> bytes)
    {
        _store.ThrowIfFailed();
        try
        {
            _file.Write(bytes, _length);
            _length += bytes.Length;
        }
        catch (DiskException exception)
        {
            throw OnFailedWrite(exception);
        }
    }

    /// <summary>Truncates the file to <paramref name="length"/>, where the next append will start.</summary>
    public void Truncate(long length)
    {
        _store.ThrowIfFailed();
        try
        {
            _file.SetLength(length);
            _length = length;
        }
        catch (DiskException exception)
        {
            throw OnFailedWrite(exception);
        }
    }

    /// <summary>
    /// Makes the contents durable, then the final name (D1 in docs/internals/snapshot-format.md). Always closes the
    /// file, even on failure.
    /// </summary>
    public void Publish()
    {
        try
        {
            _store.ThrowIfFailed();
            if (!Planted.SnapshotNotFlushed)
            {
                Flush();
            }

            _file.Dispose();
            Rename();
            if (!Planted.SnapshotNameNotFlushed)
            {
                _store.FlushNames(_group);
            }
        }
        finally
        {
            Close();
        }
    }

    /// <summary>Closes the file and keeps it, so that the transfer can be resumed.</summary>
    public void Close()
    {
        if (IsOpen)
        {
            IsOpen = false;
            _file.Dispose();
            _store.Release(_claims);
        }
    }

    /// <summary>Closes and deletes the file.</summary>
    public void Abandon()
    {
        if (!IsOpen)
        {
            return;
        }

        // Delete before releasing the claim, because the next writer uses the same file name.
        _file.Dispose();
        TryDelete();
        Close();
    }

    private static SnapshotException NoSpace(string path, DiskException exception) =>
        new(
            SnapshotError.NoSpace,
            path,
            $"not enough disk space for the snapshot; the partial file was removed. {exception.Message}",
            inner: exception
        );

    private void Flush()
    {
        try
        {
            _file.Flush();
        }
        catch (DiskException exception)
        {
            // Even NoSpace is fatal here, because the preceding writes had already been accepted.
            throw _store.Fail(exception);
        }
    }

    private void Rename()
    {
        try
        {
            _disk.Rename(_path, _target);
            _disk.Tracking()?.Add(_target, FileUse.Snapshot);
        }
        catch (DiskException exception)
        {
            throw OnFailedWrite(exception);
        }
    }

    private Exception OnFailedWrite(DiskException exception)
    {
        if (exception.Error != DiskError.NoSpace)
        {
            Close();
            return _store.Fail(exception);
        }

        Abandon();
        return NoSpace(_path, exception);
    }

    private void TryDelete()
    {
        try
        {
            _disk.Delete(_path);
        }
        catch (DiskException)
        {
            // The next start, or the next writer of this position, deletes the file. The caller only needs to know that
            // the snapshot failed.
        }
    }
}
