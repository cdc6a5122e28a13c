using Graft.Network;

namespace Graft.Cli.Tests;

public sealed class ExtensionHealthTests
{
    // Each node is "platform version hash", or "-" if it reports no files.
    [Theory]
    [InlineData("x64 1 a,x64 1 a,x64 1 a", "")]
    [InlineData("x64 1 a,x64 1 b,x64 1 a", "1")]
    [InlineData("x64 1 a,x64 1 b,-", "0 1")]
    [InlineData("x64 1 a,arm64 1 b,x64 1 a", "")]
    [InlineData("x64 1 a,x64 2 b,-", "")]
    public void Health_names_the_nodes_whose_file_differs_from_the_others_of_their_platform(string nodes, string named)
    {
        ClusterFacts facts = CredentialFileTests.FactsOf([.. nodes.Split(',').Select(ReportOf)]);

        Condition[] found = [.. ExtensionRules.Rules.Evaluate(facts)];

        Assert.Equal(named, string.Join(' ', found.Select(each => facts.Members.ToList().IndexOf(each.Member!))));
        Assert.All(found, static each => Assert.Contains("words@1", each.Reason, StringComparison.Ordinal));
    }

    [Fact]
    public void A_restart_without_an_extension_is_noticed_although_the_setting_has_declarations()
    {
        NodeVitals vitals = ExtensionFacts.Dropped.Set(ExtensionFacts.Enabled.Set(new(), "a@1,b@1:f:g"), "b@1");

        Assert.Contains("b@1", ExtensionFacts.FindRestartProblem(vitals), StringComparison.Ordinal);
    }

    private static NodeVitals ReportOf(string node) =>
        node.Split(' ') is [var platform, var version, [var digit]]
            ? ExtensionRules.Platform.Set(
                ExtensionRules.AddTo(new(), [($"words@{version}", new string(digit, 64))]),
                platform
            )
            : new();
}
