using System.Diagnostics;
using System.Globalization;

namespace Graft.Run.Files.Tests;

/// <summary>Tracks the peak memory and disk usage of an operation.</summary>
/// <param name="root">The directory that contains all files that the operation writes.</param>
internal sealed class MemoryWatch(string root)
{
    private const int LooksEach = 8192;

    private long _before;
    private long _disk;
    private long _process;

    /// <summary>The peak size of live objects above the initial size, in bytes.</summary>
    internal long Most { get; private set; }

    public override string ToString() =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{Most >> 20} MiB of objects, {_process >> 20} MiB of memory and {_disk >> 20} MiB of disk at most"
        );

    internal void Begin() => _before = GC.GetTotalMemory(forceFullCollection: true);

    /// <summary>Takes a sample once every <c>LooksEach</c> pages.</summary>
    internal void Look(int page)
    {
        if (page % LooksEach != 1)
        {
            return;
        }

        Most = Math.Max(Most, GC.GetTotalMemory(forceFullCollection: true) - _before);
        long disk = 0;
        foreach (string file in Directory.EnumerateFiles(root, "*", SearchOption.AllDirectories))
        {
            // The file may have been deleted meanwhile.
            var found = new FileInfo(file);
            disk += found.Exists ? found.Length : 0;
        }

        _disk = Math.Max(_disk, disk);
        using var process = Process.GetCurrentProcess();
        _process = process.PeakWorkingSet64;
    }
}
