using Graft.Run.Files;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>Looks in /proc for the files that processes can write to.</summary>
internal static class WriterSearch
{
    /// <summary>Lists the regular file of each writable descriptor of all processes.</summary>
    internal static List<FileCalls.RawStatus> List()
    {
        Span<byte> path = stackalloc byte[ProcessFolder.PathMax];
        List<FileCalls.RawStatus> found = [];
        List<int> processes = [];
        List<int> descriptors = [];
        ProcessFolder.ReadNumbers("/proc\0"u8, processes);
        foreach (int process in processes)
        {
            ProcessFolder.WritePath(path, process, "/fd"u8);
            ProcessFolder.ReadNumbers(path, descriptors);
            foreach (int descriptor in descriptors)
            {
                if (TryExamine(process, descriptor, out FileCalls.RawStatus file) && file.Kind == LocalKind.File)
                {
                    found.Add(file);
                }
            }
        }

        return found;
    }

    // The mode of the link itself shows how the file was opened. Checking that first also avoids most stat calls on
    // unrelated file systems, which may be slow.
    private static bool TryExamine(int process, int descriptor, out FileCalls.RawStatus target)
    {
        const uint OwnerWrites = 0x80;
        target = default;
        Span<byte> path = stackalloc byte[ProcessFolder.PathMax];
        ProcessFolder.WritePath(path, process, "/fd/"u8, descriptor);
        path = path[..path.IndexOf((byte)0)];
        return FileCalls.Stat(FileCalls.WorkingDirectory, path, follows: false, out FileCalls.RawStatus link) == 0
            && (link.Mode & OwnerWrites) != 0
            && FileCalls.Stat(FileCalls.WorkingDirectory, path, follows: true, out target) == 0;
    }
}
