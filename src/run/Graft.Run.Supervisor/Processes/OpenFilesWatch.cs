using System.Collections.Concurrent;

namespace Graft.Run.Supervisor;

/// <summary>
/// Scans the files that are open for writing every few seconds, to warn about outside writers of the run's databases.
/// The scan runs on a dedicated thread and allocates almost nothing, to avoid delaying commits.
/// </summary>
/// <param name="findDatabase">Returns the path of the database that a file belongs to, or null. Thread-safe.</param>
/// <param name="wake">Called on another thread when there is a new finding.</param>
internal sealed class OpenFilesWatch(Func<FileIdentity, string?> findDatabase, Action wake)
{
    private const int PauseMilliseconds = 5000;

    // The maximum number of findings. An operator would not read more.
    private const int ReportsMax = 20;

    private readonly HashSet<string> _reported = new(StringComparer.Ordinal);
    private readonly ProcessTree _tree = new();
    private readonly List<int> _descriptors = [];

    /// <summary>The texts of the <see cref="Finding.OutsideWriter"/> findings that are not yet reported.</summary>
    internal ConcurrentQueue<string> Found { get; } = [];

    internal void Begin() => new Thread(Watch) { IsBackground = true, Name = "open files" }.Start();

    private void Watch()
    {
        while (_reported.Count < ReportsMax)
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
                    // The process has exited.
                }
            }
        }
    }

    private void Inspect(int process)
    {
        // Skip the application, the supervisor, and the node that created the files.
        if (
            _tree.IsDescendant(process)
            || process == Environment.ProcessId
            || process == _tree.ParentOf(Environment.ProcessId)
        )
        {
            return;
        }

        Span<byte> path = stackalloc byte[ProcessFolder.PathMax];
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
                && findDatabase(file.Identity) is { } database
            )
            {
                Report($"{process} {File.ReadAllText($"/proc/{process}/comm").Trim()} {database}");
            }
        }
    }

    private void Report(string text)
    {
        if (_reported.Count < ReportsMax && _reported.Add(text))
        {
            Found.Enqueue(text);
            wake();
        }
    }
}
