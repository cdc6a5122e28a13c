namespace Graft.Chaos;

/// <summary>Checks that a set contains the added elements and nothing else.</summary>
internal static class SetChecker
{
    internal static IEnumerable<string> Check(IReadOnlyList<Operation> operations)
    {
        Operation[] adds = [.. operations.Where(static each => each.Kind == "add")];
        ILookup<long, Operation> byValue = adds.ToLookup(static add => add.Value!.Value);
        foreach (
            Operation read in operations.Where(static each => each.Kind == "elements" && each.Outcome == Operation.Ok)
        )
        {
            var found = read.Result!.ToHashSet();
            foreach (Operation lost in adds.Where(add => add.Latest < read.Begin && !found.Contains(add.Value!.Value)))
            {
                yield return $"{HistoryChecker.Name(lost)} was acknowledged but is missing from the read "
                    + $"at {read.Begin}";
            }

            foreach (
                long value in found.Where(value =>
                    byValue[value].All(add => add.Outcome == Operation.Failed || add.Begin > read.End)
                )
            )
            {
                yield return $"set {read.Key} contains {value} at {read.Begin}, but that value had not been added";
            }
        }
    }
}
