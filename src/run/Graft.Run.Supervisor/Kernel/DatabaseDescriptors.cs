namespace Graft.Run.Supervisor;

/// <summary>
/// Distinguishes the descriptors that the supervisor has opened for a database or candidate from all others, such as
/// one that an application keeps from <c>mkstemp</c>.
/// </summary>
internal static class DatabaseDescriptors
{
    /// <summary>
    /// O_ASYNC, which marks such a descriptor and its duplicates. In an open, the flag has no effect (BUGS in open(2)),
    /// but /proc shows it.
    /// </summary>
    internal const int Mark = 0x2000;

    /// <summary>Returns whether a descriptor with these status flags may belong to a SQLite connection.</summary>
    internal static bool IsConnection(int flags) => (flags & (Mark | Linux.ReadWrite)) == (Mark | Linux.ReadWrite);

    /// <summary>Counts the run's connections that can write to a main file.</summary>
    internal static int CountConnections(FileIdentity file) => CountInRun(file, IsConnection);

    /// <summary>Returns whether a process can write to a file through a descriptor without the mark.</summary>
    internal static bool HasOtherWriter(int process, FileIdentity file) => Count(process, file, IsOtherWriter) > 0;

    /// <summary>Returns whether any process of the run can write to a file in that way.</summary>
    internal static bool HasOtherWriterInRun(FileIdentity file) => CountInRun(file, IsOtherWriter) > 0;

    private static bool IsOtherWriter(int flags) =>
        (flags & Mark) == 0 && (flags & (Linux.WriteOnly | Linux.ReadWrite)) != 0;

    private static int CountInRun(FileIdentity file, Predicate<int> hasFlags)
    {
        var tree = new ProcessTree();
        tree.Read();
        return tree.Processes.Where(tree.IsDescendant).Sum(process => Count(process, file, hasFlags));
    }

    private static int Count(int process, FileIdentity file, Predicate<int> hasFlags) =>
        ProcessFolder
            .ListNumbers(process, "/fd"u8)
            .Count(descriptor =>
                ProcessFolder.TryExamine(process, descriptor, out FileStatus open)
                && open.Identity == file
                && ProcessFolder.TryReadPosition(process, descriptor, out _, out int flags)
                && hasFlags(flags)
            );
}
