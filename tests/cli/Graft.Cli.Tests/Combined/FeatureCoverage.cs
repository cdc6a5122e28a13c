namespace Graft.Cli.Tests;

/// <summary>Defines which pairs of features are supported, and collects the pairs that were audited.</summary>
internal sealed class FeatureCoverage
{
    internal static readonly Feature[] Protocols = Range(Feature.Http, Feature.Embedded);
    internal static readonly Feature[] Transactions = Range(Feature.Batch, Feature.Optimistic);
    internal static readonly Feature[] Faults = Range(Feature.LeaderChange, Feature.Replacement);

    private static readonly Feature[] OfOperation = [.. Transactions, Feature.ConnectionState];

    private readonly Lock _gate = new();
    private readonly HashSet<(Feature, Feature)> _covered = [];

    private static IEnumerable<(Feature, Feature)> Supported =>
        PairsOf(Enum.GetValues<Feature>()).Where(static pair => Supports(pair.First, pair.Second));

    /// <summary>Whether a protocol has a feature. Each exception is a concept that the protocol lacks.</summary>
    internal static bool Supports(Feature protocol, Feature feature) =>
        (protocol, feature)
            is not (

                (Feature.Grpc, Feature.Immediate or Feature.Deferred or Feature.Optimistic or Feature.ConnectionState)
                or
                (Feature.Http or Feature.Embedded, Feature.ConnectionState)
            );

    /// <summary>Records the features that succeeded in one audited database.</summary>
    /// <param name="operations">
    /// The features of each operation. A protocol and a kind of transaction, for example, must meet in one operation.
    /// </param>
    internal void Add(IReadOnlyCollection<Feature[]> operations)
    {
        lock (_gate)
        {
            _covered.UnionWith(operations.SelectMany(PairsOf));
            _covered.UnionWith(PairsOf(operations.SelectMany(static each => each)).Where(CanMeetAcrossOperations));
        }
    }

    internal List<(Feature, Feature)> FindMissing()
    {
        lock (_gate)
        {
            return [.. Supported.Except(_covered)];
        }
    }

    internal string Describe()
    {
        (List<(Feature, Feature)> missing, int all) = (FindMissing(), Supported.Count());
        return $"Covered {all - missing.Count} of {all} supported pairs of features"
            + (missing.Count == 0 ? "." : $", all except {string.Join(' ', missing)}.");
    }

    private static bool CanMeetAcrossOperations((Feature First, Feature Second) pair) =>
        !(Protocols.Contains(pair.First) && OfOperation.Contains(pair.Second))
        && !(Transactions.Contains(pair.First) && pair.Second == Feature.ConnectionState);

    private static IEnumerable<(Feature First, Feature Second)> PairsOf(IEnumerable<Feature> features)
    {
        Feature[] all = [.. features.Distinct()];
        return from first in all from second in all where first < second select (first, second);
    }

    private static Feature[] Range(Feature first, Feature last) =>
        Array.FindAll(Enum.GetValues<Feature>(), each => each >= first && each <= last);
}
