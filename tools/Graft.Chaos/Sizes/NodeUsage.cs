using System.Globalization;

namespace Graft.Chaos;

/// <summary>Samples the memory and disk usage of nodes.</summary>
/// <param name="machines">The machines to monitor.</param>
internal sealed class NodeUsage(IReadOnlyList<Machine> machines)
{
    private const string Peak = "VmHWM:";
    private const NumberStyles Style = NumberStyles.AllowLeadingWhite | NumberStyles.AllowTrailingWhite;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    /// <summary>The peak resident memory of any node, in bytes.</summary>
    internal long Memory { get; private set; }

    /// <summary>The peak size of any data directory, in bytes.</summary>
    internal long Disk { get; private set; }

    internal async Task WatchAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            foreach (Machine machine in machines)
            {
                Memory = Math.Max(
                    Memory,
                    machine
                        .Find()
                        .Where(static process => process.Part == ProcessPart.Node)
                        .Select(static process => MemoryOf(process.Id))
                        .DefaultIfEmpty()
                        .Max()
                );
                Disk = Math.Max(Disk, SizeOf(machine.Data));
            }

            await Task.Delay(Pause, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static long MemoryOf(int process)
    {
        try
        {
            string? line = File.ReadLines($"/proc/{process}/status")
                .FirstOrDefault(static line => line.StartsWith(Peak, StringComparison.Ordinal));
            return line is null
                ? 0
                : 1024 * long.Parse(line.AsSpan()[Peak.Length..^"kB".Length], Style, CultureInfo.InvariantCulture);
        }
        catch (IOException)
        {
            // The process has exited.
            return 0;
        }
    }

    private static long SizeOf(string directory)
    {
        long size = 0;
        try
        {
            foreach (FileInfo file in new DirectoryInfo(directory).EnumerateFiles("*", SearchOption.AllDirectories))
            {
                size += file.Length;
            }
        }
        catch (IOException)
        {
            // A file was deleted during the scan. Rely on the next sample.
            return 0;
        }

        return size;
    }
}
