using Graft.Consensus;
using Graft.Storage;

namespace Graft.Simulation.Disks;

/// <summary>
/// A simulated disk that injects power loss, lying flushes and corruption on request, deterministically for a given
/// seed.
/// </summary>
/// <remarks>
/// <para>
/// Each file has durable content, an ordered list of pending changes (data and lengths separately), and a cached view
/// that reads see. Each directory has durable names, pending name changes and visible names. A flush makes the pending
/// changes of one file or directory durable. <see cref="Crash"/> keeps an arbitrary subset of the remaining ones, and
/// <see cref="Kill"/> keeps the cache. A file exists as long as it has a durable or visible name.
/// </para>
/// <para>
/// To explore every state that a power loss can leave, make the process die in a call, and fork the disk for each
/// outcome.
/// </para>
/// <code>
/// disk.DieAtCall(17);
/// try { Run(disk); } catch (ProcessDiedException) { }
/// for (ulong survivors = 0; survivors &lt; 1UL &lt;&lt; disk.PendingCount; survivors++)
/// {
///     SimulatedDisk after = disk.Fork();
///     after.CrashKeeping(survivors);
///     Recover(after);
/// }
/// </code>
/// <para>
/// Not modeled: time, except for stalled calls; a write after a failed flush that also persists neighboring data in the
/// same page; stale blocks of deleted files appearing in new ones; a file system that becomes read-only after an error
/// or needs repair; links, permissions, timestamps and directory removal; and the order of metadata across directories
/// and across files, except for the two halves of a move.
/// </para>
/// <para>
/// Not thread-safe, because a simulation is single-threaded.
/// </para>
/// </remarks>
internal sealed partial class SimulatedDisk : IDisk
{
    /// <summary>The quota cost of a file or directory itself, in bytes.</summary>
    public const int BytesPerName = 512;

    private const int Root = 0;

    private readonly SimulatedDiskOptions _options;
    private readonly SeededRandom _crashes;
    private readonly SeededRandom _faults;

    // A separate stream, so that forking doesn't change the original's behavior.
    private readonly SeededRandom _forks;

    private readonly List<Inode?> _inodes = [];
    private readonly List<DirectoryNode?> _directories = [new(Root, "")];
    private readonly SortedDictionary<int, string> _locks = [];

    private long _nextSerial;

    // Incremented when the process ends, which invalidates its open files and locks.
    private int _process;

    /// <summary>Creates an empty disk.</summary>
    /// <param name="random">The source of all randomness.</param>
    /// <param name="options">The disk's characteristics, or null for the defaults.</param>
    public SimulatedDisk(SeededRandom random, SimulatedDiskOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(random);
        _options = options ?? new SimulatedDiskOptions();
        ArgumentOutOfRangeException.ThrowIfLessThan(_options.SectorBytes, 1, nameof(options));
        _crashes = random.Fork();
        _faults = random.Fork();
        _forks = random.Fork();
    }

    internal int Process => _process;

    /// <inheritdoc/>
    public void CreateDirectory(string directory)
    {
        DiskFault fault = Begin(DiskCall.CreateDirectory, directory);
        if (ActsBeforeFailing(fault))
        {
            string[] names = Split(directory);
            DirectoryNode parent = _directories[Root]!;
            foreach (string name in names)
            {
                parent = Enter(parent, name, directory);
            }
        }

        End(DiskCall.CreateDirectory, directory, fault);
    }

    /// <inheritdoc/>
    public IReadOnlyList<string> ListFiles(string directory) =>
        List(DiskCall.ListFiles, directory, areDirectories: false);

    /// <inheritdoc/>
    public IReadOnlyList<string> ListDirectories(string directory) =>
        List(DiskCall.ListDirectories, directory, areDirectories: true);

    /// <inheritdoc/>
    public bool FileExists(string file)
    {
        DiskFault fault = Begin(DiskCall.FileExists, file);
        End(DiskCall.FileExists, file, fault);
        return Find(file) is { IsDirectory: false };
    }

    /// <inheritdoc/>
    public IDiskFile Open(string file, DiskAccess access)
    {
        DiskCall call = access == DiskAccess.Create ? DiskCall.Create : DiskCall.Open;
        DiskFault fault = Begin(call, file);
        if (access != DiskAccess.Create)
        {
            End(call, file, fault);
            return new SimulatedFile(this, Existing(file, call), file, canWrite: access == DiskAccess.ReadWrite);
        }

        if (ActsBeforeFailing(fault))
        {
            Create(file);
        }

        End(call, file, fault);
        return new SimulatedFile(this, Existing(file, call), file, canWrite: true);
    }

    /// <inheritdoc/>
    public void Rename(string file, string newPath)
    {
        DiskFault fault = Begin(DiskCall.Rename, file, newPath);
        if (ActsBeforeFailing(fault))
        {
            Move(file, newPath);
        }

        End(DiskCall.Rename, file, fault);
    }

    /// <inheritdoc/>
    public void Delete(string file)
    {
        DiskFault fault = Begin(DiskCall.Delete, file);
        if (ActsBeforeFailing(fault))
        {
            Inode inode = Existing(file, DiskCall.Delete);
            (DirectoryNode parent, string name) = ResolveParent(file, DiskCall.Delete);
            inode.VisibleNames--;
            Change(parent, PendingKind.Unlink, name, "", new Entry(false, inode.Id));
        }

        End(DiskCall.Delete, file, fault);
    }

    /// <inheritdoc/>
    public void FlushDirectory(string directory)
    {
        DiskFault fault = Begin(DiskCall.FlushDirectory, directory);
        DirectoryNode node = Directory(directory)
            ?? throw Failure(DiskError.NotFound, DiskCall.FlushDirectory, directory, "no such directory");
        if (fault == DiskFault.Fail)
        {
            FailFlush(node);
        }
        else if (fault == DiskFault.None && !FlushesLie)
        {
            MakeDurable(node, long.MaxValue);
            Sweep();
        }

        End(DiskCall.FlushDirectory, directory, fault);
    }

    /// <inheritdoc/>
    public IDisposable Lock(string file, string holder)
    {
        ArgumentNullException.ThrowIfNull(holder);
        DiskFault fault = Begin(DiskCall.Lock, file);
        End(DiskCall.Lock, file, fault);
        Inode inode = Find(file) is null ? Create(file) : Existing(file, DiskCall.Lock);
        if (_locks.TryGetValue(inode.Id, out string? other))
        {
            throw Failure(DiskError.Locked, DiskCall.Lock, file, $"held by {other}");
        }

        byte[] text = System.Text.Encoding.UTF8.GetBytes(holder);
        PutLength(inode, 0);
        PutData(inode, text, 0);
        _locks.Add(inode.Id, holder);
        return new SimulatedLock(this, inode);
    }

    internal void Unlock(SimulatedLock held, Inode inode)
    {
        if (held.Process == _process)
        {
            _locks.Remove(inode.Id);
        }
    }

    private List<string> List(DiskCall call, string directory, bool areDirectories)
    {
        DiskFault fault = Begin(call, directory);
        End(call, directory, fault);
        List<string> names = [];
        if (Directory(directory) is { } node)
        {
            foreach ((string name, Entry entry) in node.Visible)
            {
                if (entry.IsDirectory == areDirectories)
                {
                    names.Add(name);
                }
            }
        }

        return names;
    }

    private DirectoryNode Enter(DirectoryNode parent, string name, string wanted)
    {
        if (parent.Visible.TryGetValue(name, out Entry entry))
        {
            return entry.IsDirectory
                ? _directories[entry.Id]!
                : throw Failure(DiskError.Exists, DiskCall.CreateDirectory, wanted, $"{name} is a file");
        }

        EnsureSpace(BytesPerName, DiskCall.CreateDirectory, wanted);
        var node = new DirectoryNode(_directories.Count, parent.Path.Length == 0 ? name : $"{parent.Path}/{name}");
        _directories.Add(node);
        Change(parent, PendingKind.Link, name, "", new Entry(true, node.Id));
        return node;
    }

    private Inode Create(string file)
    {
        (DirectoryNode parent, string name) = ResolveParent(file, DiskCall.Create);
        if (parent.Visible.ContainsKey(name))
        {
            throw Failure(DiskError.Exists, DiskCall.Create, file, "file exists");
        }

        EnsureSpace(BytesPerName, DiskCall.Create, file);
        var inode = new Inode(_inodes.Count) { Path = file, VisibleNames = 1 };
        _inodes.Add(inode);
        Change(parent, PendingKind.Link, name, "", new Entry(false, inode.Id));
        return inode;
    }

    private void Move(string file, string newPath)
    {
        Inode inode = Existing(file, DiskCall.Rename);
        (DirectoryNode from, string name) = ResolveParent(file, DiskCall.Rename);
        (DirectoryNode to, string newName) = ResolveParent(newPath, DiskCall.Rename);
        if (to.Visible.TryGetValue(newName, out Entry replaced))
        {
            if (replaced.IsDirectory)
            {
                throw Failure(DiskError.Failed, DiskCall.Rename, newPath, "is a directory");
            }

            if (replaced.Id == inode.Id)
            {
                return;
            }

            _inodes[replaced.Id]!.VisibleNames--;
        }

        inode.Path = newPath;
        var entry = new Entry(false, inode.Id);
        if (from.Id == to.Id)
        {
            Change(from, PendingKind.Move, name, newName, entry);
            return;
        }

        PendingChange link = Change(to, PendingKind.Link, newName, "", entry);
        Change(from, PendingKind.Unlink, name, "", entry, link);
    }

    private PendingChange Change(
        DirectoryNode owner,
        PendingKind kind,
        string name,
        string newName,
        Entry entry,
        PendingChange? partner = null
    )
    {
        var change = new PendingChange
        {
            Serial = _nextSerial++,
            Kind = kind,
            Owner = owner.Id,
            Path = owner.Path,
            Name = name,
            NewName = newName,
            Entry = entry,
            Partner = partner,
        };
        DirectoryNode.Apply(owner.Visible, change);
        owner.Pending.Add(change);
        return change;
    }

    /// <summary>
    /// Makes a directory's pending name changes durable, up to serial number <paramref name="last"/>.
    /// </summary>
    /// <remarks>
    /// With an ordered journal, flushing the unlink half of a move also makes the link in the other directory durable.
    /// Otherwise this flush followed by a power loss would lose both names.
    /// </remarks>
    private void MakeDurable(DirectoryNode node, long last)
    {
        int count = 0;
        while (count < node.Pending.Count && node.Pending[count].Serial <= last)
        {
            PendingChange change = node.Pending[count++];
            DirectoryNode.Apply(node.Durable, change);
        }

        List<PendingChange> done = node.Pending.GetRange(0, count);
        node.Pending.RemoveRange(0, count);
        foreach (PendingChange change in done)
        {
            TakePartnerAlong(change);
        }
    }

    private void TakePartnerAlong(PendingChange unlink)
    {
        if (
            _options.Journal == JournalOrder.Ordered
            && unlink.Partner is { } link
            && _directories[link.Owner] is { } other
        )
        {
            MakeDurable(other, link.Serial);
        }
    }

    private Entry? Find(string path)
    {
        (DirectoryNode? parent, string name) = Parent(path);
        return parent is not null && parent.Visible.TryGetValue(name, out Entry entry) ? entry : null;
    }

    private Inode Existing(string file, DiskCall call) =>
        Find(file) switch
        {
            null => throw Failure(DiskError.NotFound, call, file, "no such file"),
            { IsDirectory: true } => throw Failure(DiskError.Failed, call, file, "is a directory"),
            { Id: int id } => _inodes[id]!,
        };

    private (DirectoryNode Parent, string Name) ResolveParent(string path, DiskCall call)
    {
        (DirectoryNode? parent, string name) = Parent(path);
        return (parent ?? throw Failure(DiskError.NotFound, call, path, "no such directory"), name);
    }

    private (DirectoryNode? Parent, string Name) Parent(string path)
    {
        string[] names = Split(path);
        if (names.Length == 0)
        {
            throw new ArgumentException("The path must name a file, not the data directory itself.", nameof(path));
        }

        return (Walk(names.AsSpan(..^1)), names[^1]);
    }

    private DirectoryNode? Directory(string path) => Walk(Split(path));

    private DirectoryNode? Walk(ReadOnlySpan<string> names)
    {
        DirectoryNode node = _directories[Root]!;
        foreach (string name in names)
        {
            if (!node.Visible.TryGetValue(name, out Entry entry) || !entry.IsDirectory)
            {
                return null;
            }

            node = _directories[entry.Id]!;
        }

        return node;
    }

    private static string[] Split(string path)
    {
        ArgumentNullException.ThrowIfNull(path);
        string[] names = path.Length == 0 ? [] : path.Split('/');
        foreach (string name in names)
        {
            if (name is "" or "." or "..")
            {
                throw new ArgumentException(
                    $"The path '{path}' must be relative to the data directory, and must not have empty, '.' or "
                        + "'..' segments.",
                    nameof(path)
                );
            }
        }

        return names;
    }
}
