using System.Diagnostics;
using Graft.Consensus;

namespace Graft.Chaos;

/// <summary>
/// Makes every fsync on a machine fail. The node must exit, because the contents of the disk are then unknown.
/// </summary>
/// <param name="findings">Collects violations.</param>
internal sealed class FailingFlushes(Findings findings)
{
    // A node without a quorum writes nothing, so an fsync may never happen.
    private static readonly TimeSpan FlushTimeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan ExitTimeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    /// <summary>Whether strace, which injects the system call errors, is installed.</summary>
    internal static bool ArePossible { get; } =
        (Environment.GetEnvironmentVariable("PATH") ?? "")
            .Split(':')
            .Any(static folder => File.Exists(Path.Join(folder, "strace")));

    internal async Task FailAsync(Machine machine, SeededRandom random, CancellationToken cancellation)
    {
        string trace = Path.Join(machine.Directory, "flushes");
        if (FindNode(machine) is not { } node)
        {
            return;
        }

        File.Delete(trace);
        machine.ExpectEnd();
        using (
            Process tracer = machine.Launch([
                "strace",
                "-f",
                "-q",
                "-y",
                "-o",
                trace,
                "-e",
                "trace=fsync,fdatasync",
                "-e",
                "inject=fsync,fdatasync:error=EIO",
                "-p",
                $"{node}",
            ])
        )
        {
            // strace exits when the node does.
            long start = Stopwatch.GetTimestamp();
            while (
                !tracer.HasExited && Stopwatch.GetElapsedTime(start) < (HasFailed(trace) ? ExitTimeout : FlushTimeout)
            )
            {
                await Task.Delay(Pause, cancellation);
            }

            if (FindNode(machine) == node && HasFailed(trace))
            {
                findings.Add($"machine {machine.Number}: an fsync of the log failed, but the node kept running");
            }

            tracer.Kill();
        }

        machine.KillNode();
        await Task.Delay(random.Next(TimeSpan.Zero, TimeSpan.FromSeconds(4)), cancellation);
        machine.Start();
    }

    private static int? FindNode(Machine machine) =>
        machine
            .Find()
            .Where(static process => process.Part == ProcessPart.Node)
            .Select(static process => (int?)process.Id)
            .FirstOrDefault();

    private static bool HasFailed(string trace)
    {
        if (!File.Exists(trace))
        {
            return false;
        }

        using var file = new FileStream(trace, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        using var reader = new StreamReader(file);
        return reader
            .ReadToEnd()
            .Split('\n')
            .Any(static line =>
                line.Contains("/log/", StringComparison.Ordinal) && line.Contains("INJECTED", StringComparison.Ordinal)
            );
    }
}
