namespace Graft.Chaos;

/// <summary>Checks that a read saw all writes up to its log index, and none after it.</summary>
internal static class IndexChecker
{
    internal static IEnumerable<string> Check(IReadOnlyList<Operation> history)
    {
        Operation[] indexed = [.. history.Where(static each => each is { Outcome: Operation.Ok, Index: not null })];
        ILookup<string, Operation> writes = indexed
            .Where(static each => each.Kind is "write" or "append" or "add")
            .ToLookup(static each => each.Key, StringComparer.Ordinal);
        return indexed
            .Where(static each => each.Kind is "read" or "items" or "elements")
            .SelectMany(read => Check(read, writes[read.Key]));
    }

    private static IEnumerable<string> Check(Operation read, IEnumerable<Operation> writes)
    {
        var found = (read.Result ?? []).ToHashSet();

        // A register hides the writes before the one that it returns. If that write has no index, any may be hidden.
        long hiddenBelow =
            read.Kind == "read" && found.Count > 0
                ? writes.FirstOrDefault(write => found.Contains(write.Value!.Value))?.Index ?? long.MaxValue
                : 0;
        foreach (Operation write in writes)
        {
            bool isSeen = found.Contains(write.Value!.Value);
            if (isSeen ? write.Index > read.Index : IsDue(write))
            {
                yield return $"{HistoryChecker.Name(read)} reported index {read.Index}, but "
                    + $"{(isSeen ? "saw" : "missed")} {HistoryChecker.Name(write)}, which has index {write.Index}";
            }
        }

        bool IsDue(Operation write) => write.Index <= read.Index && write.Index > hiddenBelow;
    }
}
