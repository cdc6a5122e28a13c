using System.Globalization;
using Graft.Network;

namespace Graft;

/// <summary>Checks that the cluster's writes are being archived, if any node has an archive configured.</summary>
internal static class ArchiveRules
{
    /// <summary>The archived cluster's ID. A restore needs it if several clusters share the archive.</summary>
    internal static readonly Fact Cluster = new("archive-cluster");

    /// <summary>Present if the node has a key, but older restore points are stored in unencrypted objects.</summary>
    internal static readonly Fact HasUnencrypted = new("archive-unencrypted");

    internal static readonly ConditionKind Archive = new(
        "archive",
        HealthQuestion.Restore,
        "A node can't use the [archive](continuous-backup.md), or the newest writes can't be restored. A lag "
            + "of more than a minute warns.",
        "The condition gives the storage's error and the remedy."
    );

    internal static readonly ConditionKind Archives = new(
        "archives",
        HealthQuestion.Restore,
        "Only some nodes have an archive, or the nodes use different archives.",
        "Start all nodes with the same `--archive`."
    );

    internal static readonly ConditionKind Unverified = new(
        "archive-unverified",
        HealthQuestion.Restore,
        "No other node has read the uploads back yet.",
        "Wait. If this persists, check that all nodes use the same storage."
    );

    internal static readonly RuleSet Rules = new(Evaluate, [Archive, Archives, Unverified]);

    private const string Headline = "the archive is failing";

    // Verification normally takes up to 20 seconds.
    private static readonly TimeSpan LagMax = TimeSpan.FromMinutes(1);

    /// <summary>Formats the verified restore points, and which databases they cover if there are several.</summary>
    internal static string DescribeRange(ArchiveVerdict archive, ClusterFacts facts)
    {
        if (DatabaseTotals.FindRestorable(facts.Vitals) is var (first, last))
        {
            return $"{Describe(first, last)} (all databases)";
        }

        string range = archive is { Since: { } since, Until: { } until }
            ? Describe(since, until)
            : $"restorable up to entry {Words.Number(archive.Entry ?? 0)}";
        return facts.HasNamedDatabases ? $"{range} (database default)" : range;

        static string Describe(DateTimeOffset since, DateTimeOffset until) =>
            string.Create(CultureInfo.InvariantCulture, $"restorable from {since:u} to {until:u}");
    }

    private static IEnumerable<Condition> Evaluate(ClusterFacts facts)
    {
        List<ClusterFacts.Report> archiving = facts.Reports.FindAll(static each => each.Vitals.Archive.Length > 0);
        if (archiving.Count == 0)
        {
            yield break;
        }

        if (
            archiving.FindAll(each => facts.HasProgram && !ArchiveVerdict.ArchivesProgram(each.Vitals))
            is [_, ..] others
        )
        {
            yield return Archives
                .Failing(
                    $"the archive of {MemberText.Names(others)} doesn't contain the application's data",
                    "only graft run archives it. Start these nodes with graft run, or remove their archive setting"
                )
                .Announced(Headline);
            yield break;
        }

        foreach ((MemberFacts member, NodeVitals vitals) in archiving)
        {
            if (vitals.ArchiveTrouble.Length > 0)
            {
                TimeSpan? duration = vitals.Clock - vitals.ArchiveTroubleSince;
                string reason =
                    $"{member.Name} reports that the archive has been failing"
                    + (duration is { } time ? $" for {Durations.Roughly(time)}" : "");
                yield return Archive.Failing(reason, vitals.ArchiveTrouble).Announced(Headline) with
                {
                    Member = member,
                    Duration = duration,
                };
            }
        }

        Condition? mismatch = FindMismatch(facts, archiving);
        if (mismatch is not null)
        {
            yield return mismatch;
        }

        var archive = ArchiveVerdict.Of(facts.Vitals);
        if (archive.State == ArchiveState.Unverified)
        {
            yield return Unverified.Unknown($"the archive in {archive.Location} is not verified yet", archive.Why) with
            {
                Hint = "",
            };
        }
        else if (archive.State == ArchiveState.Verified && mismatch is null)
        {
            yield return Archive.In(
                archive.Lag > LagMax ? ConditionState.Warning : ConditionState.Ok,
                archive.Lag switch
                {
                    null => $"writes are archived in {archive.Location} up to entry {Words.Number(archive.Entry ?? 0)}",
                    { Ticks: 0 } => $"all writes are archived in {archive.Location}",
                    { } lag => $"writes are archived in {archive.Location}, with a lag of {Durations.Roughly(lag)}",
                },
                DescribeRange(archive, facts) + DescribeOptions(facts.Vitals)
            );
        }
    }

    // Another cluster can start to use the archive at any time, so the options always include the ID.
    private static string DescribeOptions(List<NodeVitals> nodes)
    {
        if (nodes.Select(Cluster.Text).FirstOrDefault(static id => id is not null) is not { } cluster)
        {
            return "";
        }

        bool hasKey = nodes.Exists(static each => ArchiveEncryptionRules.Mode.Text(each) is ArchiveEncryptionRules.On);
        return $" with the options --cluster-id {cluster}{(hasKey ? " --archive-key FILE" : "")}"
            + (
                nodes.Exists(static each => HasUnencrypted.Number(each) == 1)
                    ? ". Older restore points aren't encrypted, and also need --allow-unencrypted"
                    : ""
            );
    }

    private static Condition? FindMismatch(ClusterFacts facts, List<ClusterFacts.Report> archiving)
    {
        // A server that is still starting reports no version, and no archive either.
        List<ClusterFacts.Report> without = facts.Reports.FindAll(each =>
            each.Vitals is { Archive: "", IsWitness: false, Version.Length: > 0 }
            && (!facts.HasProgram || each.Vitals.Program.Length > 0)
        );
        if (without.Count > 0)
        {
            return Archives
                .Failing(
                    $"{MemberText.Names(without)} {(without.Count == 1 ? "has" : "have")} no archive configured, but "
                        + "the other nodes do",
                    "writes are not archived while such a node is the leader. Start all nodes with the same --archive"
                )
                .Announced(Headline);
        }

        string[] locations = [.. archiving.Select(static each => each.Vitals.Archive).Distinct(StringComparer.Ordinal)];
        return locations.Length == 1
            ? null
            : Archives.Warning(
                $"nodes have different archives: {string.Join(", ", locations)}",
                "each archive contains only the writes of some leaders. Start all nodes with the same --archive"
            );
    }
}
