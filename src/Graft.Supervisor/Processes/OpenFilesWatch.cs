using System.Collections.Concurrent;

namespace Graft.Supervisor;

/// <summary>
/// Scans the files that are open for writing every few seconds, to warn about outside writers of the run's databases
/// and about application files that are not replicated. The scan runs on a dedicated thread and allocates almost
/// nothing, to avoid delaying commits.
/// </summary>
internal sealed class OpenFilesWatch
{
    private const int PauseMilliseconds = 5000;

    // The maximum number of findings of each kind. An operator would not read more.
    private const int ReportsMax = 20;

    private readonly DatabaseFiles[] _databases;
    private readonly Action _wake;
    private readonly ConcurrentQueue<(Finding What, string Text)> _found = [];
    private readonly HashSet<(Finding What, string Text)> _reported = [];
    private readonly ProcessTree _tree = new();
    private readonly List<int> _descriptors = [];

    // Files inherited from the process that started the run, such as a log file. The application did not open them
    // itself.
    private readonly HashSet<FileIdentity> _inherited = [];

    /// <param name="databases">The run's databases.</param>
    /// <param name="wake">Called on another thread when there is a new finding.</param>
    internal OpenFilesWatch(DatabaseFiles[] databases, Action wake)
    {
        _databases = databases;
        _wake = wake;
        AddInherited();
    }

    /// <summary>The findings not yet reported. The consumer dequeues each after reporting it.</summary>
    internal ConcurrentQueue<(Finding What, string Text)> Found => _found;

    internal void Begin() => new Thread(Watch) { IsBackground = true, Name = "open files" }.Start();

    private void AddInherited()
    {
        Span<byte> path = stackalloc byte[ProcessFolder.PathMax];
        ProcessFolder.WritePath(path, Environment.ProcessId, "/fd"u8);
        ProcessFolder.ReadNumbers(path, _descriptors);
        foreach (int descriptor in _descriptors)
        {
            ProcessFolder.WritePath(path, Environment.ProcessId, "/fd/"u8, descriptor);
            if (Linux.TryExamine(path, isLink: false, out FileStatus file) && FindDatabase(file.Identity) is null)
            {
                _inherited.Add(file.Identity);
            }
        }
    }

    private void Watch()
    {
        while (true)
        {
            Thread.Sleep(PauseMilliseconds);
            _tree.Read();
            foreach (int process in _tree.Processes)
            {
                try
                {
                    Inspect(process);
                }
                catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
                {
                    // The process has exited or closed the file.
                }
            }
        }
    }

    private void Inspect(int process)
    {
        Span<byte> path = stackalloc byte[ProcessFolder.PathMax];
        bool isOfRun = _tree.IsDescendant(process);
        if (!isOfRun && (process == Environment.ProcessId || process == _tree.ParentOf(Environment.ProcessId)))
        {
            // Skip the supervisor, and the node that created the files.
            return;
        }

        ProcessFolder.WritePath(path, process, "/fd"u8);
        ProcessFolder.ReadNumbers(path, _descriptors);
        foreach (int descriptor in _descriptors)
        {
            ProcessFolder.WritePath(path, process, "/fd/"u8, descriptor);
            if (
                Linux.TryExamine(path, isLink: true, out FileStatus link)
                && link.IsOwnerWritable
                && Linux.TryExamine(path, isLink: false, out FileStatus file)
                && file is { Kind: FileKind.Regular, LinkCount: > 0, Length: > 0 }
            )
            {
                Inspect(process, descriptor, file.Identity, isOfRun);
            }
        }
    }

    private void Inspect(int process, int descriptor, FileIdentity file, bool isOfRun)
    {
        DatabaseFiles? database = FindDatabase(file);
        if (!isOfRun && database is not null)
        {
            string name = File.ReadAllText($"/proc/{process}/comm").Trim();
            Report(Finding.OutsideWriter, $"{process} {name} {database.Path}");
        }
        else if (isOfRun && database is null && !_inherited.Contains(file))
        {
            ReportOther(process, descriptor);
        }
    }

    private void ReportOther(int process, int descriptor)
    {
        string path = $"/proc/{process}/fd/{descriptor}";
        if (new FileInfo(path).LinkTarget is not { } name || IsPartOfDatabase(name))
        {
            return;
        }

        if (IsDatabase(path))
        {
            Report(Finding.OtherDatabase, name);
        }
        else if (Path.GetDirectoryName(name) is { } folder && !IsReported(folder))
        {
            Report(Finding.OtherFolder, folder);
        }
    }

    // Sidecar files are skipped, because the application also has the database itself open.
    private static bool IsPartOfDatabase(string name) =>
        name.EndsWith("-wal", StringComparison.Ordinal)
        || name.EndsWith("-shm", StringComparison.Ordinal)
        || name.EndsWith("-journal", StringComparison.Ordinal);

    private bool IsDatabase(string path)
    {
        ReadOnlySpan<byte> beginning = "SQLite format 3\0"u8;
        Span<byte> start = stackalloc byte[beginning.Length];
        using var found = new FoundFile(path);
        if (found.Status.Kind != FileKind.Regular || FindDatabase(found.Status.Identity) is not null)
        {
            return false;
        }

        int file = found.Open(0);
        bool isRead = Linux.TryRead(file, start, 0);
        Linux.Call(SystemCall.Close, file);
        return isRead && start.SequenceEqual(beginning);
    }

    private DatabaseFiles? FindDatabase(FileIdentity file)
    {
        foreach (DatabaseFiles database in _databases)
        {
            if (database.Has(file))
            {
                return database;
            }
        }

        return null;
    }

    // Reporting a directory covers its subdirectories.
    private bool IsReported(string folder)
    {
        for (string? above = folder; above is not null; above = Path.GetDirectoryName(above))
        {
            if (_reported.Contains((Finding.OtherFolder, above)))
            {
                return true;
            }
        }

        return false;
    }

    private void Report(Finding kind, string text)
    {
        if (!_reported.Contains((kind, text)) && _reported.Count(earlier => earlier.What == kind) < ReportsMax)
        {
            _reported.Add((kind, text));
            _found.Enqueue((kind, text));
            _wake();
        }
    }
}
