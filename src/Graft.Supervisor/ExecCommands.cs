using System.Net.Sockets;

namespace Graft.Supervisor;

/// <summary>
/// The commands that users run alongside the application with <c>graft exec</c>. Used by one thread, which never waits
/// for a command: each client is served on a separate thread.
/// </summary>
internal sealed class ExecCommands
{
    private readonly RunProcesses _processes;
    private readonly Func<FileIdentity, string?> _findDatabase;
    private readonly List<(ExecClient Client, StartedProcess Command)> _commands = [];

    internal ExecCommands(RunProcesses processes, Func<FileIdentity, string?> findDatabase)
    {
        _processes = processes;
        _findDatabase = findDatabase;
    }

    /// <summary>Runs the command of a <c>graft exec</c> process that has connected to the node.</summary>
    internal void Execute(Socket connection)
    {
        var client = new ExecClient(connection);
        var command = new StartedProcess();
        _commands.Add((client, command));
        new Thread(() => Serve(client, command)) { IsBackground = true, Name = "graft exec" }.Start();
    }

    /// <summary>Sends the outcome to each client whose command has exited.</summary>
    /// <param name="isLast">Whether the run is ending, so that the remaining commands can no longer start.</param>
    internal void ReportOutcomes(bool isLast) =>
        _commands.RemoveAll(each =>
        {
            (ExecClient client, StartedProcess command) = each;
            if (command.HasEnded)
            {
                client.Reply(
                    command.Failure is { } failure
                        ? new ExecReply(ExecOutcome.NotStarted, command.ExitCode, failure)
                        : new ExecReply(ExecOutcome.Ended, command.ExitCode, "")
                );
            }
            else if (isLast)
            {
                client.Reply(new ExecReply(ExecOutcome.Failed, 0, "The application has exited."));
            }

            return command.HasEnded;
        });

    private void Serve(ExecClient client, StartedProcess command)
    {
        using (client)
        {
            try
            {
                _processes.Start(command, client.Receive(_findDatabase));
            }
            catch (Exception failure) when (failure is IOException or SocketException)
            {
                _processes.Fail(command, failure.Message);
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
}
