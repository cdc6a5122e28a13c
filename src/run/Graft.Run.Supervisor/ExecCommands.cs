using System.Net.Sockets;

namespace Graft.Run.Supervisor;

/// <summary>
/// The commands that users run alongside the application with <c>graft exec</c>. Used by one thread, which never waits
/// for a command: each client is served on a separate thread.
/// </summary>
/// <remarks>
/// A command's success is reported only after its changes are replicated. Commits are held anyway, but a command such
/// as <c>cp</c> puts databases and other files in place without one.
/// </remarks>
/// <param name="processes">Starts the commands.</param>
/// <param name="databases">The run's databases.</param>
/// <param name="node">The connection to the node.</param>
/// <param name="hasDirectories">Whether the run has replicated directories.</param>
internal sealed class ExecCommands(
    RunProcesses processes,
    GuardedDatabases databases,
    NodeSocket node,
    bool hasDirectories
)
{
    private readonly List<Entry> _entries = [];

    /// <summary>Whether a command has exited, and its outcome wasn't reported yet.</summary>
    internal bool HasUnreported => _entries.Exists(static entry => entry.Command.HasEnded);

    /// <summary>Runs the command of a <c>graft exec</c> process that has connected to the node.</summary>
    internal void Execute(Socket connection)
    {
        var entry = new Entry(new ExecClient(connection)) { AreFilesReplicated = hasDirectories ? null : true };
        _entries.Add(entry);
        new Thread(() => Serve(entry.Client, entry.Command)) { IsBackground = true, Name = "graft exec" }.Start();
    }

    /// <summary>Handles the node's decision, if it answers the barrier of a command.</summary>
    internal void Decide(ulong number, bool isAccepted)
    {
        foreach (Entry entry in _entries)
        {
            entry.AreFilesReplicated = entry.Barrier == number ? isAccepted : entry.AreFilesReplicated;
        }
    }

    /// <summary>Sends the outcomes that are known.</summary>
    /// <param name="isLast">Whether the run is ending, so that no outcome can wait.</param>
    internal void ReportOutcomes(bool isLast)
    {
        for (int index = _entries.Count - 1; index >= 0; index--)
        {
            if (FindOutcome(_entries[index], isLast) is { } outcome)
            {
                _entries[index].Client.Reply(outcome);
                _entries.RemoveAt(index);
            }
        }
    }

    private static ExecReply Unreplicated(string reason) =>
        new(ExecOutcome.Failed, 1, $"The command succeeded, but a failover may undo its changes, because {reason}.");

    private ExecReply? FindOutcome(Entry entry, bool isLast)
    {
        StartedProcess command = entry.Command;
        if (!command.HasEnded)
        {
            return isLast ? new ExecReply(ExecOutcome.Failed, 0, "The application has exited.") : null;
        }

        if (command.Failure is { } failure)
        {
            return new ExecReply(ExecOutcome.NotStarted, command.ExitCode, failure);
        }

        string? problem = null;
        if (command.ExitCode != 0 || (databases.TrySendAll(out problem) && entry.AreFilesReplicated == true))
        {
            return new ExecReply(ExecOutcome.Ended, command.ExitCode, "");
        }

        if (problem is not null || entry.AreFilesReplicated == false)
        {
            return Unreplicated(problem ?? "a file could not be replicated. The node's log has the reason");
        }

        if (isLast)
        {
            return Unreplicated("the application was stopped before they were replicated");
        }

        entry.Barrier ??= hasDirectories ? node.SendBarrier() : null;
        return null;
    }

    private void Serve(ExecClient client, StartedProcess command)
    {
        using (client)
        {
            try
            {
                processes.Start(command, client.Receive(databases.FindPath));
            }
            catch (Exception failure) when (failure is IOException or SocketException)
            {
                processes.Fail(command, failure.Message);
            }

            while (client.TryReadSignal(out int signal))
            {
                command.Signal(signal);
            }

            // The client has disconnected, so terminate its command. This has no effect if the command has already
            // exited.
            command.Signal(Linux.Terminate);
        }
    }

    private sealed record Entry(ExecClient Client)
    {
        internal StartedProcess Command { get; } = new();

        /// <summary>The number of the barrier that was requested after the command exited.</summary>
        internal ulong? Barrier { get; set; }

        /// <summary>The barrier's result, or null while that is unknown.</summary>
        internal bool? AreFilesReplicated { get; set; }
    }
}
