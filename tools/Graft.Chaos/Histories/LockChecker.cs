namespace Graft.Chaos;

/// <summary>Checks that each holder of a lock has a higher fencing token than all previous holders.</summary>
internal static class LockChecker
{
    internal static IEnumerable<string> Check(IReadOnlyList<Operation> operations)
    {
        Operation? latest = null;
        foreach (
            IGrouping<long, Operation> same in operations
                .Where(static each => each.Outcome == Operation.Ok)
                .GroupBy(static each => each.Result is [var number] ? number : 0)
                .OrderBy(static same => same.Key)
        )
        {
            Operation take = same.First();
            if (same.Key == 0 || same.Count() > 1)
            {
                yield return $"{HistoryChecker.Name(take)} and {same.Count() - 1} others received the fencing token "
                    + $"{same.Key}, but tokens must be unique and nonzero";
            }

            if (latest is not null && take.End < latest.Begin)
            {
                yield return $"{HistoryChecker.Name(take)} ended before {HistoryChecker.Name(latest)} began, but has a "
                    + "higher fencing token";
            }

            latest = latest is null || take.Begin > latest.Begin ? take : latest;
        }

        // Every token that no client received must be explained by a write with an unknown outcome.
        long last = operations
            .Where(static each => each.Result is not null)
            .Select(static each => each.Result![0])
            .DefaultIfEmpty()
            .Max();
        int most = operations.Count(static each => each.Outcome != Operation.Failed);
        if (last > most)
        {
            yield return $"{operations[0].Key} reached the fencing token {last} after at most {most} acquisitions";
        }
    }
}
