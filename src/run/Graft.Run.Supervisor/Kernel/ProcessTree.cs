using System.Diagnostics;

namespace Graft.Run.Supervisor;

/// <summary>
/// A snapshot of the machine's processes that identifies the descendants of this one. No cgroups are needed: the
/// supervisor adopts orphaned descendants (PR_SET_CHILD_SUBREAPER), so none can leave its tree.
/// </summary>
internal sealed class ProcessTree
{
    private readonly List<int> _processes = [];
    private readonly Dictionary<int, int> _parents = [];

    internal IReadOnlyList<int> Processes => _processes;

    internal static void AdoptOrphans()
    {
        const int SetSubreaper = 36;
        Linux.Call(SystemCall.ProcessControl, SetSubreaper, 1);
    }

    /// <summary>Sends a signal to all descendants of this process and returns their number.</summary>
    internal static int Signal(int signal) => Signal(_ => signal);

    /// <summary>
    /// Asks all descendants to exit, and returns their number. Those that ignore the signal get SIGTERM instead, such
    /// as a shell's background jobs, which start with SIGINT and SIGQUIT ignored.
    /// </summary>
    internal static int Stop(int signal)
    {
        var status = new CallerStatus();
        return Signal(process => status.TryRead(process) && status.Ignores(signal) ? Linux.Terminate : signal);
    }

    private static int Signal(Func<int, int> chooseSignal)
    {
        var tree = new ProcessTree();
        tree.Read();
        int count = 0;
        foreach (int process in tree.Processes)
        {
            if (tree.IsDescendant(process))
            {
                Linux.Call(SystemCall.Kill, process, chooseSignal(process));
                count++;
            }
        }

        return count;
    }

    /// <summary>
    /// Kills all descendants, including any that they start in the meantime. Gives up after two seconds.
    /// </summary>
    internal static void End()
    {
        long deadline = Stopwatch.GetTimestamp() + (2 * Stopwatch.Frequency);
        while (Signal(Linux.Kill) > 0 && Stopwatch.GetTimestamp() < deadline)
        {
            Thread.Sleep(1);
        }
    }

    /// <summary>Refreshes the snapshot.</summary>
    internal void Read()
    {
        ProcessFolder.ReadNumbers("/proc\0"u8, _processes);
        _parents.Clear();
        foreach (int process in _processes)
        {
            _parents[process] = ProcessFolder.ReadParent(process);
        }
    }

    internal int ParentOf(int process) => _parents.GetValueOrDefault(process);

    internal bool IsDescendant(int process)
    {
        for (int depth = 0; depth < _parents.Count && _parents.TryGetValue(process, out int parent); depth++)
        {
            if (parent == Environment.ProcessId)
            {
                return true;
            }

            process = parent;
        }

        return false;
    }
}
