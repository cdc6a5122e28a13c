using Graft.Network;

namespace Graft.Cli;

/// <summary>Checks that the cluster's writes are being archived, if any node has an archive configured.</summary>
internal static class ArchiveChecks
{
    // A normal upload to a bucket can take this long.
    private static readonly TimeSpan NormalLag = TimeSpan.FromSeconds(5);

    /// <summary>Whether the cluster's data belongs to a program of <c>graft run</c>, which isn't archived.</summary>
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

        // Nodes of 0.2.0 accept the setting, and so do members that were started with graft start.
        if (HasProgram(reports))
        {
            checks.Add(
                CheckLevel.Fail,
                $"the archive of {string.Join(", ", with.Select(static each => each.Node))} doesn't contain the "
                    + "program's databases",
                "graft run can't archive them. Remove the archive setting, and make regular backups",
                "graft backup FILE"
            );
            return;
        }

        foreach ((string node, NodeVitals vitals) in with.Where(static each => each.Vitals.ArchiveTrouble.Length > 0))
        {
            string time = vitals is { ArchiveTroubleSince: { } since, Clock: { } now }
                ? $" for {Durations.Roughly(now - since)}"
                : "";
            checks.Add(CheckLevel.Fail, $"{node} hasn't been able to use the archive{time}", vitals.ArchiveTrouble);
        }

        string[] without =
        [
            .. reports.Where(static each => each.Report.Vitals.Archive.Length == 0).Select(static each => each.Node),
        ];
        string[] places = [.. with.Select(static each => each.Vitals.Archive).Distinct(StringComparer.Ordinal)];
        if (without.Length > 0)
        {
            checks.Add(
                CheckLevel.Warn,
                $"{string.Join(", ", without)} {(without.Length == 1 ? "has" : "have")} no archive, and the others do",
                "while such a node leads, no write is archived. Start it with the same --archive"
            );
        }
        else if (places.Length > 1)
        {
            checks.Add(
                CheckLevel.Warn,
                $"nodes have different archives: {string.Join(", ", places)}",
                "each has the writes of some leaders only. Start all nodes with the same --archive"
            );
        }
        else if (with.All(static each => each.Vitals.ArchiveTrouble.Length == 0))
        {
            TimeSpan behind = with.Max(static each => each.Vitals.ArchiveBehind ?? default);
            checks.Add(
                CheckLevel.Ok,
                behind > NormalLag
                    ? $"writes are archived in {places[0]}, but for those of the last {Durations.Roughly(behind)}"
                    : $"all writes are archived in {places[0]}"
            );
        }
    }
}
