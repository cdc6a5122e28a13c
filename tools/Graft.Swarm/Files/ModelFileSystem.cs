using System.Text;
using Graft.Run.Files;

namespace Graft.Swarm;

/// <summary>
/// One machine's replicated directories, with what makes Linux hard to follow: coarse timestamps, reused inode
/// numbers, descriptors that outlive their close, and an event queue that lags, coalesces and overflows.
/// </summary>
#pragma warning disable CA1001 // The tracker owns the watcher.
internal sealed class ModelFileSystem : ILocalTree
#pragma warning restore CA1001
{
    internal const string RootName = "r";

    private readonly ModelClock _clock;
    private readonly SortedSet<ulong> _freeNumbers = [];
    private ModelWatcher? _watcher;

    // The result of Walk, until a name changes.
    private ModelInode[]? _walked;
    private ulong _lastNumber;
    private uint _lastCookie;

    internal ModelFileSystem(ModelClock clock, params string[] otherRoots)
    {
        _clock = clock;
        Roots =
        [
            .. otherRoots
                .Prepend(RootName)
                .Select(name => new ModelInode(++_lastNumber, LocalKind.Directory)
                {
                    Name = name,
                    Attributes = new(0x1ED, 0, 0, 1),
                }),
        ];
    }

    public bool CanSetOwner => true;

    internal ModelInode[] Roots { get; }

    internal ModelInode Root => Roots[0];

    internal int QueueLimit { get; set; } = int.MaxValue;

    internal int WatchLimit { get; set; } = int.MaxValue;

    internal bool HasBirthTimes { get; set; } = true;

    /// <summary>
    /// Called before each of Graft's calls, so that the application can act between any two. The argument is whether
    /// Graft holds the tracker's lock, so that no hint or barrier can arrive.
    /// </summary>
    internal Action<bool>? Interleave { get; set; }

    /// <summary>Called with the path before Graft opens a file.</summary>
    internal Action<string>? Opening { get; set; }

    /// <summary>Called with the path before Graft lists a directory.</summary>
    internal Action<string>? Listing { get; set; }

    /// <summary>The number of bytes that Graft has read.</summary>
    internal long ReadBytes { get; private set; }

    /// <summary>The files that were moved aside, and whether each was reported as merely unconfirmed.</summary>
    internal List<(ModelInode File, bool IsUnconfirmed)> Aside { get; } = [];

    public string Describe(TreePath path) => path.ToString();

    public LocalStatus Stat(TreePath path) => Resolve(path)?.Status ?? default;

    public IReadOnlyList<byte[]>? List(TreePath directory)
    {
        Listing?.Invoke(directory.ToString());
        return Resolve(directory) is { Kind: LocalKind.Directory } found
            ? [.. found.Children.Keys.Select(Encoding.UTF8.GetBytes)]
            : null;
    }

    public byte[]? ReadLink(TreePath path) => Resolve(path) is { Kind: LocalKind.Link } link ? link.Data : null;

    public ILocalFile? Open(TreePath path, bool isWritable)
    {
        Opening?.Invoke(path.ToString());
        return Resolve(path) is { Kind: LocalKind.File } file ? new OpenFile(this, file) : null;
    }

    public ILocalFile Create(TreePath path) => new OpenFile(this, Add(path, LocalKind.File));

    public void CreateDirectory(TreePath path) => Add(path, LocalKind.Directory);

    public void CreateLink(TreePath path, ReadOnlySpan<byte> target) =>
        Add(path, LocalKind.Link).Data = target.ToArray();

    public void SetAttributes(TreePath path, EntryAttributes attributes) => SetAttributes(Require(path), attributes);

    public void Rename(TreePath from, TreePath to) =>
        Rename(Require(from), Require(to.Parent), Encoding.UTF8.GetString(to.Name.Span));

    public void Delete(TreePath path)
    {
        if (Resolve(path) is { Children.Count: 0 } inode)
        {
            Delete(inode);
        }
    }

    public void SetAside(TreePath path, bool isUnconfirmed)
    {
        ModelInode inode = Require(path);
        Aside.AddRange(inode.Walk().Select(file => (file, isUnconfirmed)));
        Detach(inode);
    }

    public bool IsReplaced(TreePath root) => false;

    public IFileWatcher CreateWatcher() => _watcher = new ModelWatcher(this);

    public IEnumerable<ulong> ListWritten(TreePath root) =>
        Walk().Where(static inode => inode.Descriptors.Count > 0).Select(static inode => inode.Number);

    public bool IsLocked(TreePath database) => false;

    public bool IsDataDirectory(TreePath directory, out bool isRunning)
    {
        isRunning = false;
        return false;
    }

    internal static ModelInode InodeOf(ILocalFile file) => ((OpenFile)file).Inode;

    /// <summary>Opens a file that needn't be in a root.</summary>
    internal ILocalFile Open(ModelInode file) => new OpenFile(this, file);

    /// <summary>Withholds the events of the following changes until <see cref="EndCall"/>.</summary>
    internal void BeginSlowCall() => _watcher?.Withheld ??= [];

    internal void EndCall()
    {
        if (_watcher is { Withheld: { } events })
        {
            _watcher.Withheld = null;
            events.ForEach(_watcher.Add);
        }
    }

    /// <summary>Reports a mount, an unmount or an overflow.</summary>
    internal void Report(FileEventKind kind, string path) =>
        _watcher?.Add(new FileEvent(kind, IFileWatcher.Missing, Encoding.UTF8.GetBytes(path), IsDirectory: true, 0));

    /// <summary>Lists the inodes of all roots, parents first.</summary>
    internal IEnumerable<ModelInode> Walk() => _walked ??= [.. Roots.SelectMany(static root => root.Walk())];

    internal ModelInode? Find(string path)
    {
        string[] names = path.Split('/');
        ModelInode root = Array.Find(Roots, each => each.Name == names[0]) ?? Root;
        return names.Skip(1).Aggregate((ModelInode?)root, static (at, name) => at?.Children.GetValueOrDefault(name));
    }

    internal ModelInode Add(ModelInode parent, string name, LocalKind kind)
    {
        ulong number = _freeNumbers.Count > 0 ? _freeNumbers.Min : ++_lastNumber;
        _freeNumbers.Remove(number);
        var inode = new ModelInode(number, kind)
        {
            Attributes = new EntryAttributes(0x1ED, 0, 0, 0),
            CreatedNs = HasBirthTimes ? _clock.FileTimeNs : 0,
        };
        Touch(inode);
        Attach(inode, parent, name);
        Notify(FileEventKind.Created, inode);
        return inode;
    }

    /// <param name="file">The file.</param>
    /// <param name="data">The new contents.</param>
    /// <param name="reported">The ranges that the supervisor sees, or null if it can't tell.</param>
    internal void Write(ModelInode file, byte[] data, (long From, long To)[]? reported = null)
    {
        file.Written = reported is null || file.Written is null ? null : [.. file.Written, .. reported];
        file.Data = data;
        Touch(file);
        Notify(FileEventKind.Modified, file);
    }

    /// <summary>Changes a byte through a mapping, which causes no event and may keep the modification time.</summary>
    internal void WriteMapped(ModelInode file, int offset)
    {
        (file.Data, file.ChangedNs) = ([.. file.Data], _clock.FileTimeNs);
        file.Data[offset] ^= 0xFF;
        file.Written?.Add((offset, offset + 1));
    }

    internal void SetAttributes(ModelInode inode, EntryAttributes attributes)
    {
        (inode.Attributes, inode.ChangedNs) = (attributes, _clock.FileTimeNs);
        Notify(FileEventKind.AttributesChanged, inode);
    }

    /// <summary>Renames an inode, which replaces a file or an empty directory.</summary>
    internal void Rename(ModelInode inode, ModelInode parent, string name)
    {
        uint cookie = ++_lastCookie;
        Notify(FileEventKind.MovedFrom, inode, cookie);
        Detach(inode);
        if (parent.Children.GetValueOrDefault(name) is { } replaced)
        {
            Free(replaced);
        }

        Attach(inode, parent, name);
        inode.ChangedNs = _clock.FileTimeNs;
        Notify(FileEventKind.MovedTo, inode, cookie);
    }

    /// <summary>Swaps two names, and reports the first half, as <c>RENAME_EXCHANGE</c> does.</summary>
    /// <returns>An action that reports the second half.</returns>
    internal Action Exchange(ModelInode one, ModelInode other)
    {
        (one.Parent, one.Name, other.Parent, other.Name) = (other.Parent, other.Name, one.Parent, one.Name);
        (one.Parent!.Children[one.Name], other.Parent!.Children[other.Name]) = (one, other);
        _walked = null;
        ReportRename(other, one);
        return () => ReportRename(one, other);

        void ReportRename(ModelInode from, ModelInode to)
        {
            Notify(FileEventKind.MovedFrom, from, ++_lastCookie);
            Notify(FileEventKind.MovedTo, to, _lastCookie);
        }
    }

    internal void Delete(ModelInode inode)
    {
        Notify(FileEventKind.Deleted, inode);
        Free(inode);
    }

    internal void Close(ModelDescriptor descriptor, int process)
    {
        descriptor.Processes.Remove(process);
        if (descriptor.Processes.Count == 0)
        {
            descriptor.File.Descriptors.Remove(descriptor);
            Notify(FileEventKind.Closed, descriptor.File);
        }
    }

    private ModelInode? Resolve(TreePath path)
    {
        Interleave?.Invoke(false);
        return Find(path.ToString());
    }

    private ModelInode Require(TreePath path) => Resolve(path) ?? throw new IOException($"{path} doesn't exist.");

    private ModelInode Add(TreePath path, LocalKind kind) =>
        Resolve(path) is null && Require(path.Parent) is { Kind: LocalKind.Directory } parent
            ? Add(parent, Encoding.UTF8.GetString(path.Name.Span), kind)
            : throw new IOException($"{path} can't be created.");

    private void Touch(ModelInode inode) =>
        (inode.Attributes, inode.ChangedNs) = (
            inode.Attributes with
            {
                ModifiedNs = _clock.FileTimeNs,
            },
            _clock.FileTimeNs
        );

    private void Attach(ModelInode inode, ModelInode parent, string name)
    {
        (inode.Parent, inode.Name) = (parent, name);
        parent.Children.Add(name, inode);
        _walked = null;
        Touch(parent);
    }

    private void Detach(ModelInode inode)
    {
        inode.Parent!.Children.Remove(inode.Name);
        _walked = null;
        Touch(inode.Parent);
        inode.Parent = null;
    }

    private void Free(ModelInode inode)
    {
        Detach(inode);
        inode.IsDeleted = true;
        _watcher?.Remove(inode);
        if (inode.Descriptors.Count == 0)
        {
            _freeNumbers.Add(inode.Number);
        }
    }

    private void Notify(FileEventKind kind, ModelInode inode, uint cookie = 0)
    {
        bool isWrite = kind is FileEventKind.Modified or FileEventKind.Closed;
        if (inode.Parent is { } parent && !(isWrite && inode.IsLinked))
        {
            _watcher?.Notify(kind, parent, inode, cookie);
        }

        if (inode.Kind == LocalKind.File && (isWrite || kind == FileEventKind.AttributesChanged))
        {
            _watcher?.NotifySelf(kind, inode);
        }
    }

    private sealed class OpenFile(ModelFileSystem system, ModelInode file) : ILocalFile
    {
        internal ModelInode Inode => file;

        public void Dispose() { }

        public LocalStatus Stat()
        {
            system.Interleave?.Invoke(false);
            return file.Status;
        }

        public int Read(long offset, Span<byte> to)
        {
            system.Interleave?.Invoke(false);
            int length = (int)Math.Clamp(file.Data.Length - offset, 0, to.Length);
            file.Data.AsSpan((int)Math.Min(offset, file.Data.Length), length).CopyTo(to);
            system.ReadBytes += length;
            return length;
        }

        public long FindData(long offset) =>
            file.Data.AsSpan((int)Math.Min(offset, file.Data.Length)).IndexOfAnyExcept((byte)0) is >= 0 and int at
                ? offset + at
                : long.MaxValue;

        public long FindHole(long offset) =>
            file.Data.AsSpan((int)Math.Min(offset, file.Data.Length)).IndexOf((byte)0) is >= 0 and int at
                ? offset + at
                : long.MaxValue;

        public void Write(long offset, ReadOnlySpan<byte> bytes)
        {
            byte[] data = Resize(Math.Max(file.Data.Length, offset + bytes.Length));
            bytes.CopyTo(data.AsSpan((int)offset));
            system.Write(file, data);
        }

        public void SetLength(long length) => system.Write(file, Resize(length));

        private byte[] Resize(long length)
        {
            system.Interleave?.Invoke(false);
            byte[] data = new byte[length];
            file.Data.AsSpan(0, (int)Math.Min(length, file.Data.Length)).CopyTo(data);
            return data;
        }
    }

    private sealed class ModelWatcher(ModelFileSystem system) : IFileWatcher
    {
        private readonly Dictionary<ModelInode, int> _watches = [];
        private readonly List<FileEvent> _queue = [];
        private int _lastWatch;

        internal List<FileEvent>? Withheld { get; set; }

        public void Dispose() => _watches.Clear();

        public int Watch(TreePath directory)
        {
            system.Interleave?.Invoke(true);
            if (system.Find(directory.ToString()) is not { Kind: LocalKind.Directory } found)
            {
                return IFileWatcher.Missing;
            }

            return Watch(found);
        }

        public int Watch(ILocalFile file) => Watch(InodeOf(file));

        public bool IsMountPoint(TreePath path) => false;

        public void Unwatch(int watch)
        {
            if (_watches.FirstOrDefault(pair => pair.Value == watch).Key is { } directory)
            {
                Remove(directory);
            }
        }

        public void Drain(List<FileEvent> events)
        {
            system.Interleave?.Invoke(true);
            events.AddRange(_queue);
            _queue.Clear();
        }

        internal void Remove(ModelInode directory)
        {
            if (_watches.Remove(directory, out int watch))
            {
                Add(new FileEvent(FileEventKind.WatchRemoved, watch, [], false, 0));
            }
        }

        internal void Notify(FileEventKind kind, ModelInode directory, ModelInode inode, uint cookie)
        {
            if (_watches.TryGetValue(directory, out int watch))
            {
                Add(
                    new FileEvent(
                        kind,
                        watch,
                        Encoding.UTF8.GetBytes(inode.Name),
                        inode.Kind == LocalKind.Directory,
                        cookie
                    )
                );
            }
        }

        internal void NotifySelf(FileEventKind kind, ModelInode file)
        {
            if (_watches.TryGetValue(file, out int watch))
            {
                Add(new FileEvent(kind, watch, [], IsDirectory: false, 0));
            }
        }

        internal void Add(FileEvent change)
        {
            if (Withheld is not null)
            {
                Withheld.Add(change);
                return;
            }

            if (_queue.Count >= system.QueueLimit)
            {
                change = new FileEvent(FileEventKind.Overflow, -1, [], false, 0);
            }

            if (
                _queue is not [.., var last]
                || last != change with { Name = last.Name }
                || !last.Name.AsSpan().SequenceEqual(change.Name)
            )
            {
                _queue.Add(change);
            }
        }

        private int Watch(ModelInode inode) =>
            _watches.TryGetValue(inode, out int watch) ? watch
            : _watches.Count < system.WatchLimit ? _watches[inode] = ++_lastWatch
            : IFileWatcher.LimitReached;
    }
}
