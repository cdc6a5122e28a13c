using System.Buffers.Binary;
using Graft.Run.Files;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>Reports changes in directories through inotify(7).</summary>
/// <remarks>
/// Nothing waits on the descriptor, because every write to a database's WAL would wake a thread. The owner polls.
/// </remarks>
internal sealed class InotifyWatcher : IFileWatcher
{
    private const int HeaderBytes = 16;
    private const uint IsDirectory = 0x40000000;

    // IN_MODIFY, IN_ATTRIB, IN_CLOSE_WRITE, IN_MOVED_FROM, IN_MOVED_TO, IN_CREATE, IN_DELETE and IN_EXCL_UNLINK.
    private const int Mask = 0x2 | 0x4 | 0x8 | 0x40 | 0x80 | 0x100 | 0x200 | 0x4000000;

    // IN_MODIFY, IN_ATTRIB and IN_CLOSE_WRITE. IN_EXCL_UNLINK would hide the writes through a name that is gone.
    private const int FileMask = 0x2 | 0x4 | 0x8;

    private readonly LinuxLocalTree _tree;
    private readonly byte[] _buffer = new byte[64 << 10];
    private readonly MountWatcher _mounts;
    private int _descriptor;

    internal InotifyWatcher(LinuxLocalTree tree)
    {
        _mounts = new MountWatcher(tree.FindTreePath);
        (_tree, _descriptor) = (tree, FileCalls.CreateWatcher());
        if (_descriptor < 0)
        {
            string reason = Linux.Describe(Linux.Error);
            _mounts.Dispose();
            throw new IOException(
                $"Could not watch the application's directories (inotify_init): {reason}. "
                    + "Raise the limit with sysctl fs.inotify.max_user_instances."
            );
        }
    }

    public void Dispose()
    {
        _mounts.Dispose();
        if (_descriptor >= 0)
        {
            FileCalls.Close(_descriptor);
            _descriptor = -1;
        }
    }

    public int Watch(TreePath directory)
    {
        using LinuxLocalTree.Descriptor opened = _tree.OpenDirectory(directory);
        if (!opened.IsValid)
        {
            return IFileWatcher.Missing;
        }

        int watch = FileCalls.AddWatch(_descriptor, opened.Number, Mask);
        return watch >= 0 ? watch
            : Linux.Error == FileCalls.NoSpace ? IFileWatcher.LimitReached
            : FileCalls.IsMissing ? IFileWatcher.Missing
            : throw _tree.Failure("watch", directory);
    }

    public int Watch(ILocalFile file) =>
        FileCalls.AddWatch(_descriptor, ((LinuxFile)file).Descriptor, FileMask) is >= 0 and int watch
            ? watch
            : IFileWatcher.LimitReached;

    public void Unwatch(int watch) => FileCalls.RemoveWatch(_descriptor, watch);

    public bool IsMountPoint(TreePath path) => _mounts.IsMountPoint(path);

    public void Drain(List<FileEvent> events)
    {
        // A read that leaves room for another event has emptied the queue.
        int length;
        do
        {
            length = Math.Max(0, FileCalls.Read(_descriptor, _buffer));
            for (ReadOnlySpan<byte> rest = _buffer.AsSpan(0, length); !rest.IsEmpty; )
            {
                uint mask = BinaryPrimitives.ReadUInt32LittleEndian(rest[4..]);
                ReadOnlySpan<byte> name = rest.Slice(HeaderBytes, BinaryPrimitives.ReadInt32LittleEndian(rest[12..]));
                if (KindOf(mask & ~IsDirectory) is { } kind)
                {
                    events.Add(
                        new FileEvent(
                            kind,
                            BinaryPrimitives.ReadInt32LittleEndian(rest),
                            name.TrimEnd((byte)0).ToArray(),
                            (mask & IsDirectory) != 0,
                            BinaryPrimitives.ReadUInt32LittleEndian(rest[8..])
                        )
                    );
                }

                rest = rest[(HeaderBytes + name.Length)..];
            }
        } while (_buffer.Length - length <= HeaderBytes + TreePath.NameBytesMax + 1);
        _mounts.Drain(events);
    }

    // A truncation that also changes the mode has both IN_MODIFY and IN_ATTRIB.
    private static FileEventKind? KindOf(uint mask) =>
        (mask & 0x2) != 0
            ? FileEventKind.Modified
            : mask switch
            {
                0x4 => FileEventKind.AttributesChanged,
                0x8 => FileEventKind.Closed,
                0x40 => FileEventKind.MovedFrom,
                0x80 => FileEventKind.MovedTo,
                0x100 => FileEventKind.Created,
                0x200 => FileEventKind.Deleted,
                0x4000 => FileEventKind.Overflow,
                0x8000 => FileEventKind.WatchRemoved,
                _ => null,
            };
}
