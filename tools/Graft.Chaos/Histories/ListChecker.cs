namespace Graft.Chaos;

/// <summary>Checks that appends to a list and reads of the whole list are linearizable.</summary>
/// <remarks>The longest read gives the order of the appends, so no search is needed.</remarks>
internal static class ListChecker
{
    internal static IEnumerable<string> Check(IReadOnlyList<Operation> operations)
    {
        Operation[] reads = [.. operations.Where(static each => each.Kind == "items" && each.Outcome == Operation.Ok)];
        Dictionary<long, Operation> appends = operations
            .Where(static each => each.Kind == "append")
            .ToDictionary(static each => each.Value!.Value);
        IReadOnlyList<long> order = reads.MaxBy(static read => read.Result!.Count)?.Result ?? [];
        foreach (long value in order)
        {
            if (!appends.TryGetValue(value, out Operation? append) || append.Outcome == Operation.Failed)
            {
                yield return $"list {operations[0].Key} contains {value}, which was never appended";
            }
        }

        if (order.Distinct().Count() != order.Count)
        {
            yield return $"list {operations[0].Key} contains a duplicate value";
            yield break;
        }

        foreach (Operation read in reads.Where(read => !order.Take(read.Result!.Count).SequenceEqual(read.Result)))
        {
            yield return $"{HistoryChecker.Name(read)} returned values that aren't a prefix of the longest read";
        }

        foreach (string wrong in CheckTimes(reads, appends, order))
        {
            yield return wrong;
        }
    }

    // An operation must not end before the start of one that precedes it in the order.
    private static IEnumerable<string> CheckTimes(
        Operation[] reads,
        Dictionary<long, Operation> appends,
        IReadOnlyList<long> order
    )
    {
        ILookup<int, Operation> byLength = reads.ToLookup(static read => read.Result!.Count);
        Operation? latest = null;
        for (int length = 0; length <= order.Count; length++)
        {
            Operation[] append = length > 0 && appends.TryGetValue(order[length - 1], out Operation? one) ? [one] : [];
            foreach (Operation[] step in (Operation[][])[append, [.. byLength[length]]])
            {
                foreach (Operation late in step.Where(each => latest is not null && each.Latest < latest.Begin))
                {
                    yield return $"{HistoryChecker.Name(late)} ended before {HistoryChecker.Name(latest!)} "
                        + "began, but is "
                        + "ordered after it";
                }

                latest = step.Append(latest).OfType<Operation>().MaxBy(static each => each.Begin);
            }
        }

        // Appends missing from the longest read must be ordered after it.
        var known = order.ToHashSet();
        foreach (Operation lost in appends.Values.Where(each => !known.Contains(each.Value!.Value)))
        {
            if (latest is not null && lost.Latest < latest.Begin)
            {
                yield return $"{HistoryChecker.Name(lost)} was acknowledged but is missing";
            }
        }
    }
}
