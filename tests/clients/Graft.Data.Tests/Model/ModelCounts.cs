namespace Graft.Data.Tests;

/// <summary>Statistics of a model run.</summary>
internal sealed class ModelCounts
{
    internal long Histories { get; set; }

    internal long Calls { get; set; }

    internal long Cancelled { get; set; }

    internal long Rejected { get; set; }

    internal long Unknown { get; set; }

    internal long Commits { get; set; }

    public override string ToString() =>
        $"{Histories} histories, {Calls} calls: {Cancelled} cancelled, {Rejected} rejected, {Unknown} unknown; "
        + $"{Commits} transactions committed";
}
