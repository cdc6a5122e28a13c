namespace Graft.Run.Supervisor;

/// <summary>Serves the node's requests to wait for running calls, and to pause the application for a capture.</summary>
/// <param name="running">The calls that may not have ended.</param>
/// <param name="stops">Stops threads.</param>
/// <param name="databases">The databases, whose commits a pause holds in any case.</param>
/// <param name="roots">The replicated directories.</param>
/// <param name="node">The connection to the node.</param>
internal sealed class ProgramPause(
    RunningCalls running,
    ThreadStops stops,
    IGuardedDatabases databases,
    RunRoots roots,
    NodeSocket node
)
{
    // A parent in vfork can't stop while its child is paused. The node validates each capture in any case.
    private const int StopMilliseconds = 200;

    private readonly Queue<(ulong Number, long Begun)> _requests = [];
    private readonly List<int> _stopping = [];
    private readonly CallerPath _path = new();
    private long _stopDeadline;

    /// <summary>Whether intercepted calls must wait.</summary>
    internal bool IsPaused { get; private set; }

    /// <summary>Whether <see cref="Poll"/> needs to run soon.</summary>
    internal bool HasRequests => _requests.Count > 0;

    /// <summary>Replies to a request once the calls that are running now have ended.</summary>
    internal void Settle(ulong number) => _requests.Enqueue((number, running.Begun));

    /// <summary>Holds further calls. If repeated, also stops the processes whose writes aren't intercepted.</summary>
    internal void Pause()
    {
        if (IsPaused)
        {
            StopUntrackedWriters();
        }

        IsPaused = true;
    }

    internal void Resume()
    {
        IsPaused = false;
        _stopping.Clear();
        stops.Hold(false);
    }

    /// <summary>Sends the replies that are due.</summary>
    /// <param name="held">The suspended calls, whose threads can't stop and needn't.</param>
    internal void Poll(IEnumerable<Notification> held)
    {
        _stopping.RemoveAll(thread =>
            Environment.TickCount64 > _stopDeadline
            || !ProcessFolder.IsActive(thread)
            || held.Any(call => call.Process == thread)
        );
        while (_stopping.Count == 0 && HasRequests && running.HaveEnded(_requests.Peek().Begun))
        {
            node.SendReply(_requests.Dequeue().Number, null);
        }
    }

    private void StopUntrackedWriters()
    {
        Span<byte> path = stackalloc byte[ProcessFolder.PathMax];
        List<int> threads = [];
        var tree = new ProcessTree();
        tree.Read();
        stops.Hold(true);
        foreach (int process in tree.Processes.Where(tree.IsDescendant).Where(HasUntrackedWriter))
        {
            ProcessFolder.WritePath(path, process, "/task"u8);
            ProcessFolder.ReadNumbers(path, threads);

            // A thread in an intercepted call, such as a commit, stops when the supervisor responds.
            foreach (int thread in threads)
            {
                bool isActive = ProcessFolder.IsActive(thread);
                if (stops.TryRequest(thread) && isActive)
                {
                    _stopping.Add(thread);
                }
            }
        }

        _stopDeadline = Environment.TickCount64 + StopMilliseconds;
    }

    private bool HasUntrackedWriter(int process) =>
        UntrackedWriter
            .List(process, isInRun: true, roots)
            .Exists(writer =>
                !(databases.TryFind(writer.File.Identity, out int database, out _) && databases.IsPromoted(database))
                && _path.TryResolveDescriptor(process, writer.Descriptor, writer.File)
                && roots.IsReplicated(_path.Real)
                && DatabasePath.Split(_path.Real, out _) != FileRole.Shared
            );
}
