using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>Fails the calls that Graft can't support, and explains each failure to the operator.</summary>
/// <param name="listener">The source of the calls.</param>
/// <param name="node">Receives the explanations.</param>
internal sealed class CallRefusals(CallListener listener, NodeSocket node)
{
    private const int LimitationsMax = 20;

    private readonly HashSet<string> _limitations = new(StringComparer.Ordinal);

    /// <summary>The number of calls that would have modified a database in an unsupported way.</summary>
    internal long Count { get; private set; }

    /// <summary>Reports a limitation once, in the log and in <c>graft doctor</c>.</summary>
    internal void Report(string limitation)
    {
        if (_limitations.Count < LimitationsMax && _limitations.Add(limitation))
        {
            node.SendFound(Finding.Limitation, limitation);
        }
    }

    /// <summary>Refuses a change that bypasses SQLite.</summary>
    internal void RefuseChange(in Notification call, string database, string method) =>
        Refuse(call, $"modify {database} with {method}", "Modify the database only through SQLite.");

    /// <summary>Refuses to remove or replace a database that is in use.</summary>
    internal void RefuseReplacement(in Notification call, ReadOnlySpan<byte> path) =>
        Refuse(
            call,
            $"replace, delete, truncate or hard-link {Encoding.UTF8.GetString(path)}, which belongs to a database or "
                + "contains one",
            "Close all connections to the database first, or modify the database through SQLite."
        );

    /// <summary>Refuses to remove or replace a link or directory that leads to replicated files.</summary>
    internal void RefuseRedirection(in Notification call, ReadOnlySpan<byte> path) =>
        Refuse(
            call,
            $"replace or delete {Encoding.UTF8.GetString(path)}, which leads to replicated files",
            "Stop graft run on this machine to make the change."
        );

    /// <summary>Fails a commit with <c>disk I/O error</c>. The node reports the reason.</summary>
    internal void RefuseCommit(in Notification call, string reason)
    {
        Count++;
        node.SendFound(Finding.Refusal, reason);
        listener.Finish(call.Id, Linux.InputOutput);
    }

    /// <summary>Fails a call that may refer to a database, of a process that the supervisor can't inspect.</summary>
    internal void RefuseHidden(in Notification call, int error)
    {
        listener.Finish(call.Id, error);
        Report(
            "Graft can't inspect one of the application's processes, usually because the process runs as a different "
                + "user. That process can't write to SQLite databases, or open other files as SQLite does, which also "
                + "stops MariaDB. Run all processes as the same user with --run-as, or give the container the "
                + "SYS_PTRACE capability."
        );
    }

    internal void RefuseArchitecture(in Notification call)
    {
        listener.Finish(call.Id, Linux.NoSystemCall);
        Report("The application started a 32-bit executable, which graft run doesn't support. Use a 64-bit build.");
    }

    private void Refuse(in Notification call, string action, string remedy)
    {
        Count++;
        listener.Finish(call.Id, Linux.Busy);
        node.Log(
            LogLevel.Warning,
            $"Process {call.Process} tried to {action}. That can't be replicated, so the call failed with "
                + $"\"Device or resource busy\". {remedy}"
        );
    }
}
