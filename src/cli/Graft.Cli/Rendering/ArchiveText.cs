using System.Globalization;
using System.Text.Json;
using Graft.Network;

namespace Graft.Cli;

/// <summary>Formats the state of a cluster's archive.</summary>
internal static class ArchiveText
{
    /// <summary>Formats the state as a line. Empty if the cluster has no archive.</summary>
    internal static string Line(ArchiveVerdict archive, ClusterFacts facts) =>
        archive.State switch
        {
            ArchiveState.Off => "",
            ArchiveState.Verified => $"archive {Range(archive, facts)}   archive lag {Lag(archive)}\n",
            ArchiveState.Failing when archive.Entry is not null => $"archive FAILING   {Range(archive, facts)}\n",
            ArchiveState.Failing => "archive FAILING   no verified restore point\n",
            _ => "archive not verified yet\n",
        };

    internal static void WriteJson(Utf8JsonWriter json, ArchiveVerdict archive, ClusterFacts facts)
    {
        if (archive.State == ArchiveState.Off)
        {
            return;
        }

        json.WriteString("archiveState", archive.Key);
        if (archive.Entry is not { } entry)
        {
            json.WriteNull("archiveRestorable");
            return;
        }

        json.WriteStartObject("archiveRestorable");
        json.WriteNumber("entry", entry);
        json.WriteString("since", archive.Since?.UtcDateTime.ToString("O", CultureInfo.InvariantCulture));
        json.WriteString("until", archive.Until?.UtcDateTime.ToString("O", CultureInfo.InvariantCulture));
        if (archive.Lag is { } lag)
        {
            json.WriteNumber("lagSeconds", Math.Round(lag.TotalSeconds, 3));
        }
        else
        {
            json.WriteNull("lagSeconds");
        }

        json.WriteEndObject();
        if (DatabaseTotals.FindRestorable(facts.Vitals) is var (since, until))
        {
            json.WriteStartObject("archiveRestorableAll");
            json.WriteString("since", since.UtcDateTime.ToString("O", CultureInfo.InvariantCulture));
            json.WriteString("until", until.UtcDateTime.ToString("O", CultureInfo.InvariantCulture));
            json.WriteEndObject();
        }
    }

    private static string Lag(ArchiveVerdict archive) => archive.Lag is { } lag ? Durations.Format(lag) : "unknown";

    private static string Range(ArchiveVerdict archive, ClusterFacts facts) =>
        ArchiveRules.DescribeRange(archive, facts);
}
