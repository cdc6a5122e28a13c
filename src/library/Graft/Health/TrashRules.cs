using Graft.Network;

namespace Graft;

/// <summary>Reports on the trash, in which <c>graft run --files</c> keeps deleted files.</summary>
internal static class TrashRules
{
    internal static readonly ConditionKind Trash = new(
        "application-trash",
        HealthQuestion.Restore,
        "The nodes keep the application's deleted files for different periods.",
        "Start all nodes with the same `--keep-deleted`."
    );

    internal static readonly RuleSet Rules = new(Evaluate, [Trash]);

    /// <summary>The number of deleted files in the node's replica.</summary>
    internal static readonly Fact Files = new("trash-files");

    internal static readonly Fact Bytes = new("trash-bytes");

    /// <summary>The age of the oldest deletion. Absent if the trash is empty.</summary>
    internal static readonly Fact ReachSeconds = new("trash-reach");

    /// <summary>The node's <c>--keep-deleted</c>. Absent if the node replicates no directories.</summary>
    internal static readonly Fact RetentionSeconds = new("trash-retention");

    /// <summary>Returns the report that describes the trash best, or null if no node has a trash.</summary>
    internal static NodeVitals? FindReport(List<NodeVitals> nodes) =>
        nodes
            .Prepend(ProgramVerdict.Of(nodes)?.Active)
            .FirstOrDefault(static each => RetentionSeconds.Number(each) is not null);

    /// <summary>Returns text such as "3 deleted files (2 MB), and reaches back 5 min", or null if empty.</summary>
    internal static string? DescribeContents(NodeVitals? report) =>
        Files.Number(report) is > 0 and long files
            ? $"{Words.Count(files, "deleted file")} ({Words.Bytes(Bytes.Number(report) ?? 0)}), and reaches back "
                + Durations.Roughly(TimeSpan.FromSeconds(ReachSeconds.Number(report) ?? 0))
            : null;

    private static IEnumerable<Condition> Evaluate(ClusterFacts facts)
    {
        if (FindReport(facts.Vitals) is not { } report)
        {
            yield break;
        }

        string contents = DescribeContents(report) is { } text ? $"the trash has {text}" : "the trash is empty";
        string[] periods =
        [
            .. facts.Vitals.Select(RetentionSeconds.Number).OfType<long>().Distinct().Order().Select(Format),
        ];
        yield return periods is [var period]
            ? Trash.Ok($"{contents}; --keep-deleted is {period}")
            : Trash.Warning(
                $"{contents}; --keep-deleted differs between the nodes: {string.Join(", ", periods)}",
                "the value of the node that runs the application applies, so a failover can expire deleted files. "
                    + "Start all nodes with the same value"
            );

        static string Format(long seconds) => seconds == 0 ? "0" : Durations.Format(TimeSpan.FromSeconds(seconds));
    }
}
