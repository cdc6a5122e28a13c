namespace Graft.Run.Supervisor;

/// <summary>A descriptor through which a process can write to a regular file without being intercepted.</summary>
/// <param name="Descriptor">The descriptor's number.</param>
/// <param name="File">The file's status.</param>
internal readonly record struct UntrackedWriter(int Descriptor, FileStatus File)
{
    /// <summary>Lists the descriptors of a process.</summary>
    /// <param name="process">The process.</param>
    /// <param name="isInRun">Whether the process runs under the filter.</param>
    /// <param name="roots">Limits the search of other processes, whose file systems may be unresponsive.</param>
    internal static List<UntrackedWriter> List(int process, bool isInRun, RunRoots roots)
    {
        Span<byte> target = stackalloc byte[CallerPath.LengthMax];
        Span<byte> path = stackalloc byte[ProcessFolder.PathMax];
        List<UntrackedWriter> found = [];
        foreach (int descriptor in ProcessFolder.ListNumbers(process, "/fd"u8))
        {
            ProcessFolder.WritePath(path, process, "/fd/"u8, descriptor);
            if (
                (
                    isInRun
                        ? !TrackedDescriptors.ReportsAllWrites(descriptor)
                        : roots.Contains(target[..Math.Max(0, Linux.ReadLink(path, target))])
                )
                && Linux.TryExamine(path, isLink: true, out FileStatus link)
                && link.IsOwnerWritable
                && Linux.TryExamine(path, isLink: false, out FileStatus file)
                && file.Kind == FileKind.Regular
            )
            {
                found.Add(new UntrackedWriter(descriptor, file));
            }
        }

        return found;
    }
}
