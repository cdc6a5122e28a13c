using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli.Tests;

public sealed class UpgradeCheckTests
{
    private const string Offered = "0.7.0";

    [Fact]
    public void An_upgrade_can_be_rolled_back_until_the_last_node_is_upgraded() =>
        Assert.Equal(
            """
              ok    the cluster is ready for a rolling upgrade to graft 0.7.0, one node at
                    a time
                      until the last node is upgraded, you can roll back by reinstalling
                      graft 0.6.0. After that, the only way to roll back is to restore a
                      backup, so make one now
                      run: graft help upgrade

            """,
            Look(voters: 3, down: 0, "0.6.0", "0.6.0", "0.6.0")
        );

    [Fact]
    public void A_partial_upgrade_reports_its_progress() =>
        Assert.Contains(
            "upgrade to graft 0.7.0 can continue: 1 of 3 nodes upgraded",
            Look(voters: 3, down: 0, "0.7.0", "0.6.0", "0.6.0"),
            StringComparison.Ordinal
        );

    [Fact]
    public void A_witness_does_not_keep_a_rollback_possible() =>
        Assert.Contains(
            "until the last node other than a witness is upgraded",
            Look(voters: 3, down: 0, ["0.7.0", "0.6.0", "0.6.0"], witness: 2),
            StringComparison.Ordinal
        );

    [Theory]
    [InlineData(3, 1)]
    [InlineData(1, 0)]
    public void A_restart_that_would_lose_quorum_gets_a_warning(int voters, int down) =>
        Assert.Contains(
            "warn  don't upgrade any node to graft 0.7.0 yet",
            Look(voters, down, [.. Enumerable.Repeat("0.6.0", voters - down)]),
            StringComparison.Ordinal
        );

    [Theory]
    [InlineData("0.5.0", "0.5.0", "0.5.0")]
    [InlineData("0.6.0", "0.6.0", "0.1.0")]
    [InlineData("0.7.0", "0.5.0", "0.6.0")]
    [InlineData("0.6.0", "0.6.0", "")]
    public void A_cluster_with_a_node_before_0_6_is_not_ready_and_gets_both_ways_out(string a, string b, string c)
    {
        string advice = string.Join(
            ' ',
            Look(voters: 3, down: 0, a, b, c).Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries)
        );

        Assert.StartsWith(
            "warn a rolling upgrade to graft 0.7.0 is not possible yet",
            advice,
            StringComparison.Ordinal
        );
        Assert.Contains("to 0.6.0 first, one at a time, or stop all nodes and", advice, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("The upgrade can't finish. A database has an invalid name.", "don't upgrade any node")]
    [InlineData("A file is too large.", "ready for a rolling upgrade")]
    public void An_application_whose_conversion_is_blocked_is_not_ready(string note, string expected) =>
        Assert.Contains(
            expected,
            Look(voters: 3, down: 0, ["0.6.0", "0.6.0", "0.6.0"], witness: null, note),
            StringComparison.Ordinal
        );

    [Theory]
    [InlineData("0.6.0", "don't upgrade any node")]
    [InlineData("0.7.0", "can continue")]
    public void An_earlier_change_of_the_rules_must_finish_before_the_upgrade_begins(string first, string expected) =>
        Assert.Contains(
            expected,
            Look(voters: 3, down: 0, [first, "0.6.0", "0.6.0"], witness: null, library: "uses SQL rules version 6"),
            StringComparison.Ordinal
        );

    [Fact]
    public void An_up_to_date_cluster_gets_no_upgrade_advice() =>
        Assert.Equal("", Look(voters: 3, down: 0, "0.7.0", "0.8.0", ""));

    private static string Look(int voters, int down, params string[] versions) =>
        Look(voters, down, versions, witness: null);

    private static string Look(
        int voters,
        int down,
        string[] versions,
        int? witness,
        string? note = null,
        string library = ""
    )
    {
        ulong[] ids = [.. Enumerable.Range(1, voters).Select(static id => (ulong)id)];
        var members = Membership.Of(ids);
        var view = new MembersView(
            new NodeId(1),
            new Term(7),
            new LogIndex(12),
            new LogIndex(40),
            members,
            IsChanging: false,
            [
                .. ids.Select(id => new MemberView
                {
                    Member = members.Find(new NodeId(id))!.Value,
                    Name = $"n{id}",
                    Address = $"10.0.0.{id}:8080",
                    Phase = CatchUpPhase.CaughtUp,
                    Match = new LogIndex(40),
                    Lag = 0,
                    SilentFor = (int)id > voters - down ? TimeSpan.FromSeconds(9) : TimeSpan.Zero,
                    IsReachable = (int)id <= voters - down,
                }),
            ]
        );
        var vitals = new MemberHealth([
            .. versions.Select(
                (version, i) =>
                    new MemberHealth.Row(
                        new NodeId(ids[i]),
                        new()
                        {
                            Version = version,
                            IsWitness = i == witness,
                            Library = library,
                            Program = note is null ? "" : "site",
                            ProgramState =
                                note is null ? null
                                : i == 0 ? ProgramState.Up
                                : ProgramState.Standby,
                            ProgramNotes = note ?? "",
                        }
                    )
            ),
        ]);
        var health = HealthReport.Evaluate(ClusterHealth.FactsOf(view, vitals) with { OfferedVersion = Offered });
        var checks = new Checks();
        checks.Add(health.Conditions.Where(static each => each.Kind == VersionRules.Upgrade));
        return checks.ToString();
    }
}
