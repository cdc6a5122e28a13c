using System.Runtime.InteropServices;
using Graft.Network;

namespace Graft;

/// <summary>Checks that the nodes of one platform have loaded the same file for each extension and version.</summary>
/// <remarks>A difference only warns, because a rolling restart with a rebuilt file must pass its checks.</remarks>
internal static class ExtensionRules
{
    /// <summary>Each loaded extension as <c>name@version=hash</c>, separated by commas.</summary>
    internal static readonly Fact Files = new("extension-files");

    /// <summary>The platform for which the node needs its files.</summary>
    internal static readonly Fact Platform = new("extension-platform");

    internal static readonly ConditionKind Differ = new(
        "extension-differs",
        HealthQuestion.Write,
        "A node has loaded another file for an extension's name and version than other nodes of its platform.",
        "Restart it with the same file as the others, or give the new file a new version."
    );

    internal static readonly RuleSet Rules = new(Evaluate, [Differ]);

    private const int HashLength = 12;

    // The runtime identifier isn't used as it is, because a distribution's build of .NET names the distribution.
    private static string OwnPlatform =>
        (
            OperatingSystem.IsWindows() ? "windows"
            : OperatingSystem.IsMacOS() ? "macos"
            : RuntimeInformation.RuntimeIdentifier.Split('-', '.') is ["alpine", ..] or [_, "musl", ..] ? "linux-musl"
            : "linux"
        ) + $"-{RuntimeInformation.ProcessArchitecture}".ToLowerInvariant();

    /// <summary>Adds the SHA-256 hashes of a node's extension files to its report.</summary>
    internal static NodeVitals AddTo(NodeVitals vitals, IEnumerable<(string Label, string Hash)> files) =>
        string.Join(',', files.Select(static each => $"{each.Label}={each.Hash[..HashLength]}")) is { Length: > 0 } text
        && Files.Text(vitals) is null
            ? Platform.Set(Files.Set(vitals, text), OwnPlatform)
            : vitals;

    private static IEnumerable<Condition> Evaluate(ClusterFacts facts)
    {
        var groups =
            from report in facts.Reports
            from file in Files.Text(report.Vitals)?.Split(',') ?? []
            let parts = file.Split('=')
            where parts is [_, { Length: HashLength }]
            group (report.Member, Hash: parts[1]) by (Label: parts[0], Platform: Platform.Text(report.Vitals));
        foreach (var nodes in groups)
        {
            // If no file is the most common one, nothing shows which is right, so all nodes are named.
            KeyValuePair<string, int>[] counts =
            [
                .. nodes
                    .CountBy(static each => each.Hash, StringComparer.Ordinal)
                    .OrderByDescending(static each => each.Value),
            ];
            string? usual = counts is [var first, var second, ..] && first.Value == second.Value ? null : counts[0].Key;
            foreach ((MemberFacts member, string hash) in nodes.Where(each => each.Hash != usual))
            {
                string others = MemberText.Names(
                    nodes.Where(each => each.Hash != hash).Select(static each => each.Member)
                );
                string reason = $"{member.Name} has another file for the extension {nodes.Key.Label}";
                yield return Differ
                    .Warning(
                        $"{reason} than {others} (its SHA-256 starts with {hash})",
                        "queries may return other results there, and its writes may corrupt indexes. Use the same "
                            + "file on all nodes of a platform, or give the new file a new version",
                        "graft help extensions"
                    )
                    .Announced(reason)
                    .On(member);
            }
        }
    }
}
