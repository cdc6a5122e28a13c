using System.Net.Sockets;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>Passes <c>graft exec</c> connections to one run's supervisor, and tracks them. Thread-safe.</summary>
/// <param name="program">The run.</param>
/// <param name="closesWhenIdle">Whether to accept no more commands once the last one has exited.</param>
internal sealed class RunCommands(SupervisedProgram program, bool closesWhenIdle)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _active;

    /// <summary>Whether a command is running.</summary>
    internal bool IsBusy => Volatile.Read(ref _active) > 0;

    /// <summary>Completes when no more commands are accepted.</summary>
    internal Task Closed => _closed.Task;

    /// <summary>Sends a final outcome, unless the caller has disconnected.</summary>
    /// <remarks>
    /// Never use asynchronous operations on the caller's socket. They make it non-blocking, also for the supervisor.
    /// </remarks>
    internal static void Reply(Socket caller, ExecOutcome outcome, string text) =>
        caller.Send(new ExecReply(outcome, 0, text).Encode(), SocketFlags.None, out _);

    /// <summary>Runs a command until it exits. Returns false at once if no more commands are accepted.</summary>
    internal async Task<bool> TryRunAsync(Socket caller)
    {
        lock (_gate)
        {
            if (_closed.Task.IsCompleted || program.HasEnded)
            {
                _closed.TrySetResult();
                return false;
            }

            _active++;
        }

        // The supervisor shuts the connection down after it has sent the outcome.
        program.Execute(caller);
        while (!SocketHangUp.HasOccurred((int)caller.Handle) && !program.HasEnded)
        {
            await Task.Delay(PollInterval, CancellationToken.None);
        }

        if (program.Failure is { } failure)
        {
            Reply(caller, ExecOutcome.Failed, failure);
        }

        lock (_gate)
        {
            if (--_active == 0 && closesWhenIdle)
            {
                _closed.TrySetResult();
            }
        }

        return true;
    }
}
