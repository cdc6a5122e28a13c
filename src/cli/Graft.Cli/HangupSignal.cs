using System.Runtime.InteropServices;

namespace Graft.Cli;

/// <summary>Cancels a command on SIGHUP, as System.CommandLine does on SIGINT and SIGTERM.</summary>
/// <remarks>The runtime installs no handler for an ignored signal, so <c>nohup</c> keeps working.</remarks>
internal static class HangupSignal
{
    /// <summary>Runs a command, and returns its exit code.</summary>
    /// <param name="command">The command.</param>
    /// <param name="timeout">How long the command may run after the signal.</param>
    internal static async Task<int> RunAsync(Func<CancellationToken, Task<int>> command, TimeSpan timeout)
    {
        using var cancellation = new CancellationTokenSource();

        // A prompt or a decryption can block the calling thread, so the time limit must not depend on that thread.
        await using ITimer deadline = TimeProvider.System.CreateTimer(
            static _ => Environment.Exit((int)FailureCode.Interrupted),
            null,
            Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan
        );

        // A closed terminal often causes two signals, so the second one must not terminate the process either.
        using var registration = PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal =>
        {
            signal.Cancel = true;
            deadline.Change(timeout, Timeout.InfiniteTimeSpan);

            // Unlike Cancel, this doesn't throw if the command has just ended and disposed the source.
            _ = cancellation.CancelAsync();
        });
        try
        {
            return await command(cancellation.Token);
        }
        catch (IOException) when (cancellation.IsCancellationRequested)
        {
            // Writing to the closed terminal fails.
            return (int)FailureCode.Interrupted;
        }
    }
}
