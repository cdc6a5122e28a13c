using Graft.Network;

namespace Graft;

/// <summary>Whether each node's configuration, certificate, secret and archive keys would load now.</summary>
internal static class CredentialFileRules
{
    internal static readonly Fact CertificateProblem = new("certificate-problem");
    internal static readonly Fact SecretProblem = new("secret-problem");
    internal static readonly Fact ArchiveProblem = new("archive-settings-problem");
    internal static readonly Fact ConfigurationProblem = new("configuration-problem");
    internal static readonly Fact ApplicationProblem = new("application-problem");

    // The program and the scripts in the command of graft run, one per line.
    internal static readonly Fact CommandFiles = new("command-files");
    internal static readonly Fact MissingCommandFiles = new("missing-command-files");

    // The PeerTrust with which the node would start.
    internal static readonly Fact SecretTrust = new("secret-trust");
    internal static readonly Fact CertificateTrust = new("certificate-trust");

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
        "A node's secret file can't be loaded, or peers would reject its secret.",
        "Put the secret back, and [rotate it in steps](security.md#rotate-the-cluster-secret)."
    );

    internal static readonly ConditionKind ArchiveKeyFile = new(
        "archive-key-file",
        HealthQuestion.Restart,
        "A node's archive key file can't be loaded.",
        "Put the file back. Both the node's next start and a restore need it."
    );

    internal static readonly ConditionKind Configuration = new(
        "configuration",
        HealthQuestion.Restart,
        "A node's configuration file is invalid or names another data directory, or a program that it runs is missing.",
        "Correct the problem before you restart the node. Add a newer release's settings only after the upgrade."
    );

    internal static readonly RuleSet Rules = new(
        Evaluate,
        [CertificateFile, SecretFile, ArchiveKeyFile, Configuration]
    );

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

            string? invalid = ConfigurationProblem.Text(vitals) ?? ExtensionFacts.FindRestartProblem(vitals);
            if (SecretProblem.Text(vitals) is null && invalid is not null)
            {
                yield return Unusable(Configuration, member, "configuration", invalid);
            }
            else if (ConfigurationProblem.WhyUnknown(vitals) is { } error)
            {
                yield return Configuration
                    .Unknown($"{member.Name} can't check whether it would start again", error)
                    .On(member);
            }

            // A running application may not need its files again, but no other node can take over without them.
            if ((ApplicationProblem.Text(vitals) ?? FindMissingFile(cluster, vitals)) is { } missing)
            {
                Condition found = Configuration
                    .Failing(
                        $"{member.Name} couldn't start the application",
                        $"{missing.TrimEnd('.')}. Correct this before a failover or a restart"
                    )
                    .On(member);
                yield return ProgramVerdict.StateOf(vitals) == ProgramState.Standby ? found.UnfitToLead(member) : found;
            }
        }

        // These concern no single member: open connections hide the problem until either node restarts.
        if (FindRejection(cluster, SecretTrust, "cluster secret") is { } ofSecret)
        {
            yield return SecretFile.Failing(
                ofSecret,
                "each node's secret file must contain the first secret of every other node"
            );
        }

        if (FindRejection(cluster, CertificateTrust, "TLS settings") is { } ofTls)
        {
            yield return CertificateFile.Failing(
                ofTls,
                "each node needs a certificate from an authority in every other node's CA file"
            );
        }
    }

    private static string? FindMissingFile(ClusterFacts cluster, NodeVitals vitals) =>
        (
            from file in MissingCommandFiles.Text(vitals)?.Split('\n', StringSplitOptions.RemoveEmptyEntries) ?? []
            from other in cluster.Reports
            where CommandFiles.Text(other.Vitals)?.Split('\n').Contains(file) == true
            select $"the command needs '{file}', which is present on {other.Member.Name} but not on this node"
        ).FirstOrDefault();

    private static string? FindRejection(ClusterFacts cluster, Fact fact, string subject)
    {
        List<ClusterFacts.Report> reports = cluster.Reports;
        List<PeerTrust?> trusts = reports.ConvertAll(report => PeerTrust.Parse(fact.Text(report.Vitals)));
        for (int i = 0; i < trusts.Count; i++)
        {
            if (trusts[i] is { } own && trusts.FindIndex(peer => peer?.Accepts(own) == false) is >= 0 and int other)
            {
                return $"{reports[other].Member.Name} would reject the {subject} of {reports[i].Member.Name}";
            }
        }

        return null;
    }

    private static Condition Unusable(ConditionKind kind, MemberFacts member, string subject, string problem) =>
        kind.Failing(
                $"{member.Name} wouldn't work after a restart, because its {subject} is unusable",
                $"{problem.TrimEnd('.')}. Correct this before you restart the node"
            )
            .On(member);
}
