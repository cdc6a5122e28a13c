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
        var hangup = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var cancellation = new CancellationTokenSource();

        // A closed terminal often causes two signals, so the second one must not terminate the process either.
        using var registration = PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal =>
        {
            signal.Cancel = true;
            hangup.TrySetResult();
        });
        Task<int> running = command(cancellation.Token);
        if (await Task.WhenAny(running, hangup.Task) == running)
        {
            return await running;
        }

        try
        {
            await cancellation.CancelAsync();
            return await running.WaitAsync(timeout, TimeProvider.System, CancellationToken.None);
        }
        catch (Exception failed) when (failed is TimeoutException or IOException)
        {
            // Writing to the closed terminal fails.
            return (int)FailureCode.Interrupted;
        }
    }
}
