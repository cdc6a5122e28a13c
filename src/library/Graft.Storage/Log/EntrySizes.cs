using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Graft.Consensus;

namespace Graft.Storage;

/// <summary>
/// Accumulates the sizes of a group's entries while the log is read. Even an empty entry counts as one byte.
/// </summary>
/// <remarks>
/// Keeps one total per segment. A size per entry would need as much memory as the entry index, for a value that is used
/// once.
/// </remarks>
internal sealed class EntrySizes
{
    private readonly Dictionary<ulong, (long Entries, long Bytes)> _segments = [];

    // Entries that were truncated or relocated still affect their segment's mean size, but are not otherwise counted.
    internal void Add(ulong segment, int bytes)
    {
        ref (long Entries, long Bytes) sum = ref CollectionsMarshal.GetValueRefOrAddDefault(_segments, segment, out _);
        sum = (sum.Entries + 1, sum.Bytes + bytes);
    }

    internal ImmutableArray<SizedRun> Of(ReadOnlySpan<IntervalMap.Run> places)
    {
        ImmutableArray<SizedRun>.Builder runs = ImmutableArray.CreateBuilder<SizedRun>(places.Length);
        foreach (IntervalMap.Run run in places)
        {
            (long entries, long bytes) = _segments[run.Value];
            runs.Add(new SizedRun(new LogIndex(run.First), new LogIndex(run.Last), (double)bytes / entries));
        }

        return runs.MoveToImmutable();
    }
}
