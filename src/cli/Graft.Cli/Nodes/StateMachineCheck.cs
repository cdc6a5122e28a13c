using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Checks which kind of state machine a cluster uses, before a new node joins.</summary>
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
        bool isProgram;
        try
        {
            if (await QueryAsync(run, member, cancellation) is not { } answer)
            {
                // Startup will be rejected for the same reason, and reports the error in more detail.
                return;
            }

            isProgram = answer;
        }
        catch (OperationCanceledException)
        {
            throw new FailureException(new Failure(FailureCode.Interrupted, "interrupted before the node started"));
        }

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
    }

    // Returns whether the state machine is an external program, or null if the cluster refuses this node entirely.
    private static async Task<bool?> QueryAsync(Invocation run, NodeAddress member, CancellationToken cancellation)
    {
        await using var connection = new Connection(run.ForTarget(member.ToString(), isSameCluster: true));
        var reported = new HashSet<string>(StringComparer.Ordinal);
        for (TimeSpan timeout = InitialTimeout; ; timeout = timeout * 2 < MaxTimeout ? timeout * 2 : MaxTimeout)
        {
            try
            {
                QueryResult result = await connection.Client.QueryAsync(
                    SqlWire.Encode(new SqlQuery([])),
                    ReadConsistency.Local,
                    timeout,
                    cancellation
                );
                return StateMachineResponse.OfProgram(result.Answer) is not null;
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
