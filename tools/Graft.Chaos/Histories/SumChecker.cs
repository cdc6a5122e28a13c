namespace Graft.Chaos;

/// <summary>Checks that transfers between accounts never change the total balance.</summary>
internal static class SumChecker
{
    internal static IEnumerable<string> Check(IReadOnlyList<Operation> operations)
    {
        Operation[] reads = [.. operations.Where(static each => each.Outcome == Operation.Ok)];
        return from read in reads
            where read.Result!.Sum() != reads[0].Result!.Sum()
            select $"{HistoryChecker.Name(read)} returned a total of {read.Result!.Sum()} instead of "
                + $"{reads[0].Result!.Sum()}";
    }
}
