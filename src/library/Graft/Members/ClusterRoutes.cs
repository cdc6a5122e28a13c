using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Sends membership requests to any of a cluster's groups, from a node or from a client.</summary>
internal abstract class ClusterRoutes(NodeClock clock)
{
    /// <summary>The number of groups to call concurrently, well below a node's limit for one connection.</summary>
    internal const int ConcurrentGroupsMax = 128;

    /// <summary>The longest that a query waits for a leader, so that one group can't delay the others long.</summary>
    internal static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);

    internal NodeClock Clock => clock;

    /// <summary>Has the default group's leader change all groups, and asks its successor if it is lost.</summary>
    /// <exception cref="RejectedException">No group was changed.</exception>
    /// <exception cref="UnknownOutcomeException">The change may have started.</exception>
    internal async Task<ChangeOutcome> ChangeAllAsync(
        MembersRequest request,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        Instant deadline = clock.Now + timeout;
        byte[] body = (request with { AllGroups = true }).Encode();
        UnknownOutcomeException? unknown = null;
        while (true)
        {
            try
            {
                return ChangeOutcome.Read(
                    await CallLeaderAsync(GroupRegistry.First, CallMethod.ChangeMembers, body, Left(), cancellation)
                );
            }
            catch (UnknownOutcomeException failure) when (Left() > RetryPause)
            {
                unknown = failure;
            }
            catch (RejectedException failure) when (unknown is not null)
            {
                if (Left() <= RetryPause || !WriteAttempt.IsPassing(failure.Reason))
                {
                    throw new UnknownOutcomeException($"{unknown.Message} A retry failed: {failure.Message}", default);
                }
            }

            await Task.Delay(RetryPause, clock.Time, cancellation);
        }

        TimeSpan Left() => WaitTime.Clamp(deadline - clock.Now);
    }

    internal Roster RosterOf(GroupId group) =>
        new(
            (method, body, timeout, cancellation) => CallLeaderAsync(group, method, body, timeout, cancellation),
            clock.Time
        );

    /// <summary>Returns the timeout for one query.</summary>
    internal TimeSpan TimeoutOf(Instant deadline) =>
        deadline - clock.Now < QueryTimeout ? WaitTime.Clamp(deadline - clock.Now) : QueryTimeout;

    /// <summary>Calls a group's leader through the first node that can forward the call.</summary>
    /// <exception cref="RejectedException">The request had no effect.</exception>
    /// <exception cref="UnknownOutcomeException">The request may have taken effect.</exception>
    internal async ValueTask<WriteResult> CallLeaderAsync(
        GroupId group,
        ushort method,
        byte[] body,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        Instant deadline = clock.Now + timeout;
        var fate = new WriteFate("No reachable node hosts the group.");
        foreach (NodeId node in ListRoutes(group).TakeWhile(_ => clock.Now < deadline))
        {
            WriteAttempt attempt = await ForwardAsync(
                node,
                group,
                method,
                body,
                WaitTime.Clamp(deadline - clock.Now),
                cancellation
            );
            if (attempt.Result is { } result)
            {
                return result;
            }

            if (attempt.Reason != RejectReason.NoSuchGroup && fate.Judge(attempt, default) is { } error)
            {
                throw error;
            }
        }

        throw fate.GiveUp(group, default);
    }

    /// <summary>Returns the nodes that may be able to forward a call to a group's leader, the best first.</summary>
    protected abstract IEnumerable<NodeId> ListRoutes(GroupId group);

    /// <summary>Has a node forward a call to a group's leader.</summary>
    protected abstract ValueTask<WriteAttempt> ForwardAsync(
        NodeId node,
        GroupId group,
        ushort method,
        byte[] body,
        TimeSpan timeout,
        CancellationToken cancellation
    );
}
