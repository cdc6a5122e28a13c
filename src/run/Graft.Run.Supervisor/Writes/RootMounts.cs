using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Graft.Run.Supervisor;

/// <summary>Relates paths outside the replicated directories to the mounts of those directories.</summary>
/// <remarks>A file's <c>st_dev</c> can't do that, because it varies within Btrfs and OverlayFS.</remarks>
/// <param name="roots">The replicated directories.</param>
internal sealed unsafe class RootMounts(RunRoots roots) : IDisposable
{
    private readonly SafeFileHandle _changes = File.OpenHandle(MountTable.OwnPath);
    private readonly FileIdentity _namespace = ProcessFolder.ReadMountNamespace(Environment.ProcessId);
    private MountTable? _own;

    public void Dispose() => _changes.Dispose();

    /// <summary>
    /// Returns the replicated path that a thread's path means, directly or through a bind mount, or else nothing.
    /// </summary>
    internal ReadOnlySpan<byte> FindReplicated(int thread, ReadOnlySpan<byte> path, bool isDirectory = false)
    {
        if (roots.IsReplicated(path, isDirectory))
        {
            return path;
        }

        MountTable own = ReadOwn();
        IEnumerable<string> paths = Locate(thread, path, own) is { } file ? own.ListPaths(file) : [];
        return paths
            .Select(static each => Encoding.Latin1.GetBytes(each))
            .FirstOrDefault(each => roots.IsReplicated(each, isDirectory));
    }

    /// <summary>Returns false if the file system of a thread's path certainly has no replicated files.</summary>
    internal bool MayShareFileSystem(int thread, ReadOnlySpan<byte> path)
    {
        MountTable own = ReadOwn();
        return Locate(thread, path, own)?.Device is not { } device
            || roots.RealPaths.Any(root => (own.Locate(Encoding.Latin1.GetString(root))?.Device ?? device) == device)
            || own.Mounts.Exists(each => each.Device == device && roots.Contains(Encoding.Latin1.GetBytes(each.Point)));
    }

    private (ulong Device, string Path)? Locate(int thread, ReadOnlySpan<byte> path, MountTable own)
    {
        MountTable table = ProcessFolder.ReadMountNamespace(thread) == _namespace ? own : MountTable.Read(thread);
        return table.Locate(Encoding.Latin1.GetString(path));
    }

    private MountTable ReadOwn()
    {
        // struct pollfd with POLLPRI, which reports a change once (mounts_poll in fs/proc_namespace.c).
        int* request = stackalloc int[] { (int)_changes.DangerousGetHandle(), 2 };
        if (Linux.Call(SystemCall.Poll, (nint)request, 1, 0) != 0 || _own is not { Mounts.Count: > 0 })
        {
            _own = MountTable.Read(Environment.ProcessId);
        }

        return _own;
    }
}
