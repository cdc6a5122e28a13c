using System.Globalization;
using Graft.Network;

namespace Graft.Cli;

/// <summary>The remaining validity of a node's certificate, by the node's own clock.</summary>
internal static class CertificateExpiry
{
    // Matches the threshold in deploy/alerts.yaml.
    private static readonly TimeSpan Notice = TimeSpan.FromDays(30);

    internal static TimeSpan? Left(NodeVitals? own) => own?.CertificateExpires - own?.Clock;

    internal static bool IsShort(NodeVitals? own) => Left(own) < Notice;

    internal static string Describe(NodeVitals own)
    {
        string day = own.CertificateExpires!.Value.UtcDateTime.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
        return $"{(Left(own) > TimeSpan.Zero ? "expires" : "expired")} on {day}";
    }
}
