using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>The cluster setting for the time zone that SQL date and time functions use as local time.</summary>
internal static class ClusterTimeZone
{
    /// <summary>Resolves a time zone specified by the user.</summary>
    /// <param name="text">A zone name, a UTC offset or a rule.</param>
    /// <param name="source">Where the value was specified, for error messages.</param>
    /// <exception cref="FailureException">
    /// This machine has no zone with that name, or the rule is malformed.
    /// </exception>
    internal static SqlTimeZone Find(string text, string source)
    {
        try
        {
            return SqlTimeZone.Find(text);
        }
        catch (ArgumentException unknown)
        {
            throw Failure.Usage($"{source}: {unknown.Message}");
        }
    }

    /// <summary>Sets the cluster's time zone and prints the change.</summary>
    internal static async Task<int> SetAsync(
        Invocation run,
        Connection connection,
        string text,
        CancellationToken cancellation
    )
    {
        SqlTimeZone zone = Find(text, SettingCatalog.TimeZone.Key);
        string before = await GetAsync(run, connection, cancellation);
        if (before.Length == 0)
        {
            // The leader reports no time zone, so don't send the command. An older node would reject the command, which
            // would make all other nodes reject the command too.
            throw new FailureException(
                new Failure(FailureCode.Refused, "this cluster doesn't support a time zone setting yet")
                {
                    Facts =
                    [
                        "the state machine must be SQLite, and all members must run a release that supports time zones",
                    ],
                    Outcome = Outcome.NotApplied,
                    Hints = [$"graft doctor{run.Seeds.CommandSuffix}"],
                }
            );
        }

        SqlAnswer answer = await connection.CallAsync(
            CallKind.Write,
            async (client, cancel) =>
                SqlWire.DecodeAnswer((await client.WriteAsync(SqlWire.Encode(zone), default, cancel)).Answer),
            cancellation
        );
        if (answer.Refusal is { } refusal)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, refusal.Message) { Outcome = Outcome.NotApplied }
            );
        }

        TimeSpan ahead = zone.OffsetAt(run.Terminal.Time.GetUtcNow());
        string now = $"{(ahead < TimeSpan.Zero ? '-' : '+')}{ahead:hh\\:mm}";
        if (run.IsJson)
        {
            await run.Terminal.Out.WriteAsync(JsonText.OfKind("TimeZoneChanged", json =>
                {
                    json.WriteString("timeZone", zone.Name);
                    json.WriteString("offset", now);
                    json.WriteString("before", before);
                }));
        }
        else
        {
            await run.Terminal.Out.WriteAsync(
                $"time zone: {zone.Name}, now UTC{now} (before: {before})\nstored values are not changed\n"
            );
        }

        return 0;
    }

    /// <summary>
    /// Returns the name of the cluster's time zone, or an empty string if the cluster does not support one or the
    /// leader's address is unknown.
    /// </summary>
    internal static async Task<string> GetAsync(
        Invocation run,
        Connection connection,
        CancellationToken cancellation
    ) => (await QueryLeaderVitalsAsync(run, connection, cancellation))?.TimeZone ?? "";

    /// <summary>
    /// Returns the leader's health report, which contains the cluster's settings, or null if the leader's address is
    /// unknown.
    /// </summary>
    internal static async Task<NodeVitals?> QueryLeaderVitalsAsync(
        Invocation run,
        Connection connection,
        CancellationToken cancellation
    ) => (await QueryLeaderAsync(run, connection, cancellation))?.Vitals;

    /// <summary>Returns the leader's address and health report, or null if the address is unknown.</summary>
    internal static async Task<(NodeAddress Address, NodeVitals Vitals)?> QueryLeaderAsync(
        Invocation run,
        Connection connection,
        CancellationToken cancellation
    )
    {
        MembersView view = await connection.ListMembersAsync(cancellation);
        if (view.Find(view.Leader) is not { Address.Length: > 0 } leader)
        {
            return null;
        }

        var address = NodeAddress.Parse(leader.Address);
        NodeReport report = await NodeReport.QueryAsync(run, address, run.Timeout, isMeasured: false, cancellation);
        return (address, report.Vitals);
    }
}
