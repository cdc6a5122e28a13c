using System.Globalization;
using Graft.Network;

namespace Graft;

/// <summary>Checks the remaining validity of each node's certificate, by the node's own clock.</summary>
internal static class CertificateRules
{
    internal static readonly ConditionKind Certificate = new(
        "certificate",
        HealthQuestion.Access,
        "A certificate in a node's chain, up to the root, has expired. Warns 30 days ahead.",
        "[Replace the certificate files](security.md). No restart is needed."
    );

    internal static readonly RuleSet Rules = new(Evaluate, [Certificate]);

    // Matches the threshold in deploy/alerts.yaml.
    private static readonly TimeSpan Notice = TimeSpan.FromDays(30);

    private static IEnumerable<Condition> Evaluate(ClusterFacts facts)
    {
        foreach ((MemberFacts member, NodeVitals vitals) in facts.Reports)
        {
            if (vitals is { CertificateExpires: { } end, Clock: { } now } && end - now < Notice)
            {
                string day = end.UtcDateTime.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
                string expiry = $"{(end > now ? "expires" : "expired")} on {day}";
                Condition found = Certificate.In(
                    end > now ? ConditionState.Warning : ConditionState.Failing,
                    $"the certificate of {member.Name}, or its CA certificate, {expiry}",
                    "connections to the node fail once the certificate has expired. Replace the certificate files; "
                        + "no restart is needed",
                    "graft help security"
                );
                yield return found with
                {
                    Member = member,
                    Hint = $"renew the certificate of {member.Name}, which {expiry}",
                };
            }
        }
    }
}
