using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Storage;

namespace Graft.Simulation.Storage;

/// <summary>The options that a seed chooses once: the log, the disk and the kinds of fault.</summary>
internal sealed class LogWorldOptions
{
    private readonly List<string> _names = [];

    internal LogWorldOptions(SeededRandom random, LogRunSettings settings)
    {
        int cache = random.Chance(700) ? 64 << 10 : random.Next(64, 512) << 10;
        Log = new LogOptions
        {
            Cluster = new ClusterId(11),
            Node = new NodeId(3),
            SegmentBytes = random.Chance(600) ? 64 << 10 : random.Next(16, 64) * 4096L,
            CacheBytes = cache,
            Salt = 0x9E37_79B9_7F4A_7C15 ^ (ulong)cache,
        };
        Disk = new SimulatedDiskOptions
        {
            SectorBytes = random.Chance(700) ? 512 : 4096,
            Journal = random.Chance(700) ? JournalOrder.Ordered : JournalOrder.Adversarial,
            FailedFlush = random.Chance(700) ? FailedFlushView.Kept : FailedFlushView.Reverted,
            TraceLines = settings.Trace is null ? 0 : 60,
        };
        Groups = random.Chance(300) ? 1 : random.Next(2, 12);
        Steps = random.Next(40, 400);
        Largest = random.Next(0, 3) switch
        {
            0 => 64,
            1 => 512,
            2 => 4096,
            _ => Log.MaxPayloadBytes,
        };
        BatchWrites = random.Next(1, 6);
        Compacts = random.Next(0, 150);
        Rolls = random.Next(0, 3) == 0 ? 0 : random.Next(50, 500);
        Maintains = random.Chance(800) ? random.Next(20, 300) : 0;
        Removes = random.Chance(300) ? random.Next(5, 60) : 0;
        Ends = random.Next(10, 120);
        DiesInCalls = random.Chance(600);
        FailsCalls = random.Chance(400);
        FillsDisk = random.Chance(250);
        Rots = random.Chance(400) && settings.AllowsRot;
        if (Rots)
        {
            // Use one cause at a time. Otherwise a violation on a reliable disk could always be blamed on corruption.
            (FailsCalls, FillsDisk) = (false, false);
        }

        ShortReads = random.Chance(300) ? random.Next(10, 300) : 0;
        FalseWrites = random.Chance(400) && settings.AllowsFalseWrites && !Rots;
        if (FalseWrites)
        {
            (FailsCalls, FillsDisk) = (false, false);
        }

        Stalls = random.Chance(300) && !Rots && !FalseWrites ? random.Next(1, 10) : 0;
        Overlaps = random.Chance(500) ? random.Next(50, 900) : 0;

        Name("steps", Steps);
        Name("groups", Groups);
        Name("segment", Log.SegmentBytes >> 10);
        Name("cache", Log.CacheBytes >> 10);
        Name("largest", Largest);
        Name("batch", BatchWrites);
        Name("sector", Disk.SectorBytes);
        Name("compact", Compacts);
        Name("roll", Rolls);
        Name("maintain", Maintains);
        Name("remove", Removes);
        Name("end", Ends);
        Name("short", ShortReads);
        Name("stall", Stalls);
        Name("overlap", Overlaps);
        _names.Add(Disk.Journal.ToString());
        _names.Add(Disk.FailedFlush.ToString());
        _names.AddRange(
            new[]
            {
                (DiesInCalls, "dies-in-calls"),
                (FailsCalls, "fails-calls"),
                (FillsDisk, "fills-disk"),
                (Rots, "corruption"),
                (FalseWrites, "lost-or-misdirected-writes"),
            }
                .Where(flag => flag.Item1)
                .Select(flag => flag.Item2)
        );
    }

    internal LogOptions Log { get; }

    internal SimulatedDiskOptions Disk { get; }

    internal int Groups { get; }

    internal int Steps { get; }

    /// <summary>The usual payload size limit. An occasional payload has the maximum possible size.</summary>
    internal int Largest { get; }

    internal int BatchWrites { get; }

    internal int Compacts { get; }

    /// <summary>
    /// The number of appends per thousand that contain many large entries, to force segment rollover.
    /// </summary>
    internal int Rolls { get; }

    internal int Maintains { get; }

    internal int Removes { get; }

    internal int Ends { get; }

    internal bool DiesInCalls { get; }

    internal bool FailsCalls { get; }

    internal bool FillsDisk { get; }

    internal bool Rots { get; }

    /// <summary>Whether writes are occasionally acknowledged but misdirected or lost.</summary>
    internal bool FalseWrites { get; }

    internal int ShortReads { get; }

    /// <summary>
    /// The number of batches per thousand for which staging of the next batch overlaps the disk write.
    /// </summary>
    internal int Overlaps { get; }

    /// <summary>The number of writes and flushes per thousand that stall.</summary>
    internal int Stalls { get; }

    public override string ToString() => string.Join(' ', _names);

    private void Name(string name, long value) => _names.Add(FormattableString.Invariant($"{name}={value}"));
}
