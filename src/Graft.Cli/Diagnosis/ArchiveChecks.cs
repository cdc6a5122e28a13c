using Graft.Network;

namespace Graft.Cli;

/// <summary>Checks that the cluster's writes are being archived, if any node has an archive configured.</summary>
internal static class ArchiveChecks
{
    // Verification normally takes up to 20 seconds.
    private static readonly TimeSpan LagMax = TimeSpan.FromMinutes(1);

    /// <summary>Whether the cluster runs a <c>graft run</c> application.</summary>
    internal static bool HasProgram(IReadOnlyList<(string Node, NodeReport Report)> reports) =>
        reports.Any(static each => each.Report.Vitals.Program.Length > 0);

    internal static void Add(Checks checks, IReadOnlyList<(string Node, NodeReport Report)> reports)
    {
        (string Node, NodeVitals Vitals)[] with =
        [
            .. reports
                .Select(static each => (each.Node, each.Report.Vitals))
                .Where(static each => each.Vitals.Archive.Length > 0),
        ];
        if (with.Length == 0)
        {
            return;
        }

        bool hasProgram = HasProgram(reports);
        string[] others =
        [
            .. with.Where(each => hasProgram && !ArchiveVerdict.ArchivesProgram(each.Vitals))
                .Select(static each => each.Node),
        ];
        if (others.Length > 0)
        {
            checks.Add(
                CheckLevel.Fail,
                $"the archive of {string.Join(", ", others)} doesn't contain the application's data",
                "only graft run of version 0.3.0 or later archives it. Upgrade these nodes, or remove their archive "
                    + "setting"
            );
            return;
        }

        foreach ((string node, NodeVitals vitals) in with.Where(static each => each.Vitals.ArchiveTrouble.Length > 0))
        {
            string time = vitals is { ArchiveTroubleSince: { } since, Clock: { } now }
                ? $" for {Durations.Roughly(now - since)}"
                : "";
            checks.Add(
                CheckLevel.Fail,
                $"{node} reports that the archive has been failing{time}",
                vitals.ArchiveTrouble
            );
        }

        string[] without =
        [
            .. reports
                .Where(static each => each.Report.Vitals is { Archive.Length: 0, IsWitness: false })
                .Where(each => !hasProgram || each.Report.Vitals.Program.Length > 0)
                .Select(static each => each.Node),
        ];
        string[] locations = [.. with.Select(static each => each.Vitals.Archive).Distinct(StringComparer.Ordinal)];
        if (without.Length > 0)
        {
            checks.Add(
                CheckLevel.Fail,
                $"{string.Join(", ", without)} {(without.Length == 1 ? "has" : "have")} no archive configured, but "
                    + "the other nodes do",
                "writes are not archived while such a node is the leader. Start all nodes with the same --archive"
            );
        }
        else if (locations.Length > 1)
        {
            checks.Add(
                CheckLevel.Warn,
                $"nodes have different archives: {string.Join(", ", locations)}",
                "each archive contains only the writes of some leaders. Start all nodes with the same --archive"
            );
        }

        var archive = ArchiveVerdict.Of([.. reports.Select(static each => each.Report.Vitals)]);
        if (archive.State is ArchiveState.Unverified or ArchiveState.Unverifiable)
        {
            checks.Add(CheckLevel.Warn, $"the archive in {archive.Location} is not verified yet", archive.Why);
        }
        else if (archive.State == ArchiveState.Verified && without.Length == 0 && locations.Length == 1)
        {
            checks.Add(
                archive.Lag > LagMax ? CheckLevel.Warn : CheckLevel.Ok,
                archive.Lag switch
                {
                    null => $"writes are archived in {archive.Location} up to entry {Words.Number(archive.Entry ?? 0)}",
                    { Ticks: 0 } => $"all writes are archived in {archive.Location}",
                    { } lag => $"writes are archived in {archive.Location}, with a lag of {Durations.Roughly(lag)}",
                },
                ArchiveText.Range(archive)
            );
        }
    }
}
