using Graft.Network;
using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Cli;

/// <summary>Applies a node's memory budget to the whole process.</summary>
internal static class ProcessMemory
{
    private static bool _isClaimed;

    /// <summary>Declares that the process runs only the command, which may then change process-wide settings.</summary>
    internal static void Claim() => _isClaimed = true;

    /// <summary>Limits the managed heap, unless the command runs inside another program.</summary>
    /// <param name="budget">The budget that the user has set, if any.</param>
    /// <returns>The budget in force, which is at most the default.</returns>
    internal static long? Limit(long? budget)
    {
        if (!_isClaimed)
        {
            return budget;
        }

        SqliteLibrary.MetersAll = true;
        GCMemoryInfo runtime = GC.GetGCMemoryInfo();
        long percent = GC.GetConfigurationVariables().GetValueOrDefault("GCHighMemPercent") as long? ?? 0;
        long available = DefaultFor(runtime.HighMemoryLoadThresholdBytes, percent);
        bool isExplicit = budget <= available;
        budget = Math.Min(budget ?? available, available);

        // Keep a lower limit from the container or from DOTNET_GCHeapHardLimit.
        long heap = Math.Min(new MemoryShares(budget.Value).Heap, runtime.TotalAvailableMemoryBytes);

        // A container below the recommended size keeps the runtime's limit, which leaves more for applying entries.
        if (Environment.Is64BitProcess && (isExplicit || budget >= 1L << 30))
        {
            // https://learn.microsoft.com/dotnet/api/system.gc.refreshmemorylimit
            AppContext.SetData("GCHeapHardLimit", (ulong)heap);
            GC.RefreshMemoryLimit();
        }

        var pool = new BoundedArrayPool(new MemoryShares(budget.Value).PooledBuffers, TimeProvider.System);
        NetworkBuffers.Pool = StorageBuffers.Pool = pool;
        HeapLimit.OfProcess = new HeapLimit(heap, Measure, TimeProvider.System)
        {
            MeasureUnused = new HeapGauge().MeasureUnused,
        };
        return budget;

        long Measure(bool collects)
        {
            if (collects)
            {
                pool.Clear();
            }

            return HeapGauge.MeasureObjects(collects);
        }
    }

    /// <summary>Returns the container's limit, or else the machine's memory, rounded to a mebibyte.</summary>
    /// <param name="highLoadBytes">
    /// The runtime's threshold for a high memory load, which by default is 90% of that amount below 80 GiB, and at
    /// most 97% above. The runtime reports the amount itself only if the heap has no limit.
    /// </param>
    /// <param name="percent">The threshold as a percentage, or zero if the runtime doesn't report it.</param>
    internal static long DefaultFor(long highLoadBytes, long percent = 0)
    {
        long usual = highLoadBytes < 72L << 30 ? 90 : 97;
        double bytes = highLoadBytes * 100.0 / (percent > 0 ? Math.Min(percent, 99) : usual);
        return Math.Max(MemoryShares.TotalMin, (long)Math.Round(bytes / (1 << 20)) << 20);
    }
}
