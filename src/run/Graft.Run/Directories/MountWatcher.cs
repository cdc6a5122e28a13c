using System.Text;
using Graft.Run.Files;
using Graft.Run.Supervisor;
using Microsoft.Win32.SafeHandles;

namespace Graft.Run;

/// <summary>Reports the mounts and unmounts below the roots. Not thread-safe.</summary>
/// <remarks>
/// inotify reports no mount, and reports an unmount only when the whole file system ends, which excludes bind mounts.
/// An open mount table has a priority event after each change (proc_pid_mounts(5)).
/// </remarks>
/// <param name="findTreePath">Translates an absolute path below a root, and returns null for any other.</param>
internal sealed class MountWatcher(Func<byte[], TreePath?> findTreePath) : IDisposable
{
    private readonly SafeFileHandle _table = File.OpenHandle(MountTable.OwnPath);
    private MountTable _known = MountTable.ReadOwn();
    private HashSet<TreePath>? _points;

    public void Dispose() => _table.Dispose();

    /// <inheritdoc cref="IFileWatcher.IsMountPoint"/>
    internal bool IsMountPoint(TreePath path) =>
        (_points ??= [.. _known.Mounts.Select(mount => findTreePath(PointOf(mount))).OfType<TreePath>()]).Contains(
            path
        );

    /// <inheritdoc cref="IFileWatcher.Drain"/>
    internal void Drain(List<FileEvent> events)
    {
        if (!_table.IsClosed && FileCalls.HasPriorityEvent((int)_table.DangerousGetHandle()))
        {
            MountTable current = MountTable.ReadOwn();
            events.AddRange(Compare(_known, current, findTreePath));
            (_known, _points) = (current, null);
        }
    }

    /// <summary>Lists the differences between two mount tables. A renamed mount point isn't one.</summary>
    internal static FileEvent[] Compare(MountTable before, MountTable after, Func<byte[], TreePath?> findTreePath)
    {
        return [.. Missing(before, after, FileEventKind.Unmounted), .. Missing(after, before, FileEventKind.Mounted)];

        IEnumerable<FileEvent> Missing(MountTable these, MountTable others, FileEventKind kind) =>
            these
                .Mounts.ExceptBy(others.Mounts.Select(IdentityOf), IdentityOf)
                .Select(mount => findTreePath(PointOf(mount)))
                .OfType<TreePath>()
                .Select(path => new FileEvent(kind, IFileWatcher.Missing, path.Bytes.ToArray(), IsDirectory: true, 0));
    }

    private static (string, ulong, string) IdentityOf(Mount mount) => (mount.Id, mount.Device, mount.Root);

    private static byte[] PointOf(Mount mount) => Encoding.Latin1.GetBytes(mount.Point is "" ? "/" : mount.Point);
}
