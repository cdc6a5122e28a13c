using Graft.Network;

namespace Graft;

/// <summary>Whether each node's certificate, secret and archive keys would load from disk now.</summary>
internal static class CredentialFileRules
{
    internal static readonly Fact CertificateProblem = new("certificate-problem");
    internal static readonly Fact SecretProblem = new("secret-problem");
    internal static readonly Fact ArchiveProblem = new("archive-settings-problem");

    /// <summary>The path of a secret file that has changed by more than one step of a rotation.</summary>
    internal static readonly Fact ReplacedSecret = new("replaced-secret");

    internal static readonly ConditionKind CertificateFile = new(
        "certificate-file",
        HealthQuestion.Restart,
        "A node's certificate, key or CA file can't be loaded, or peers would reject the certificate.",
        "[Correct the files](security.md#rotate-a-certificate) before you restart any node."
    );

    internal static readonly ConditionKind SecretFile = new(
        "secret-file",
        HealthQuestion.Restart,
        "A node's secret file can't be loaded, or no longer matches the secret in use.",
        "Put the secret back, and [rotate it in steps](security.md#rotate-the-cluster-secret)."
    );

    internal static readonly ConditionKind ArchiveKeyFile = new(
        "archive-key-file",
        HealthQuestion.Restart,
        "A node's archive key file can't be loaded.",
        "Put the file back. Both the node's next start and a restore need it."
    );

    internal static readonly RuleSet Rules = new(Evaluate, [CertificateFile, SecretFile, ArchiveKeyFile]);

    private static IEnumerable<Condition> Evaluate(ClusterFacts cluster)
    {
        foreach ((MemberFacts member, NodeVitals vitals) in cluster.Reports)
        {
            if (CertificateProblem.Text(vitals) is { } certificate)
            {
                yield return Unusable(CertificateFile, member, "certificate", certificate);
            }

            if (SecretProblem.Text(vitals) is { } secret)
            {
                yield return Unusable(SecretFile, member, "secret file", secret);
            }
            else if (cluster.Members.Count > 1 && ReplacedSecret.Text(vitals) is { } path)
            {
                string problem = $"{path} must keep the secret in use, and begin with one that the nodes accept";
                yield return Unusable(SecretFile, member, "secret file", problem);
            }

            if (ArchiveProblem.Text(vitals) is { } key)
            {
                yield return Unusable(ArchiveKeyFile, member, "archive key file", key);
            }
        }
    }

    private static Condition Unusable(ConditionKind kind, MemberFacts member, string subject, string problem) =>
        kind.Failing(
                $"{member.Name} wouldn't work after a restart, because its {subject} is unusable",
                $"{problem.TrimEnd('.')}. Correct this before you restart the node"
            )
            .On(member);
}
