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
