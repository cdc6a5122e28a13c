using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// Keeps the results of recent entries, so that callers can later find out which of them failed. The log contains only
/// the commands.
/// </summary>
/// <remarks>
/// One thread writes, and any thread may read. Results over 1 KiB share a budget, and the oldest are evicted
/// first. Results are decoded only on lookup, so that applying an entry doesn't pay for it.
/// </remarks>
/// <param name="kept">The number of entries.</param>
/// <param name="keepsLarge">Whether to keep large results whole. If not, they are reduced to their failure.</param>
internal sealed class RecentResultCache(uint kept = 2048, bool keepsLarge = true)
{
    private const int SmallBytesMax = 1024;

    private readonly ulong[] _indexes = new ulong[kept];
    private readonly byte[]?[] _results = new byte[]?[kept];
    private readonly Queue<(int Slot, byte[] Result)> _large = new();
    private long _largeBytes;

    private long LargeBudget => keepsLarge ? 2L * SmallBytesMax * kept : 64 << 10;

    internal void Record(LogIndex index, byte[]? result)
    {
        if (!keepsLarge && result is { Length: > SmallBytesMax })
        {
            result = SqlAnswerCodec.FindFailure(result) is { } failure ? SqlAnswerCodec.EncodeFailure(failure) : null;
        }

        int slot = (int)(index.Value % kept);
        Volatile.Write(ref _indexes[slot], 0);
        Volatile.Write(ref _results[slot], result?.Length <= LargeBudget ? result : null);
        Volatile.Write(ref _indexes[slot], index.Value);
        if (result is { Length: > SmallBytesMax } && result.Length <= LargeBudget)
        {
            _large.Enqueue((slot, result));
            _largeBytes += result.Length;
            while (_largeBytes > LargeBudget)
            {
                (int oldSlot, byte[] old) = _large.Dequeue();
                _largeBytes -= old.Length;

                // The slot may belong to a later entry by now.
                Interlocked.CompareExchange(ref _results[oldSlot], null, old);
            }
        }
    }

    /// <summary>
    /// Returns an entry's failure; null if the entry succeeded, or if its result is too old or too large to be kept.
    /// </summary>
    internal SqlFailure? FindFailure(LogIndex index)
    {
        int slot = (int)(index.Value % kept);
        ulong before = Volatile.Read(ref _indexes[slot]);
        byte[]? result = Volatile.Read(ref _results[slot]);
        bool isOfEntry = before == index.Value && Volatile.Read(ref _indexes[slot]) == before;
        return isOfEntry && result is { Length: > 0 } ? SqlAnswerCodec.Decode(result).FirstFailure : null;
    }
}
