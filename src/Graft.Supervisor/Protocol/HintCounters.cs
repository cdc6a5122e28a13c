using System.IO.MemoryMappedFiles;

namespace Graft.Supervisor;

/// <summary>
/// Counts the hints that the supervisor has sent and the node hasn't processed, in memory that both share. Thread-safe.
/// </summary>
/// <remarks>
/// Only a node of release 0.3.0 creates the counters, and it starts this supervisor after a package upgrade.
/// That node looks at the application's descriptors after it has received a commit, and can then see the effect of a
/// call whose hint is still behind that commit in the socket. Paths share counters, so a count only means "maybe".
/// </remarks>
internal sealed unsafe class HintCounters : IDisposable
{
    private const int Count = 1 << 14;

    private readonly Lock _gate = new();
    private readonly MemoryMappedViewAccessor _view;
    private bool _isDisposed;

    private HintCounters(string path)
    {
        using var stream = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        using var file = MemoryMappedFile.CreateFromFile(
            stream,
            mapName: null,
            Count * sizeof(int),
            MemoryMappedFileAccess.ReadWrite,
            HandleInheritability.None,
            leaveOpen: true
        );
        _view = file.CreateViewAccessor();
    }

    private int* Counters => (int*)_view.SafeMemoryMappedViewHandle.DangerousGetHandle();

    /// <summary>Creates the counters for the connection at a socket path.</summary>
    internal static HintCounters Create(string socketPath)
    {
        // A hole would cause SIGBUS if the disk is full.
        File.WriteAllBytes(PathOf(socketPath), new byte[Count * sizeof(int)]);
        return new HintCounters(PathOf(socketPath));
    }

    /// <summary>Opens the counters before connecting. Returns null if the node has created none.</summary>
    internal static HintCounters? TryOpen(string socketPath) =>
        File.Exists(PathOf(socketPath)) ? new HintCounters(PathOf(socketPath)) : null;

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _view.Dispose();
        }
    }

    /// <summary>Counts a hint, and returns the positive number to pass to <see cref="Remove"/>.</summary>
    internal uint Add(ReadOnlySpan<byte> treePath)
    {
        uint index = IndexOf(treePath);
        Change(index % Count, 1);
        Change(index / Count, 1);
        return index + 1;
    }

    /// <summary>Records that a hint has been processed. Does nothing for the number 0.</summary>
    internal void Remove(uint number)
    {
        if (number is > 0 and <= Count * Count)
        {
            Change((number - 1) % Count, -1);
            Change((number - 1) / Count, -1);
        }
    }

    internal bool MayContain(ReadOnlySpan<byte> treePath) =>
        IndexOf(treePath) is var index && Change(index % Count, 0) > 0 && Change(index / Count, 0) > 0;

    private static string PathOf(string socketPath) => socketPath + ".hints";

    // Selects two counters. FNV-1a, because the hash codes of .NET differ between processes.
    private static uint IndexOf(ReadOnlySpan<byte> treePath)
    {
        uint hash = 2166136261;
        foreach (byte each in treePath)
        {
            hash = unchecked((hash ^ each) * 16777619);
        }

        return (hash ^ (hash >> 16)) % (Count * Count);
    }

    private int Change(uint index, int by)
    {
        lock (_gate)
        {
            return _isDisposed ? 0 : Interlocked.Add(ref Counters[index], by);
        }
    }
}
