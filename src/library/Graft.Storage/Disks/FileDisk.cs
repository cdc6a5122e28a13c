using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Graft.Storage;

/// <summary>An <c>IDisk</c> for a local directory, implemented with direct system calls.</summary>
/// <remarks>
/// <para>
/// .NET cannot fsync directories, and does not expose fdatasync; see docs/internals/decisions/0007.
/// </para>
/// <para>
/// On Linux and macOS, new files are accessible only to their owner (0600, directories 0700). A path outside the root
/// throws <see cref="ArgumentException"/>. Symbolic links below the root are followed, and are the administrator's
/// responsibility.
/// </para>
/// <para>
/// A failed fsync is always reported as <see cref="DiskError.Failed"/>, even if the disk is full. Afterwards the file
/// rejects writes and fsyncs, and a directory rejects fsyncs. Reopening the file does not carry this state over.
/// </para>
/// <para>The root should be on a local file system, because locks on network file systems may be unreliable.</para>
/// </remarks>
public sealed class FileDisk : IDisk
{
    private readonly string _root;
    private readonly ISystemCalls _calls;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, DiskException> _failedDirectories = new(StringComparer.Ordinal);
    private bool _isRootDurable;

    /// <summary>Creates a disk for a directory, without accessing the file system.</summary>
    /// <param name="root">
    /// The data directory, which need not exist yet. <see cref="CreateDirectory"/> creates it, even when called for a
    /// subdirectory.
    /// </param>
    public FileDisk(string root)
        : this(root, SystemCalls.Current) { }

    internal FileDisk(string root, ISystemCalls calls)
    {
        ArgumentException.ThrowIfNullOrEmpty(root);
        _root = Path.TrimEndingDirectorySeparator(Path.GetFullPath(root));
        _calls = calls;
        Tracked = new TrackedFiles(calls, Resolve, ListFiles);
    }

    internal string Root => _root;

    internal ISystemCalls Calls => _calls;

    internal TrackedFiles Tracked { get; }

    /// <inheritdoc/>
    public void CreateDirectory(string directory)
    {
        string path = Resolve(directory);
        Stack<string> missing = new();
        string? above = path;
        for (; above is not null && !Directory.Exists(above); above = Path.GetDirectoryName(above))
        {
            missing.Push(above);
        }

        EnsureRootDurable(above);
        while (missing.TryPop(out string? next))
        {
            SystemResult created = _calls.CreateDirectory(next);
            if (created.Failed && !(_calls.Classify(created.Error) == DiskError.Exists && Directory.Exists(next)))
            {
                throw Error("create", directory, created.Error);
            }

            // The caller can't fsync directories above the root, and all data would be lost if the root's entry weren't
            // durable.
            if (next.Length <= _root.Length && Path.GetDirectoryName(next) is string parent)
            {
                FlushDirectoryAt(parent, parent, isAbove: true);
            }
        }
    }

    // Makes the directory entry of the root, or of the root's deepest existing ancestor, durable. The process that
    // created that directory may have crashed before the fsync, which would put all acknowledged data at risk. Higher
    // directories were already durable by then.
    private void EnsureRootDurable(string? last)
    {
        if (
            _isRootDurable
            || last is null
            || last.Length > _root.Length
            || Path.GetDirectoryName(last) is not string parent
        )
        {
            return;
        }

        try
        {
            FlushDirectoryAt(parent, parent, isAbove: true);
        }
        catch (DiskException exception) when (exception.Error == DiskError.Denied)
        {
            // Without permission, we can't have created anything in that parent either.
        }

        _isRootDurable = true;
    }

    /// <inheritdoc/>
    public IReadOnlyList<string> ListFiles(string directory) => List(directory, Directory.EnumerateFiles);

    /// <inheritdoc/>
    public IReadOnlyList<string> ListDirectories(string directory) => List(directory, Directory.EnumerateDirectories);

    // Avoids File.Exists, which returns false on permission and I/O errors. A node that finds no log starts over as a
    // new node.
    /// <inheritdoc/>
    public bool FileExists(string file)
    {
        string path = Resolve(file);
        SystemResult found;
        do
        {
            found = _calls.Exists(path);
        } while (found.Failed && _calls.IsInterrupted(found.Error));

        if (found.Failed)
        {
            return _calls.Classify(found.Error) == DiskError.NotFound
                ? false
                : throw Error("look for", file, found.Error);
        }

        return !Directory.Exists(path);
    }

    /// <inheritdoc/>
    public IDiskFile Open(string file, DiskAccess access)
    {
        SystemOpen how = access switch
        {
            DiskAccess.Read => SystemOpen.Read,
            DiskAccess.ReadWrite => SystemOpen.ReadWrite,
            DiskAccess.Create => SystemOpen.Create,
        };
        string operation = access == DiskAccess.Create ? "create" : "open";
        return new MachineFile(_calls, OpenHandle(Resolve(file), how, operation, file), file, Tracked.Reads);
    }

    /// <inheritdoc cref="ISystemCalls.TryOpenDirect"/>
    internal IDiskFile? TryOpenDirect(string file) =>
        _calls.TryOpenDirect(Resolve(file)) is { } handle ? new MachineFile(_calls, handle, file, Tracked.Reads) : null;

    /// <summary>Returns the free space of the file system in bytes, or zero if it can't be determined.</summary>
    internal long MeasureFreeBytes() => Measure() is var disk && disk != DiskCapacity.Unknown ? disk.FreeBytes : 0;

    /// <summary>Measures the file system.</summary>
    internal DiskCapacity Measure() => DiskCapacity.Of(_root);

    /// <inheritdoc/>
    public void Rename(string file, string newPath)
    {
        (string source, string target) = (Resolve(file), Resolve(newPath));
        Tracked.Remove(file);
        Tracked.Remove(newPath);
        SystemResult renamed = _calls.Rename(source, target);
        if (renamed.Failed)
        {
            throw new DiskException(
                _calls.Classify(renamed.Error),
                "rename",
                file,
                $"to {newPath}: {_calls.Describe(renamed.Error)}"
            );
        }
    }

    /// <inheritdoc/>
    public void Delete(string file)
    {
        string path = Resolve(file);
        Tracked.Remove(file);
        SystemResult deleted = _calls.Delete(path);
        if (deleted.Failed)
        {
            throw Error("delete", file, deleted.Error);
        }
    }

    /// <summary>Deletes a directory, if it is empty and can be deleted. Does not fsync the parent.</summary>
    internal void TryDeleteDirectory(string directory)
    {
        try
        {
            Directory.Delete(Resolve(directory));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The directory is missing or still in use.
        }
    }

    /// <inheritdoc/>
    /// <remarks>
    /// Does nothing on Windows, which has no such call. Directory entries rely on the file system's journal there.
    /// </remarks>
    public void FlushDirectory(string directory) => FlushDirectoryAt(Resolve(directory), directory);

    /// <inheritdoc/>
    public IDisposable Lock(string file, string holder)
    {
        ArgumentNullException.ThrowIfNull(holder);
        SafeFileHandle handle = OpenHandle(Resolve(file), SystemOpen.Lock, "lock", file);
        MachineFile content = new(_calls, handle, file, Tracked.Reads);
        try
        {
            SystemResult locked;
            do
            {
                locked = _calls.Lock(handle);
            } while (locked.Failed && _calls.IsInterrupted(locked.Error));

            if (locked.Failed)
            {
                throw _calls.Classify(locked.Error) == DiskError.Locked
                    ? new DiskException(DiskError.Locked, "lock", file, $"the lock is held by {ReadHolder(content)}")
                    : Error("lock", file, locked.Error);
            }

            byte[] text = Encoding.UTF8.GetBytes(holder);
            content.Write(text, 0);
            content.SetLength(text.Length);
        }
        catch
        {
            content.Dispose();
            throw;
        }

        Tracked.Add(file, FileUse.Lock, content);

        // The file is not deleted on release. Otherwise one process could lock the unlinked file while another created
        // and locked a new one.
        return new MachineLock(_calls, handle, content);
    }

    internal SystemResult OpenUnflushable(string file, out SafeFileHandle handle) =>
        _calls.OpenUnflushable(Resolve(file), out handle);

    private static string ReadHolder(MachineFile content)
    {
        byte[] text = new byte[1024];
        string holder = Encoding.UTF8.GetString(text, 0, content.Read(text, 0)).Trim();
        return holder.Length == 0 ? "another process, which has not yet identified itself" : holder;
    }

    // The data directory may be mounted under a read-only file system, which neither supports nor needs fsync. So the
    // "not supported" error is ignored above the root.
    private void FlushDirectoryAt(string path, string directory, bool isAbove = false)
    {
        lock (_gate)
        {
            if (_failedDirectories.TryGetValue(path, out DiskException? earlier))
            {
                throw new DiskException(
                    DiskError.Failed,
                    DiskException.FlushOperation,
                    directory,
                    $"the contents on disk are unknown after an earlier fsync failure. {earlier.Message}"
                );
            }
        }

        // Not reported as a failed fsync, after which callers discard their state: too many open files lose no data.
        using SafeFileHandle handle = OpenHandle(path, SystemOpen.Directory, "open", directory);
        SystemResult flushed;
        do
        {
            flushed = _calls.FlushDirectory(handle);
        } while (flushed.Failed && _calls.IsInterrupted(flushed.Error));

        if (flushed.Failed && !(isAbove && _calls.HasNoFlush(flushed.Error)))
        {
            DiskException failure = new(
                DiskError.Failed,
                DiskException.FlushOperation,
                directory,
                _calls.Describe(flushed.Error)
            );
            lock (_gate)
            {
                _failedDirectories.TryAdd(path, failure);
            }

            throw failure;
        }
    }

    private SafeFileHandle OpenHandle(string path, SystemOpen how, string operation, string given)
    {
        SystemResult opened;
        SafeFileHandle handle;
        do
        {
            opened = _calls.Open(path, how, out handle);
        } while (opened.Failed && _calls.IsInterrupted(opened.Error));

        return opened.Failed ? throw Error(operation, given, opened.Error) : handle;
    }

    private string[] List(string directory, Func<string, IEnumerable<string>> enumerate)
    {
        try
        {
            string[] names = [.. enumerate(Resolve(directory)).Select(path => Path.GetFileName(path))];
            Array.Sort(names, StringComparer.Ordinal);
            return names;
        }
        catch (DirectoryNotFoundException)
        {
            return [];
        }
        catch (UnauthorizedAccessException exception)
        {
            throw new DiskException(DiskError.Denied, "list", directory, exception.Message);
        }
        catch (IOException exception)
        {
            throw new DiskException(DiskError.Failed, "list", directory, exception.Message);
        }
    }

    // Accept the same names on every platform: reject characters that any platform treats as a separator, drive or
    // stream marker.
    private string Resolve(string path)
    {
        ArgumentNullException.ThrowIfNull(path);
        if (path.Length == 0)
        {
            return _root;
        }

        if (path.AsSpan().ContainsAny('\\', ':', '\0') || path.Split('/').Any(part => part is "" or "." or ".."))
        {
            throw new ArgumentException(
                $"'{path}' is not a valid path within the data directory. The path must consist of names separated "
                    + "by '/', and no name may be empty, '.' or '..', or contain a backslash, a colon or NUL.",
                nameof(path)
            );
        }

        return Path.Join(
            _root,
            Path.DirectorySeparatorChar == '/' ? path : path.Replace('/', Path.DirectorySeparatorChar)
        );
    }

    private DiskException Error(string operation, string path, int error) =>
        new(_calls.Classify(error), operation, path, _calls.Describe(error));
}
