using Graft.Network;

namespace Graft.Cli;

/// <summary>Collects a cluster's facts for <c>graft doctor</c>, and lists the resulting conditions.</summary>
internal static class ClusterChecks
{
    /// <param name="checks">Receives the results.</param>
    /// <param name="run">The current invocation.</param>
    /// <param name="connection">The connection to the cluster.</param>
    /// <param name="backupAge">The maximum age of the last backup, or null to skip the backup check.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    /// <returns>Whether the cluster has a leader and is known to serve SQL.</returns>
    internal static async Task<bool> AddAsync(
        Checks checks,
        Invocation run,
        Connection connection,
        TimeSpan? backupAge,
        CancellationToken cancellation
    )
    {
        (MembersView? view, LeaderlessView? seen, MemberHealth vitals) = (null, null, MemberHealth.None);
        try
        {
            (_, view, seen, vitals) = await HealthQuery.ExamineAsync(run, connection, cancellation);
        }
        catch (FailureException failed)
            when (failed.Failure.Code == FailureCode.Incompatible
                || (failed.Failure.Code == FailureCode.Unreachable && IsListening(connection))
            )
        {
            Failure failure = failed.Failure;
            checks.Add(CheckLevel.Fail, failure.Message, string.Join("; ", failure.Facts));
            return false;
        }
        catch (FailureException failed) when (failed.Failure.Code is FailureCode.NoQuorum or FailureCode.Unreachable)
        {
            seen = failed.Seen;
        }

        if (view is null)
        {
            AddLeaderless(checks, run, seen);
            return false;
        }

        ClusterFacts facts = ClusterHealth.FactsOf(view, vitals);
        facts = facts with
        {
            Members = await Task.WhenAll(
                facts.Members.Select(member => MeasureClockAsync(run, view, member, cancellation))
            ),
            BackupAgeMax = backupAge,
            OfferedVersion = GraftVersion.Text,
            CommandSuffix = run.Seeds.CommandSuffix,
        };
        UpgradeEvidence? evidence = await UpgradeEvidence.CollectAsync(run, connection, view, facts, cancellation);
        List<Check> steps = evidence is null ? [] : UpgradeSteps.Find(evidence);
        facts = facts with { HasUpgradeSteps = steps.Exists(static each => each.Level != CheckLevel.Ok) };
        checks.Add(HealthReport.Evaluate(facts).Conditions);
        steps.ForEach(each => checks.Add(each.Level, each.Text, each.Advice, each.Run));
        SettingNotes.Add(checks, facts);

        // Only nodes with an SQL database report a time zone.
        // The foreign keys of an application under graft run are the application's own business.
        return facts.Vitals.Exists(static each => each.TimeZone.Length > 0) && !facts.HasProgram;
    }

    // A handshake error shows that a process accepted the connection, so starting a node would not help.
    private static bool IsListening(Connection connection) =>
        FailureMap.HasHandshakeError(connection.Client.ListConnectErrors());

    private static void AddLeaderless(Checks checks, Invocation run, LeaderlessView? view)
    {
        if (view is not null)
        {
            checks.Add(ClusterHealth.Of(view).Conditions);
            return;
        }

        checks.Add(
            CheckLevel.Fail,
            $"no node is responding at {run.Seeds}",
            "check that a node is running at that address. graft start prints the address when the node is ready",
            "graft start ADDRESS --data DIR"
        );
    }

    // The first report's round trip included cold code on both sides, so the measurement uses a second report.
    private static async Task<MemberFacts> MeasureClockAsync(
        Invocation run,
        MembersView view,
        MemberFacts member,
        CancellationToken cancellation
    )
    {
        if (member.Vitals is null || view.Find(member.Id)?.Address is not [_, ..] text)
        {
            return member;
        }

        var address = NodeAddress.Parse(text);
        try
        {
            return run.Lines.Find(address) is null
                ? member
                : member with
                {
                    ClockOffset = (
                        await NodeReport.QueryAsync(run, address, run.Timeout, isMeasured: true, cancellation)
                    ).ClockOffset,
                };
        }
        catch (FailureException failed) when (failed.Failure.Code != FailureCode.Interrupted)
        {
            return member;
        }
    }
}
