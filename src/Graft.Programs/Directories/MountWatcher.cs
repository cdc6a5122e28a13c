using Graft.DatabasePages;
using Microsoft.Win32.SafeHandles;

namespace Graft.Programs;

/// <summary>Reports the mounts and unmounts below the roots. Not thread-safe.</summary>
/// <remarks>
/// inotify reports no mount, and reports an unmount only when the whole file system ends, which excludes bind mounts.
/// An open mount table has a priority event after each change (proc_pid_mounts(5)).
/// </remarks>
/// <param name="findTreePath">Translates an absolute path below a root, and returns null for any other.</param>
internal sealed class MountWatcher(Func<byte[], TreePath?> findTreePath) : IDisposable
{
    private readonly SafeFileHandle _table = File.OpenHandle(Mount.TablePath);
    private Mount[] _known = Mount.List();
    private HashSet<TreePath>? _points;

    public void Dispose() => _table.Dispose();

    /// <inheritdoc cref="IFileWatcher.IsMountPoint"/>
    internal bool IsMountPoint(TreePath path) =>
        (_points ??= [.. _known.Select(mount => findTreePath(mount.Point)).OfType<TreePath>()]).Contains(path);

    /// <inheritdoc cref="IFileWatcher.Drain"/>
    internal void Drain(List<FileEvent> events)
    {
        if (!_table.IsClosed && FileCalls.HasPriorityEvent((int)_table.DangerousGetHandle()))
        {
            Mount[] current = Mount.List();
            events.AddRange(Compare(_known, current, findTreePath));
            (_known, _points) = (current, null);
        }
    }

    /// <summary>Lists the differences between two mount tables. A renamed mount point isn't one.</summary>
    internal static FileEvent[] Compare(Mount[] before, Mount[] after, Func<byte[], TreePath?> findTreePath)
    {
        return [.. Missing(before, after, FileEventKind.Unmounted), .. Missing(after, before, FileEventKind.Mounted)];

        IEnumerable<FileEvent> Missing(Mount[] these, Mount[] others, FileEventKind kind) =>
            these
                .ExceptBy(
                    others.Select(static each => each.Identity),
                    static each => each.Identity,
                    StringComparer.Ordinal
                )
                .Select(mount => findTreePath(mount.Point))
                .OfType<TreePath>()
                .Select(path => new FileEvent(kind, IFileWatcher.Missing, path.Bytes.ToArray(), IsDirectory: true, 0));
    }
}
