using System.Diagnostics;
using Graft.DatabasePages;
using Graft.Supervisor;

namespace Graft.Programs;

/// <summary>Looks in /proc for a descriptor through which a process can write to a file. Thread-safe.</summary>
internal sealed class WriterSearch
{
    // A search of all processes may take this share of the time, because commits can be waiting for it.
    private const int PauseFactor = 50;

    private long _nextFullSearch;

    /// <inheritdoc cref="ILocalTree.FindWriter"/>
    internal FileWriter? Find(in FileCalls.RawStatus file, FileWriter known)
    {
        if (known.Process != 0)
        {
            return known.Descriptor >= 0 && IsWriter(file, known) ? known : FindInProcess(file, known.Process);
        }

        long started = Stopwatch.GetTimestamp();
        if (started < Volatile.Read(ref _nextFullSearch))
        {
            return null;
        }

        List<int> processes = [];
        ProcessFolder.ReadNumbers("/proc\0"u8, processes);
        FileWriter? found = null;
        for (int i = processes.Count - 1; i >= 0 && found is null; i--)
        {
            found = FindInProcess(file, processes[i]);
        }

        Volatile.Write(ref _nextFullSearch, started + ((Stopwatch.GetTimestamp() - started) * PauseFactor));
        return found;
    }

    /// <summary>Lists the writable descriptors of a process, or with 0 of all processes, and their files.</summary>
    internal static List<(FileWriter Writer, FileCalls.RawStatus File)> List(int process)
    {
        Span<byte> path = stackalloc byte[ProcessFolder.PathMax];
        List<(FileWriter Writer, FileCalls.RawStatus File)> found = [];
        List<int> processes = [process];
        List<int> descriptors = [];
        if (process == 0)
        {
            ProcessFolder.ReadNumbers("/proc\0"u8, processes);
        }

        foreach (int each in processes)
        {
            ProcessFolder.WritePath(path, each, "/fd"u8);
            ProcessFolder.ReadNumbers(path, descriptors);
            foreach (FileWriter writer in descriptors.Select(descriptor => new FileWriter(each, descriptor)))
            {
                if (TryExamine(writer, out FileCalls.RawStatus file) && file.Kind == LocalKind.File)
                {
                    found.Add((writer, file));
                }
            }
        }

        return found;
    }

    /// <summary>Returns false if a descriptor lacks <c>O_APPEND</c>. A closed one can't overwrite data.</summary>
    internal static bool IsAppend(FileWriter writer) =>
        !ProcessFolder.TryReadPosition(writer.Process, writer.Descriptor, out _, out int flags)
        || (flags & Linux.Append) != 0;

    private static FileWriter? FindInProcess(in FileCalls.RawStatus file, int process)
    {
        Span<byte> path = stackalloc byte[ProcessFolder.PathMax];
        List<int> descriptors = [];
        ProcessFolder.WritePath(path, process, "/fd"u8);
        ProcessFolder.ReadNumbers(path, descriptors);
        for (int i = descriptors.Count - 1; i >= 0; i--)
        {
            if (IsWriter(file, new FileWriter(process, descriptors[i])))
            {
                return new FileWriter(process, descriptors[i]);
            }
        }

        return null;
    }

    private static bool IsWriter(in FileCalls.RawStatus file, FileWriter candidate) =>
        TryExamine(candidate, out FileCalls.RawStatus target) && target.IsSameFile(file);

    // The mode of the link itself shows how the file was opened. Checking that first also avoids most stat calls on
    // unrelated file systems, which may be slow.
    private static bool TryExamine(FileWriter candidate, out FileCalls.RawStatus target)
    {
        const uint OwnerWrites = 0x80;
        target = default;
        Span<byte> path = stackalloc byte[ProcessFolder.PathMax];
        ProcessFolder.WritePath(path, candidate.Process, "/fd/"u8, candidate.Descriptor);
        path = path[..path.IndexOf((byte)0)];
        return FileCalls.Stat(FileCalls.WorkingDirectory, path, follows: false, out FileCalls.RawStatus link) == 0
            && (link.Mode & OwnerWrites) != 0
            && FileCalls.Stat(FileCalls.WorkingDirectory, path, follows: true, out target) == 0;
    }
}
