using Graft.Run.Files;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>Keeps the written ranges that came with barriers, until a round needs them. Not thread-safe.</summary>
/// <remarks>
/// The supervisor reports a range only once, and no round asks for the ranges of a small or deleted file. At the limit,
/// the smaller half of the files is forgotten. From then on, the ranges of a file without an entry are unknown, so the
/// next round compares all of that file.
/// </remarks>
internal sealed class ReportedRanges
{
    internal const int FilesMax = 1 << 14;

    private const int RangesMax = 1 << 16;
    private const int SpareRanges = 16;

    private readonly Dictionary<(ulong Device, ulong Inode), (long Length, WrittenRanges Written)> _files = [];
    private bool _hasForgotten;

    internal int Count => _files.Count;

    internal void Add(in WrittenRequest file, WrittenRanges later) => Put(file, Combine(file, later));

    /// <summary>Returns the ranges that were added since the previous call, followed by later ones.</summary>
    internal WrittenRanges Take(in WrittenRequest file, WrittenRanges later)
    {
        WrittenRanges all = Combine(file, later);
        Put(file, new WrittenRanges([], null));
        return all;
    }

    private WrittenRanges Combine(in WrittenRequest file, WrittenRanges later)
    {
        WrittenRanges earlier = _files.TryGetValue((file.Device, file.Inode), out (long, WrittenRanges Written) known)
            ? known.Written
            : new(_hasForgotten ? null : [], null);

        // With more ranges than blocks, a comparison of the whole file is no slower.
        long countMax = Math.Min(RangesMax, SpareRanges + (file.Length / TreeBatch.BlockBytes));
        return earlier.Ranges is { } first && later.Ranges is { } second && first.Count <= countMax
            ? new WrittenRanges([.. first, .. second], earlier.Cause ?? later.Cause)
            : new WrittenRanges(null, earlier.Cause ?? later.Cause);
    }

    private void Put(in WrittenRequest file, WrittenRanges written)
    {
        _files[(file.Device, file.Inode)] = (file.Length, written);
        if (_files.Count > FilesMax)
        {
            _hasForgotten = true;
            foreach (
                (ulong, ulong) small in _files.Keys.OrderBy(key => _files[key].Length).Take(FilesMax / 2).ToArray()
            )
            {
                _files.Remove(small);
            }
        }
    }
}
