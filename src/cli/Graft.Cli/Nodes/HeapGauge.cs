namespace Graft.Cli;

/// <summary>Measures how much of the managed heap's hard limit is used. Not thread-safe.</summary>
/// <remarks>
/// The hard limit applies to committed memory, which includes free regions and the gaps between large objects. The
/// workstation collector decommits free regions gradually, even when an allocation is about to fail, unless the
/// collection is aggressive (<c>distribute_free_regions</c> in the runtime's <c>gc.cpp</c>). An allocation can
/// therefore fail while the live objects are far below the limit.
/// </remarks>
internal sealed class HeapGauge
{
    private long _collection;
    private long _committedMax;
    private long _unusedMax;

    /// <summary>Returns the size of all objects.</summary>
    /// <param name="collects">Whether to collect the garbage first.</param>
    internal static long MeasureObjects(bool collects)
    {
        if (collects)
        {
            GC.Collect();
        }

        return GC.GetTotalMemory(forceFullCollection: false);
    }

    /// <summary>Estimates the committed memory that holds no objects.</summary>
    /// <param name="compacts">Whether to release as much of it as possible first.</param>
    internal long MeasureUnused(bool compacts)
    {
        if (compacts)
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            _unusedMax = 0;
        }

        GCMemoryInfo last = GC.GetGCMemoryInfo();
        if (last.Index != _collection)
        {
            long before = 0;
            foreach (GCGenerationInfo generation in last.GenerationInfo)
            {
                before += generation.SizeBeforeBytes;
            }

            // The runtime's figure can omit the free regions of objects above 32 MiB (committed_size in gc.cpp), so a
            // decrease is trusted only after a compaction.
            _collection = last.Index;
            _committedMax = Math.Max(last.TotalCommittedBytes, compacts ? 0 : Math.Max(_committedMax, before));
            _unusedMax = Math.Max(_unusedMax, _committedMax - (last.HeapSizeBytes - last.FragmentedBytes));
        }

        _committedMax = Math.Max(_committedMax, MeasureObjects(collects: false));
        return _unusedMax;
    }
}
