using System.Text.RegularExpressions;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Evaluates deploy/alerts.yaml with Prometheus's <c>promtool test rules</c>.</summary>
[Trait("Tier", "All")]
[Trait("Needs", "promtool")]
public sealed class AlertRuleTests
{
    private const string Firing = "ALERTS{alertstate=\"firing\"}";

    private static readonly string Rules = Path.Join(SourceTree.Root, "deploy", "alerts.yaml");

    private static readonly Series Up = new("up", "1x35");

    // The alerts that must fire after 35 minutes, without their prefix, and the series that cause them.
    private static readonly (string Alerts, Series[] Input)[] Cases =
    [
        ("", [Up, .. HealthGauges.Kinds.SelectMany(static kind => State(kind.Id, 0))]),
        ("", State("single-voter", 1)),
        ("", [.. State("no-quorum", 3), .. State("no-quorum", 0, "b")]),
        ("", [new("graft_accounts_unavailable", "1x35", "graft_state=\"witness\"")]),
        ("", [new("graft_health_condition", "0x33 3 3", "graft_condition=\"down\"")]),
        ("NobodyLeads", [.. State("no-quorum", 3), .. State("no-leader", 3, "b")]),
        ("NobodyLeads", State("group-no-leader", 3)),
        ("SingleCopy", State("copies", 3)),
        ("ApplyStopped", State("trouble", 3)),
        ("DataRepaired", State("repair", 1)),
        ("DatabaseDamaged", State("damage", 3)),
        ("ExecutorFailing", State("executor", 3)),
        ("CommandQuarantined", State("refused", 3)),
        ("WritesBlocked", State("blocked", 3)),
        ("PreferredNodeNotLeader", State("priority", 1)),
        ("MemberBehind", State("behind", 3)),
        ("CertificateEnds", State("certificate", 1)),
        ("CertificateEnds HealthFailing", State("certificate", 3)),
        ("DiskFull", State("disk", 3)),
        ("HealthWarning", State("disk", 1)),
        ("HealthWarning", State("backup", 1)),
        ("HealthUnknown", State("health-unknown", 2)),
        ("HealthFailing", State("unwritable", 3)),
        ("SlowDisk", State("flush", 1)),
        ("WebhookStuck", State("webhook", 3)),
        ("ApplicationDown ApplicationStopped", State("application", 3)),
        ("ApplicationFilesFailing", State("application-files", 3)),
        ("ApplicationFilesSetAside", State("application-aside", 1)),
        ("ArchiveFailing", State("archive", 3)),
        ("ArchiveLagging", State("archive", 1)),
        ("ArchiveNotConfigured", State("archives", 3)),
        ("ArchiveUnverified", State("archive-unverified", 2)),
        ("ApplicationStopped", [.. State("application", 3), new("graft_program_maintenance", "1x35")]),
        ("ApplyStopped", [new("graft_group_halted", "1x35")]),
        ("NodeDown", [new("up", "0x35")]),
        ("TargetsMissing", [new("up", "1x20 stale")]),
        ("NodeUnavailable", [new("graft_accounts_unavailable", "1x35", "graft_state=\"opening\"")]),
        ("LinkDown", [new("graft_link_connected", "0x35")]),
        ("MemoryShort", [new("graft_memory_refusals_total", "0+1x35")]),
        ("WriteStopped", [new("graft_activity_timeouts_total", "0+1x35")]),
        ("WriteLockYields", [new("graft_write_lock_yields_total", "0+1x35")]),
        ("WritesRefused", [new("graft_write_overloads_total", "0+1x35")]),
        ("LeadersChange", [new("graft_leader_changes_total", "0+1x35")]),
        ("LeadersChange", LeaderChangesOfTwoDatabases("0+1x35")),
        ("", LeaderChangesOfTwoDatabases("0x30 4 4 4 4 4")),
        ("ApplicationCrashLoop", [new("graft_program_restarts_total", "0+1x35")]),
        ("ApplicationResponsesDiscarded", [new("graft_program_response_failures_total", "0+1x35")]),
        ("ArchiveRepaired", [new("graft_archive_repairs_total", "0+1x35")]),
    ];

    [Fact]
    public Task Each_fault_fires_exactly_its_alerts() =>
        RunAsync(
            Cases.SelectMany(static (each, job) => each.Input.Select(series => series.In($"graft-{job}"))),
            $"group by (job, alertname) ({Firing})",
            Cases.SelectMany(
                static (each, job) => NamesIn(each.Alerts).Select(name => $"job=\"graft-{job}\",alertname=\"{name}\"")
            )
        );

    [Fact]
    public Task An_alert_fires_if_Graft_has_never_had_a_target() =>
        RunAsync([Up.In("other")], $"group by (alertname) ({Firing})", ["alertname=\"GraftTargetsMissing\""]);

    [Fact]
    public Task Every_condition_that_is_not_ok_fires_an_alert()
    {
        (string Job, Series[] Input)[] all =
        [
            .. from kind in HealthGauges.Kinds
            from state in Enumerable.Range(1, 3)
            where kind != QuorumRules.SingleVoter
            select ($"{kind.Id} {state}", State(kind.Id, state)),
        ];

        return RunAsync(
            all.SelectMany(static each => each.Input.Select(series => series.In(each.Job))).Append(Up.In("graft")),
            $"group by (job) ({Firing})",
            all.Select(static each => $"job=\"{each.Job}\"")
        );
    }

    [Fact]
    public void Every_rule_has_a_case_and_uses_only_existing_conditions()
    {
        Assert.Empty(Find(@"(?<=alert: )\w+").Except(Cases.SelectMany(static each => NamesIn(each.Alerts))));
        Assert.Empty(
            Find("(?<=graft_condition[=!~]+\")[^\"]+")
                .SelectMany(static ids => ids.Split('|'))
                .Except(HealthGauges.Kinds.Select(static kind => kind.Id))
        );

        static IEnumerable<string> Find(string pattern) =>
            Regex
                .Matches(File.ReadAllText(Rules), pattern, RegexOptions.None, HangLimit.Duration)
                .Select(static match => match.Value);
    }

    private static IEnumerable<string> NamesIn(string alerts) =>
        alerts.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(static name => $"Graft{name}");

    private static Series[] LeaderChangesOfTwoDatabases(string values) =>
        [
            new("graft_leader_changes_total", values, "graft_group=\"named\""),
            new("graft_database_size_bytes", "1x35", "graft_database=\"shop\""),
            new("graft_database_size_bytes", "1x35", "graft_database=\"blog\""),
        ];

    private static Series[] State(string id, int state, string instance = "a") =>
        [
            new("graft_health_condition", $"{state}x35", $"graft_condition=\"{id}\"", instance),
            new("graft_health_node_condition", $"{state}x35", $"graft_condition=\"{id}\"", instance),
        ];

    private static async Task RunAsync(IEnumerable<string> input, string query, IEnumerable<string> expected)
    {
        Prerequisite.RequireLinuxX64();
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        string promtool = Path.Join(Prepared.PathOf("promtool"), "usr/bin/promtool");
        string file = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(
                file,
                $"""
                rule_files: ['{Rules}']
                tests:
                  - interval: 1m
                    input_series: [{string.Join(", ", input)}]
                    promql_expr_test:
                      - expr: '{query}'
                        eval_time: 35m
                        exp_samples: [{string.Join(", ", expected.Select(SampleOf))}]
                """,
                cancellation
            );
            await ExternalCommand.AssertSucceedsAsync(promtool, ["test", "rules", file], cancellation);
        }
        finally
        {
            File.Delete(file);
        }

        static string SampleOf(string labels) => $"{{ labels: '{{{labels}}}', value: 1 }}";
    }

    private sealed record Series(string Name, string Values, string Labels = "", string Instance = "a")
    {
        // Each case is a job of its own, so one run evaluates them all.
        internal string In(string job) =>
            $"{{ series: '{Name}{{job=\"{job}\",instance=\"{job}{Instance}\",{Labels}}}', " + $"values: '{Values}' }}";
    }
}
