using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Graft.Bench;

/// <summary>
/// Runs a benchmark that has child processes, and stops them and removes their data even if it is interrupted.
/// </summary>
internal static class StoppableRun
{
    /// <summary>Whether a run was interrupted, in which case no further run should start.</summary>
    internal static bool IsStopped { get; private set; }

    /// <summary>Runs a benchmark and prints its report.</summary>
    /// <param name="measure">Produces the report. Its token is canceled on interruption.</param>
    /// <returns>The exit code.</returns>
    internal static async Task<int> RunAsync(Func<CancellationToken, Task<string>> measure)
    {
        using var stop = new CancellationTokenSource();
        using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using PosixSignalRegistration terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        using PosixSignalRegistration hangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, Stop);
        try
        {
            await Console.Out.WriteLineAsync(await measure(stop.Token), CancellationToken.None);
            return BenchCommand.Success;
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            await Console.Error.WriteLineAsync(
                "Interrupted. The child processes were stopped and their data removed.",
                CancellationToken.None
            );
            return BenchCommand.Failure;
        }
        catch (Exception exception)
            when (exception is BenchmarkFailedException or IOException or HttpRequestException or SocketException)
        {
            await Console.Error.WriteLineAsync(exception.Message, CancellationToken.None);
            return BenchCommand.Failure;
        }

        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = true;
            IsStopped = true;
            stop.Cancel();
        }
    }
}
