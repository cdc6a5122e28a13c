using Graft.Consensus;

namespace Graft.Chaos;

/// <summary>Puts a machine's data on a small file system of its own, which can be filled.</summary>
/// <param name="machine">The machine. It must not have been started yet.</param>
/// <param name="megabytes">The size in MiB.</param>
internal sealed class SmallDisk(Machine machine, int megabytes = 256)
{
    private static readonly TimeSpan LongestFull = TimeSpan.FromSeconds(16);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    internal Machine Machine => machine;

    /// <summary>Mounts the file system. It disappears with the run's namespaces.</summary>
    internal Task MountAsync()
    {
        Directory.CreateDirectory(machine.Data);
        return ShortCommand.RunAsync("mount", ["-t", "tmpfs", "-o", $"size={megabytes}m", "tmpfs", machine.Data]);
    }

    /// <summary>Unmounts the file system and keeps its contents in the data directory.</summary>
    internal async Task UnmountAsync()
    {
        string kept = machine.Data + ".kept";
        await ShortCommand.RunAsync("cp", ["-a", machine.Data, kept]);
        await ShortCommand.RunAsync("umount", ["--lazy", machine.Data]);
        Directory.Delete(machine.Data);
        Directory.Move(kept, machine.Data);
    }

    /// <summary>Keeps the disk full for a while, including any space that the node frees.</summary>
    internal async Task FillAsync(Machine _, SeededRandom random, CancellationToken cancellation)
    {
        string ballast = Path.Join(machine.Data, "ballast");
        double until = Timeline.Now + random.Next(TimeSpan.Zero, LongestFull).TotalSeconds;
        try
        {
            while (Timeline.Now < until)
            {
                Fill(ballast);
                await Task.Delay(Pause, cancellation);
            }
        }
        finally
        {
            File.Delete(ballast);
        }
    }

    private static void Fill(string path)
    {
        using FileStream file = new(path, FileMode.Append, FileAccess.Write, FileShare.None, bufferSize: 0);
        foreach (int size in (int[])[1 << 20, 1 << 12])
        {
            byte[] zeros = new byte[size];
            try
            {
                while (true)
                {
                    file.Write(zeros);
                }
            }
            catch (IOException)
            {
                // No more blocks of this size fit.
            }
        }
    }
}
