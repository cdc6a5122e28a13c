using System.Diagnostics;

namespace Graft.Supervisor;

/// <summary>Ensures that no run starts while a process of the previous run is alive.</summary>
internal static class LastRun
{
    private const int TimeoutSeconds = 10;

    /// <summary>
    /// Kills any remaining processes of the last run with this data directory. A killed supervisor leaves its
    /// application running. Its database writes fail, but it could still open a new file or send emails that the next
    /// run sends too. The node therefore calls this before creating the files, and the supervisor before starting the
    /// application.
    /// </summary>
    /// <exception cref="IOException">A process could not be killed.</exception>
    internal static void End(string home)
    {
        var mark = new RunMark(home);
        long patience = Stopwatch.GetTimestamp() + (TimeoutSeconds * Stopwatch.Frequency);
        while (mark.Find() is { Count: > 0 } left)
        {
            if (Stopwatch.GetTimestamp() > patience)
            {
                throw new IOException(
                    $"Process {left[0]} of the last run can't be ended. Nothing starts while it lives."
                );
            }

            foreach (int process in left)
            {
                Linux.Call(SystemCall.Kill, process, Linux.Kill);
            }

            Thread.Sleep(1);
        }
    }
}
