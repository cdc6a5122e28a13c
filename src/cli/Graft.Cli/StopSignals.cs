using System.Runtime.InteropServices;

namespace Graft.Cli;

/// <summary>Cancels a command on SIGINT, SIGTERM and SIGHUP.</summary>
/// <remarks>
/// System.CommandLine installs its handlers only at a command's first asynchronous wait, so an earlier signal would
/// kill the process and leave its temporary files behind. The runtime installs no handler for an ignored signal, so
/// <c>nohup</c> keeps working.
/// </remarks>
internal static class StopSignals
{
    // Before its first wait, a command only reads its input. That may block, but leaves no outcome to report.
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Runs a command, and returns its exit code.</summary>
    /// <param name="command">The command.</param>
    /// <param name="terminal">The command's terminal. A signal starts its deadline.</param>
    /// <param name="isNested">Whether the command runs in the SQL shell, which Ctrl+C must not end.</param>
    internal static async Task<int> RunAsync(
        Func<CancellationToken, Task<int>> command,
        Terminal terminal,
        bool isNested
    )
    {
        using var cancellation = new CancellationTokenSource();
        using var startDeadline = new ExitDeadline(terminal.Time, terminal.Exit) { Limit = StartTimeout };
        using var ended = new ManualResetEventSlim();
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using var termination = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        using var hangup = PosixSignalRegistration.Create(PosixSignal.SIGHUP, Stop);
        try
        {
            Task<int> running;
            using (startDeadline)
            {
                running = command(cancellation.Token);
            }

            return await running;
        }
        catch (IOException) when (cancellation.IsCancellationRequested)
        {
            // Writing to a closed terminal fails.
            return (int)FailureCode.Interrupted;
        }
        finally
        {
            ended.Set();
        }

        // A closed terminal often causes two signals, so the second one must not terminate the process either.
        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = true;
            bool isCtrlC = signal.Signal == PosixSignal.SIGINT;
            if (!(isNested && isCtrlC))
            {
                terminal.Deadline?.Start();
                startDeadline.Start();
            }

            // Unlike Cancel, this doesn't throw if the command has just ended and disposed the source.
            _ = cancellation.CancelAsync();

            // At a shutdown, or if the console closes, Windows kills the process as soon as this handler returns.
            if (OperatingSystem.IsWindows() && !isCtrlC)
            {
                ended.Wait(CancellationToken.None);
            }
        }
    }
}
