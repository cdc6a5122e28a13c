using Graft.Consensus;

namespace Graft;

/// <summary>Keeps the results of entries in memory, and evicts the oldest first.</summary>
/// <param name="limit">Returns the current limit, which is at most <see cref="BytesMax"/>.</param>
internal sealed class RetainedResults(Func<long> limit)
{
    internal const int BytesMax = 4 << 20;

    // The approximate size of a queue slot and an array header.
    private const int Overhead = 64;

    private readonly Queue<(EntryId Entry, WriteResult Result)> _results = new();
    private int _bytes;

    internal void Add(EntryId entry, in WriteResult result)
    {
        long bytesMax = limit();
        if (result.Answer.Length > bytesMax / 2)
        {
            return;
        }

        _results.Enqueue((entry, result));
        _bytes += result.Answer.Length + Overhead;
        while (_bytes > bytesMax)
        {
            _bytes -= _results.Dequeue().Result.Answer.Length + Overhead;
        }
    }

    // Lookups are too rare to justify an index that every write would have to update.
    internal ResolvedWrite? Find(EntryId entry) =>
        _results
            .Where(each => each.Entry == entry)
            .Select(static each => ResolvedWrite.Of(each.Result.Index, each.Result.Answer))
            .LastOrDefault();
}
