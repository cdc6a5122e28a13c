using Graft.Network;

namespace Graft;

/// <summary>Whether authentication and TLS are enforced, and whether the tokens in use remain valid.</summary>
internal static class AccessRules
{
    // The values of Authentication.
    internal const string Required = "required";
    internal const string Optional = "optional";
    internal const string NoSecret = "no-secret";

    internal static readonly Fact Authentication = new("authentication");
    internal static readonly Fact AllowsPlain = new("allows-plain");

    /// <summary>The ID of the token that expires first, among those that clients use at the node.</summary>
    internal static readonly Fact TokenId = new("token-id");
    internal static readonly Fact TokenDatabase = new("token-database");
    internal static readonly Fact TokenExpires = new("token-expires");

    internal static readonly ConditionKind Open = new(
        "authentication",
        HealthQuestion.Access,
        "A node's secret file has a `*` line, or only some nodes have a secret file.",
        "[Finish turning on authentication](security.md)."
    );

    internal static readonly ConditionKind Plaintext = new(
        "plaintext",
        HealthQuestion.Access,
        "A node has a certificate, but also accepts connections without TLS.",
        "[Finish turning on TLS](security.md)."
    );

    internal static readonly ConditionKind Token = new(
        "token",
        HealthQuestion.Access,
        "A token that was used in the last 7 days expires within 14 days, or a client has sent an expired token in "
            + "the last hour.",
        "Give the client a new token with `graft token create`, and revoke the old one."
    );

    internal static readonly RuleSet Rules = new(Evaluate, [Open, Plaintext, Token]);

    private static readonly TimeSpan TokenNotice = TimeSpan.FromDays(14);

    // These only warn: the first two are steps of a migration with rolling restarts, and a client that knows only the
    // ID of an expired token must not be able to fail the cluster's check.
    private static IEnumerable<Condition> Evaluate(ClusterFacts cluster)
    {
        bool hasSecret = cluster.Vitals.Exists(static vitals => Authentication.Text(vitals) is Required or Optional);
        foreach ((MemberFacts member, NodeVitals vitals) in cluster.Reports)
        {
            if (hasSecret && Authentication.Text(vitals) is (Optional or NoSecret) and string mode)
            {
                yield return (
                    mode == Optional
                        ? Open.Warning(
                            $"{member.Name} gives full access to clients without credentials",
                            "remove the line * from the secret file once all nodes and clients authenticate"
                        )
                        : Open.Warning(
                            $"{member.Name} has no cluster secret, although other nodes do",
                            "restart the node with --secret-file"
                        )
                ).On(member);
            }

            if (AllowsPlain.Number(vitals) == 1)
            {
                yield return Plaintext
                    .Warning(
                        $"{member.Name} accepts connections without TLS",
                        "stop allowing plaintext once all nodes and clients use TLS"
                    )
                    .On(member);
            }
        }

        if (
            cluster.Vitals.MinBy(TokenExpires.Time) is { Clock: { } now } first
            && TokenExpires.Time(first) is { } expires
            && expires - now < TokenNotice
        )
        {
            string database = TokenDatabase.Text(first) is { Length: > 0 } name ? $" --database {name}" : "";
            yield return Token.Warning(
                $"a client uses the token {TokenId.Text(first)}, "
                    + $"which {(expires > now ? "expires" : "expired")} at {expires:u}",
                "give the client a new token, and revoke this one",
                $"graft token list{database}{cluster.CommandSuffix}"
            );
        }
    }
}
