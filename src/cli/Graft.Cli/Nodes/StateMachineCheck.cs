using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>
/// Checks which kind of state machine a cluster uses, and whether it runs an application, before a new node joins.
/// </summary>
/// <remarks>
/// Two kinds of state machine in one cluster would silently return different results. A node that gets no response
/// therefore retries rather than joining.
/// </remarks>
internal static class StateMachineCheck
{
    // The query waits for writes that the state machine has yet to apply, so each attempt gets a longer timeout.
    private static readonly TimeSpan InitialTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// Returns once the cluster is confirmed to use the same kind of state machine as this node, or rejects the query.
    /// </summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="start">This node's configuration.</param>
    /// <param name="member">The member to query.</param>
    /// <param name="cancellation">Cancels the check.</param>
    /// <exception cref="FailureException">The state machines differ, or the command was interrupted.</exception>
    internal static async Task EnsureSameKindAsync(
        Invocation run,
        NodeStart start,
        NodeAddress member,
        CancellationToken cancellation
    )
    {
        try
        {
            TimeSpan timeout = run.Timeout;
            for (int attempt = 0; !await TryCheckAsync(run, start, member, timeout, cancellation); attempt++)
            {
                if (attempt == 0)
                {
                    run.Inform("waiting for the cluster: no member that stores data has sent a health report");
                }

                timeout = Extend(timeout);
                await Task.Delay(Pause, run.Terminal.Time, cancellation);
            }
        }
        catch (OperationCanceledException)
        {
            throw new FailureException(new Failure(FailureCode.Interrupted, "interrupted before the node started"));
        }
    }

    private static TimeSpan Extend(TimeSpan timeout) => timeout * 2 < MaxTimeout ? timeout * 2 : MaxTimeout;

    // Returns false if the check must be repeated, because no member that stores data sent a report.
    private static async Task<bool> TryCheckAsync(
        Invocation run,
        NodeStart start,
        NodeAddress member,
        TimeSpan reportTimeout,
        CancellationToken cancellation
    )
    {
        Invocation target = run.ForTarget(member.ToString(), isSameCluster: true);
        if (await QueryAsync(run, target, cancellation) is not { } answer)
        {
            // Startup will be rejected for the same reason, and reports the error in more detail.
            return true;
        }

        (bool isProgram, GroupInfo group) = answer;
        if (isProgram != start.Program is not null)
        {
            throw new FailureException(
                new Failure(
                    FailureCode.Refused,
                    isProgram
                        ? "the cluster's state machine is an external program, but --fsm was not specified"
                        : "the cluster's state machine is SQLite, but --fsm was specified"
                )
                {
                    Hints =
                    [
                        isProgram
                            ? $"graft start {start.Server.Listen} -c {member} --fsm PROGRAM"
                            : $"graft start {start.Server.Listen} -c {member}",
                    ],
                }
            );
        }

        if (start.Server.JoinAs == MemberKind.Witness)
        {
            return true;
        }

        bool hasApplication = start.Unchanged is not null;
        bool? allDiffer = await AllDifferAsync(target, group, hasApplication, reportTimeout, cancellation);
        if (allDiffer == true)
        {
            throw new FailureException(
                new Failure(
                    FailureCode.Refused,
                    hasApplication
                        ? "the cluster's nodes were started with graft start, so a node of graft run can't join"
                        : "the cluster's nodes were started with graft run, so a node of graft start can't join"
                )
                {
                    Facts = [$"start this node with the same command as {member}, or list another cluster in -c"],
                }
            );
        }

        return allDiffer is not null;
    }

    // Only nodes of graft run store the application's data, and only the others archive the SQL database. One matching
    // member is enough, so that a cluster that already has both kinds can still replace its nodes. Returns null if no
    // member that stores data sent a report.
    private static async Task<bool?> AllDifferAsync(
        Invocation target,
        GroupInfo group,
        bool hasApplication,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        IEnumerable<NodeAddress> members = group
            .Addresses.Where(each => group.Membership.Find(each.Node) is { IsWitness: false })
            .Select(static each => NodeAddress.Parse(each.Address));
        bool? differs = null;
        foreach (NodeAddress address in target.Seeds.Addresses.Union(members))
        {
            NodeVitals? vitals = await NodeReport.TryReadVitalsAsync(target, address, timeout, cancellation);

            // A cached connection would stay open for as long as this node runs.
            await (target.Lines.Find(address)?.DisposeAsync() ?? default);
            cancellation.ThrowIfCancellationRequested();
            if (vitals is { IsWitness: false })
            {
                differs = vitals.Program.Length > 0 != hasApplication;
                if (differs == false)
                {
                    break;
                }
            }
        }

        return differs;
    }

    // Returns whether the state machine is an external program, or null if the cluster refuses this node entirely.
    private static async Task<(bool IsProgram, GroupInfo Group)?> QueryAsync(
        Invocation run,
        Invocation target,
        CancellationToken cancellation
    )
    {
        await using var connection = new Connection(target);
        var reported = new HashSet<string>(StringComparer.Ordinal);
        for (TimeSpan timeout = InitialTimeout; ; timeout = Extend(timeout))
        {
            try
            {
                QueryResult result = await connection.Client.QueryAsync(
                    SqlWire.Encode(new SqlQuery([])),
                    ReadConsistency.Local,
                    timeout,
                    cancellation
                );
                GroupInfo group = await connection.Client.DescribeAsync(timeout, cancellation);
                return (StateMachineResponse.OfProgram(result.Answer) is not null, group);
            }
            catch (GraftException refused)
                when (refused
                        is RejectedException { Reason: RejectReason.Unauthorized or RejectReason.OtherCluster }
                            or ReadFailedException { Reason: RejectReason.Unauthorized or RejectReason.OtherCluster }
                )
            {
                return null;
            }
            catch (QueryFailedException other)
            {
                throw new FailureException(
                    new Failure(
                        FailureCode.Refused,
                        "the cluster's state machine is neither SQLite nor an external program"
                    )
                    {
                        Facts = [other.Message],
                    }
                );
            }
            catch (GraftException exception)
            {
                if (reported.Add(exception.Message))
                {
                    run.Inform($"waiting for the cluster: {exception.Message}");
                }
            }

            await Task.Delay(Pause, run.Terminal.Time, cancellation);
        }
    }
}
