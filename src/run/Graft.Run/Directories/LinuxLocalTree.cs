using System.Collections.Concurrent;
using System.Text;
using Graft.Run.Files;
using Graft.Run.Supervisor;
using Graft.Storage;

namespace Graft.Run;

/// <summary>The replicated directories on this machine.</summary>
/// <remarks>
/// Each root stays open, and paths are resolved from there one component at a time. A symbolic link in a root thus
/// can't redirect a read or write, and a directory that replaces a root is never mistaken for it.
/// </remarks>
internal sealed class LinuxLocalTree : ILocalTree, IDisposable
{
    private const int OwnerOnlyFile = 0x180;
    private const int OwnerOnlyDirectory = 0x1C0;
    private const int DirectoryFlags = FileCalls.DirectoryOnly | FileCalls.DoNotFollow;

    private readonly Dictionary<TreePath, Root> _roots = [];
    private readonly SharedFileSystems? _shared;
    private readonly SynchronousFiles? _synchronous;
    private readonly Action? _claim;

    // The paths that were found to be synchronous, and whether each is a directory.
    private readonly ConcurrentDictionary<TreePath, bool> _synchronousPaths = [];

    /// <summary>Opens the directories, and creates missing ones.</summary>
    /// <param name="roots">The directories.</param>
    /// <param name="isReplicated">Whether the directories must be suitable for replication.</param>
    /// <param name="claim">Called before a root is opened or reopened. Throws if another node is using it.</param>
    /// <exception cref="IOException">A directory can't be used. The message gives the reason.</exception>
    internal LinuxLocalTree(IEnumerable<ProgramRoot> roots, bool isReplicated = true, Action? claim = null)
    {
        _claim = claim;
        _shared = isReplicated ? new SharedFileSystems() : null;
        _synchronous = isReplicated ? new SynchronousFiles() : null;
        try
        {
            foreach (ProgramRoot root in roots)
            {
                _roots[TreePath.Of(root.Name)] = new Root(
                    root.Path,
                    Encoding.UTF8.GetBytes(root.Path),
                    OpenRoot(root.Path)
                );
            }
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public bool CanSetOwner => Environment.IsPrivilegedProcess;

    /// <summary>Where <see cref="SetAside"/> moves files.</summary>
    internal AsideFolder? Aside { get; init; }

    public void Dispose()
    {
        foreach (Root root in _roots.Values)
        {
            FileCalls.Close(root.Descriptor);
        }

        _roots.Clear();
    }

    public string Describe(TreePath path) =>
        _roots[path.Root].Path + Encoding.UTF8.GetString(path.Bytes.Span[path.Root.Bytes.Length..]);

    public LocalStatus Stat(TreePath path)
    {
        LocalStatus status = TryStat(path, out FileCalls.RawStatus raw)
            ? raw.ToLocal(_roots[path.Root].Device)
            : default;

        // A round examines the parent of each changed name, but doesn't list it.
        if (status.Kind == LocalKind.Directory && !path.IsRoot && FindSynchronous(path) is not null)
        {
            _synchronousPaths[path] = true;
        }

        return status;
    }

    public IReadOnlyList<byte[]>? List(TreePath directory)
    {
        using Descriptor opened = Open(directory, FileCalls.ReadOnly | DirectoryFlags, "list");
        if (opened.IsValid && CheckDirectory(opened.Number, () => Describe(directory)) is { } problem)
        {
            throw new IOException(problem);
        }

        List<byte[]> names = [];
        return opened.IsValid && Succeeds(FileCalls.ReadNames(opened.Number, names), "list", directory) ? names : null;
    }

    public byte[]? ReadLink(TreePath path)
    {
        using Descriptor parent = OpenParent(path);
        Span<byte> target = stackalloc byte[TreePath.BytesMax + 1];
        int length = parent.IsValid ? FileCalls.ReadLink(parent.Number, NameOf(path), target) : -1;
        return parent.IsValid && (length >= 0 || Linux.Error != Linux.Invalid) && Succeeds(length, "read", path)
            ? target[..length].ToArray()
            : null;
    }

    public ILocalFile? Open(TreePath path, bool isWritable)
    {
        // Opening a FIFO or a device would have side effects, so check the type first and again afterwards.
        if (Stat(path) is not { Kind: LocalKind.File } status)
        {
            return null;
        }

        int flags = (isWritable ? Linux.ReadWrite : FileCalls.ReadOnly) | FileCalls.DoNotFollow | Linux.DoNotWait;

        // A lock file often has no permissions, and nothing to read either.
        const int OwnerReads = 0x100;
        flags |= status.Size == 0 && !isWritable && (status.Attributes.Mode & OwnerReads) == 0 ? Linux.PathOnly : 0;
        Descriptor opened = Open(path, flags, isWritable ? "write" : "read");
        LinuxFile? file = opened.IsValid ? ToFile(opened, path) : null;
        if (file is not null && file.Stat().Kind != LocalKind.File)
        {
            file.Dispose();
            return null;
        }

        if (file is not null && _synchronous?.Check(opened.Number, () => Describe(path)) is { } problem)
        {
            _synchronousPaths[path] = false;
            file.Dispose();
            throw new IOException(problem);
        }

        return file;
    }

    public ILocalFile Create(TreePath path)
    {
        Descriptor created = Open(path, Linux.ReadWrite | Linux.CreateNew, "create", OwnerOnlyFile);
        return created.IsValid ? ToFile(created, path) : throw Failure("create", path);
    }

    public void CreateDirectory(TreePath path)
    {
        using Descriptor parent = OpenParent(path);
        Require(
            parent.IsValid && FileCalls.CreateDirectory(parent.Number, NameOf(path), OwnerOnlyDirectory) == 0,
            "create",
            path
        );
    }

    public void CreateLink(TreePath path, ReadOnlySpan<byte> target)
    {
        using Descriptor parent = OpenParent(path);
        Require(parent.IsValid && FileCalls.CreateLink(parent.Number, NameOf(path), target) == 0, "create", path);
    }

    public void SetAttributes(TreePath path, EntryAttributes attributes)
    {
        const string Action = "set the attributes of";
        using Descriptor parent = OpenParent(path);
        using Descriptor file = Open(path, Linux.PathOnly | FileCalls.DoNotFollow, Action);
        Require(file.IsValid, Action, path);

        // A change of owner clears the set-user-ID bit, so it comes first.
        Require(
            (
                !CanSetOwner
                || IsTolerable(FileCalls.SetOwner(parent.Number, NameOf(path), attributes.User, attributes.Group))
            )
                && FileCalls.Stat(file.Number, out FileCalls.RawStatus status) == 0
                && (status.Kind == LocalKind.Link || IsTolerable(FileCalls.SetMode(file.Number, attributes.Mode)))
                && IsTolerable(FileCalls.SetModified(parent.Number, NameOf(path), attributes.ModifiedNs)),
            Action,
            path
        );

        // The file may belong to another user, as the root of a mounted volume often does, or the ID may be unmapped.
        static bool IsTolerable(int result) => result == 0 || Linux.Error is Linux.NotPermitted or Linux.Invalid;
    }

    public void Rename(TreePath from, TreePath to) => Require(TryRename(from, this, to), "replace", to);

    public void Delete(TreePath path)
    {
        bool isDirectory = Stat(path).Kind == LocalKind.Directory;
        using Descriptor parent = OpenParent(path);
        Require(
            !parent.IsValid
                || FileCalls.Delete(parent.Number, NameOf(path), isDirectory) == 0
                || FileCalls.IsMissing
                || (isDirectory && Linux.Error is FileCalls.NotEmpty or FileCalls.AlreadyExists or Linux.Busy),
            "delete",
            path
        );
    }

    public void SetAside(TreePath path, bool isUnconfirmed) => Aside!.Add(this, path, isUnconfirmed);

    public bool IsReplaced(TreePath root)
    {
        Root known = _roots[root];
        return FileCalls.Stat(FileCalls.WorkingDirectory, known.Bytes, follows: true, out FileCalls.RawStatus named) < 0
            ? FileCalls.IsMissing
            : FileCalls.Stat(known.Descriptor, out FileCalls.RawStatus opened) == 0 && !opened.IsSameFile(named);
    }

    public IFileWatcher CreateWatcher() => new InotifyWatcher(this);

    public IEnumerable<ulong> ListWritten(TreePath root) =>
        WriterSearch.List().Select(file => file.ToLocal(_roots[root].Device).Inode);

    public bool IsLocked(TreePath database) => Probe(database, static file => LockedDatabase.IsLocked(file.Descriptor));

    // The application's users may be able to upload files, so no single file is enough. The check uses only names,
    // because another user's node writes files that only that user can read.
    public bool IsDataDirectory(TreePath directory, out bool isRunning)
    {
        bool isFound;
        try
        {
            isFound =
                Stat(ChildOf(DirectoryIdentity.Path)).Kind == LocalKind.File
                && Stat(ChildOf(DirectoryIdentity.LockPath)).Kind == LocalKind.File
                && (List(ChildOf("log")) ?? []).Any(static name =>
                    Segment.TryParse(Encoding.UTF8.GetString(name), out _)
                );
        }
        catch (IOException)
        {
            isFound = false;
        }

        isRunning =
            isFound
            && Probe(ChildOf(DirectoryIdentity.LockPath), static file => FileCalls.HasExclusiveFlock(file.Descriptor));
        return isFound;

        TreePath ChildOf(string name) => directory.Child(Encoding.UTF8.GetBytes(name));
    }

    /// <summary>Opens the file at a real path as if it were at its future path. Returns null on failure.</summary>
    internal ILocalFile? OpenIncoming(TreePath target, byte[] source) =>
        FileCalls.Open(FileCalls.WorkingDirectory, source, FileCalls.DoNotFollow | Linux.DoNotWait) is >= 0 and int file
            ? new LinuxFile(file, _roots[target.Root].Device, () => Describe(target))
            : null;

    /// <summary>Opens the directories that have replaced roots, and creates missing ones.</summary>
    /// <returns>Whether any root was replaced.</returns>
    internal bool Reopen()
    {
        Root[] replaced = [.. _roots.Where(root => IsReplaced(root.Key)).Select(static root => root.Value)];
        foreach (Root root in replaced)
        {
            using var opened = new Descriptor(OpenRoot(root.Path), IsOwned: true);
            FileCalls.Replace(root.Descriptor, opened.Number);
            root.Device = DeviceOf(root.Descriptor);
        }

        return replaced.Length > 0;
    }

    /// <summary>Makes all files in the roots durable.</summary>
    internal void Flush()
    {
        foreach ((TreePath name, Root root) in _roots)
        {
            Require(FileCalls.FlushFileSystem(root.Descriptor) == 0, "flush", name);
        }
    }

    /// <summary>Renames a file into another tree. On failure, <see cref="Linux.Error"/> gives the reason.</summary>
    internal bool TryRename(TreePath from, LinuxLocalTree target, TreePath to)
    {
        using Descriptor source = OpenParent(from);
        using Descriptor destination = target.OpenParent(to);
        return source.IsValid
            && destination.IsValid
            && FileCalls.Rename(source.Number, NameOf(from), destination.Number, NameOf(to)) == 0;
    }

    /// <summary>Resolves a directory. The result is invalid if the path isn't one.</summary>
    internal Descriptor OpenDirectory(TreePath path)
    {
        var current = new Descriptor(_roots[path.Root].Descriptor, IsOwned: false);
        ReadOnlySpan<byte> bytes = path.Bytes.Span;
        foreach (Range name in bytes.Split(TreePath.Separator))
        {
            if (name.Start.Value > 0 && current.IsValid)
            {
                using Descriptor parent = current;
                int opened = FileCalls.Open(parent.Number, bytes[name], Linux.PathOnly | DirectoryFlags);
                Succeeds(opened, "open", path);
                current = new Descriptor(opened, IsOwned: true);
            }
        }

        return current;
    }

    /// <summary>Translates a resolved absolute path below a root, and returns null for any other.</summary>
    internal TreePath? FindTreePath(byte[] path)
    {
        foreach ((TreePath name, Root root) in _roots)
        {
            if (path.AsSpan().StartsWith(root.Bytes) && path.AsSpan(root.Bytes.Length) is [TreePath.Separator, _, ..])
            {
                return name.Child(path.AsSpan(root.Bytes.Length + 1));
            }
        }

        return null;
    }

    /// <summary>Checks the roots, and the paths at which the kernel was found to sync every change.</summary>
    /// <remarks>No reliable event reports a <c>chattr</c>, or a remount in another mount namespace.</remarks>
    /// <param name="isExcluded">See <see cref="SyncContext.IsExcluded"/>.</param>
    /// <exception cref="IOException">The application must not run, because its writes would seem durable.</exception>
    internal void ThrowIfSynchronous(Func<TreePath, bool, bool> isExcluded)
    {
        IEnumerable<TreePath> found = _synchronousPaths
            .Where(each => !isExcluded(each.Key, each.Value))
            .Select(static each => each.Key);
        foreach (TreePath path in _roots.Keys.Concat(found))
        {
            if (FindSynchronous(path) is { } problem)
            {
                throw new IOException(problem);
            }

            _synchronousPaths.TryRemove(path, out _);
        }
    }

    /// <summary>Describes the failure of the last system call.</summary>
    internal IOException Failure(string action, TreePath path)
    {
        string reason = Linux.Describe(Linux.Error);
        return new IOException($"Could not {action} {Describe(path)}: {reason}.");
    }

    private static ReadOnlySpan<byte> NameOf(TreePath path) => path.IsRoot ? "."u8 : path.Name.Span;

    private static ulong DeviceOf(int descriptor) =>
        FileCalls.Stat(descriptor, out FileCalls.RawStatus status) == 0 ? status.Device : 0;

    private LinuxFile ToFile(Descriptor opened, TreePath path) =>
        new(opened.Number, _roots[path.Root].Device, () => Describe(path));

    // Returns false if the file is missing or unreadable. The mirror can replace a file that it can't read.
    private bool Probe(TreePath path, Func<LinuxFile, bool> test)
    {
        try
        {
            using var file = (LinuxFile?)Open(path, isWritable: false);
            return file is not null && test(file);
        }
        catch (IOException)
        {
            return false;
        }
    }

    private string? CheckDirectory(int descriptor, Func<string> describe) =>
        _shared?.Check(descriptor, describe) ?? _synchronous?.Check(descriptor, describe);

    private string? FindSynchronous(TreePath path)
    {
        try
        {
            using Descriptor opened = Open(path, FileCalls.ReadOnly | FileCalls.DoNotFollow | Linux.DoNotWait, "read");
            return opened.IsValid ? _synchronous?.Check(opened.Number, () => Describe(path)) : null;
        }
        catch (IOException)
        {
            // The round reports an unreadable path, unless the path is excluded.
            return null;
        }
    }

    private int OpenRoot(string path)
    {
        try
        {
            Directory.CreateDirectory(path);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new IOException($"Could not create the directory {path}. {exception.Message}", exception);
        }

        _claim?.Invoke();
        int root = FileCalls.Open(FileCalls.WorkingDirectory, Encoding.UTF8.GetBytes(path), FileCalls.DirectoryOnly);
        string? problem =
            root < 0
                ? $"Could not open the directory {path}: {Linux.Describe(Linux.Error)}."
                : CheckDirectory(root, () => path);
        if (problem is not null)
        {
            new Descriptor(root, IsOwned: true).Dispose();
            throw new IOException(problem);
        }

        return root;
    }

    private Descriptor OpenParent(TreePath path) => OpenDirectory(path.IsRoot ? path : path.Parent);

    private Descriptor Open(TreePath path, int flags, string action, int mode = 0)
    {
        using Descriptor parent = OpenParent(path);
        int opened = parent.IsValid ? FileCalls.Open(parent.Number, NameOf(path), flags, mode) : -1;
        Succeeds(opened, action, path);
        return new Descriptor(opened, IsOwned: true);
    }

    private bool TryStat(TreePath path, out FileCalls.RawStatus status)
    {
        status = default;
        using Descriptor parent = OpenParent(path);
        return parent.IsValid
            && Succeeds(FileCalls.Stat(parent.Number, NameOf(path), follows: false, out status), "examine", path);
    }

    // Returns false if the path is missing, and throws after any other failure.
    private bool Succeeds(int result, string action, TreePath path) =>
        result >= 0 || (FileCalls.IsMissing ? false : throw Failure(action, path));

    private void Require(bool isDone, string action, TreePath path)
    {
        if (!isDone)
        {
            throw Failure(action, path);
        }
    }

    /// <summary>A file descriptor, or a negative number.</summary>
    internal readonly record struct Descriptor(int Number, bool IsOwned) : IDisposable
    {
        internal bool IsValid => Number >= 0;

        public void Dispose()
        {
            if (IsValid && IsOwned)
            {
                FileCalls.Close(Number);
            }
        }
    }

    private sealed record Root(string Path, byte[] Bytes, int Descriptor)
    {
        internal ulong Device { get; set; } = DeviceOf(Descriptor);
    }
}
