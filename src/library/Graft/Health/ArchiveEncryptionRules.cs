using Graft.Network;

namespace Graft;

/// <summary>Checks that an encrypted archive stays encrypted, whichever node is the leader.</summary>
internal static class ArchiveEncryptionRules
{
    // The values of Mode.
    internal const string On = "on";
    internal const string Off = "off";
    internal const string KeyRemoved = "key-removed";

    /// <summary>Whether the node encrypts its uploads and, if not, whether the archive requires a key.</summary>
    internal static readonly Fact Mode = new("archive-encryption");

    /// <summary>Present if the node has a key, but its configuration no longer names one.</summary>
    internal static readonly Fact EndsAtRestart = new("archive-encryption-ends");

    internal static readonly ConditionKind Encryption = new(
        "archive-encryption",
        HealthQuestion.Restore,
        "A node has no key for the encrypted archive, so it uploads nothing. Warns before a restart that would remove "
            + "the key.",
        "Start all nodes with `--archive-key`, or [turn off encryption](continuous-backup.md#turn-off-encryption)."
    );

    internal static readonly RuleSet Rules = new(Evaluate, [Encryption]);

    private const string Effect = "a leader without the key can't add writes to the encrypted archive";

    private static IEnumerable<Condition> Evaluate(ClusterFacts cluster)
    {
        bool hasKey = cluster.Vitals.Exists(static vitals => Mode.Text(vitals) is On);
        foreach ((MemberFacts member, NodeVitals vitals) in cluster.Reports)
        {
            // A witness uploads nothing.
            if (!vitals.IsWitness && Find(cluster, member.Name, vitals, hasKey) is { } condition)
            {
                yield return condition.On(member);
            }
        }
    }

    // The warnings are steps of a rolling restart that adds or removes the key.
    private static Condition? Find(ClusterFacts cluster, string name, NodeVitals vitals, bool hasKey) =>
        Mode.Text(vitals) switch
        {
            KeyRemoved => Encryption.Failing(
                $"{name} has no key for the encrypted archive",
                $"{Effect}. Restart the node with --archive-key. To turn off encryption instead, confirm that once "
                    + "all nodes run without a key",
                $"graft archive snapshot --no-encrypt{cluster.CommandSuffix}"
            ),
            Off when hasKey => Encryption
                .Warning(
                    $"{name} has no archive key, although other nodes do",
                    $"{Effect}. Restart the node with --archive-key"
                )
                .Announced("only some nodes encrypt the archive"),
            On when EndsAtRestart.Number(vitals) == 1 => Encryption
                .Warning(
                    $"{name} will lose its archive key at its next start",
                    $"{Effect}. Put archive-key back into the node's configuration"
                )
                .Announced("a restart would remove the archive's key"),
            _ => null,
        };
}
