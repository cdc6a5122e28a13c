using System.Diagnostics;

namespace Graft.Run.Supervisor;

/// <summary>Ensures that no run starts while a process of the previous run is alive.</summary>
internal static class LastRun
{
    private const int TimeoutSeconds = 10;

    /// <summary>
    /// Kills any remaining processes of the last run with this data directory. If a supervisor is killed, the
    /// application keeps running. The application's database writes fail, but it could still open a new file or send
    /// emails that the next run sends too. The node therefore calls this method before creating the files, and the
    /// supervisor before starting the application.
    /// </summary>
    /// <exception cref="IOException">A process could not be killed.</exception>
    internal static void End(string home)
    {
        var mark = new RunMark(home);
        long deadline = Stopwatch.GetTimestamp() + (TimeoutSeconds * Stopwatch.Frequency);
        while (mark.Find() is { Count: > 0 } survivors)
        {
            if (Stopwatch.GetTimestamp() > deadline)
            {
                throw new IOException(
                    $"Could not kill process {survivors[0]} of the previous run. "
                        + "The application can't start until that process exits."
                );
            }

            foreach (int process in survivors)
            {
                Linux.Call(SystemCall.Kill, process, Linux.Kill);
            }

            Thread.Sleep(1);
        }
    }
}
