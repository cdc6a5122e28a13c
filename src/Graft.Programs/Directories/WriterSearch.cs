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

    // The mode of the link itself shows how the file was opened. Checking that first also avoids most stat calls on
    // unrelated file systems, which may be slow.
    private static bool IsWriter(in FileCalls.RawStatus file, FileWriter candidate)
    {
        const uint OwnerWrites = 0x80;
        Span<byte> path = stackalloc byte[ProcessFolder.PathMax];
        ProcessFolder.WritePath(path, candidate.Process, "/fd/"u8, candidate.Descriptor);
        path = path[..path.IndexOf((byte)0)];
        return FileCalls.Stat(FileCalls.WorkingDirectory, path, follows: false, out FileCalls.RawStatus link) == 0
            && (link.Mode & OwnerWrites) != 0
            && FileCalls.Stat(FileCalls.WorkingDirectory, path, follows: true, out FileCalls.RawStatus target) == 0
            && target.IsSameFile(file);
    }
}
