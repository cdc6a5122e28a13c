using Graft.Consensus;
using Graft.Network;
using Graft.Programs;

namespace Graft.Cli;

/// <summary>Queries how far the members have replicated each of a cluster's Raft groups.</summary>
internal static class ReplicationProgress
{
    internal const string PagesUnknown = "the replication lag of the application's data is unknown";

    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan BriefTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>Adds <see cref="MemberHealth.Pages"/> if the members report an application.</summary>
    internal static async Task<MemberHealth> AddPagesAsync(
        Invocation run,
        MembersView view,
        MemberHealth vitals,
        CancellationToken cancellation
    )
    {
        if (vitals.Program is not { } program)
        {
            return vitals;
        }

        // Unless the application is up, the group may have no leader, or may not exist yet.
        TimeSpan timeout = program.IsHealthy ? run.Timeout : BriefTimeout;
        MembersView? pages = await TryListAsync(run, view, ProgramNode.Pages, timeout, cancellation);
        return vitals with { Pages = pages, ArePagesUnknown = pages is null && program.IsHealthy };
    }

    /// <summary>Adds <see cref="MemberHealth.Lagging"/>, which takes a few seconds if there is such a voter.</summary>
    internal static async Task<MemberHealth> AddLaggingAsync(
        Invocation run,
        MembersView view,
        MemberHealth vitals,
        CancellationToken cancellation
    )
    {
        using var calls = new SemaphoreSlim(OtherGroups.CallsMax);
        TimeProvider time = run.Terminal.Time;
        TimeSpan timeout = run.Timeout < CatchUpTimeout ? run.Timeout : CatchUpTimeout;

        // A voter that is down is reported as such, except in the page group, where it counts as lagging.
        List<Task<List<NodeId>>> queries = [FindAsync(GraftNode.DefaultGroup, view, view)];
        queries.AddRange(vitals.Groups.Led.Select(row => FindAsync(row.Id, row.View, row.View)));
        if (vitals.Pages is { } pages)
        {
            queries.Add(FindAsync(ProgramNode.Pages, pages, view));
        }

        List<NodeId>[] found = await Task.WhenAll(queries);
        return vitals with
        {
            Lagging = [.. view.Members.Where(member => Array.Exists(found, nodes => nodes.Contains(member.Node)))],
        };

        Task<List<NodeId>> FindAsync(GroupId group, MembersView first, MembersView voters) =>
            FindLaggingAsync(first, voters, () => RefreshAsync(group), time, timeout);

        async Task<MembersView?> RefreshAsync(GroupId group)
        {
            // The call reports a cancellation in the form that the caller expects.
            await Task.Delay(PollInterval, time, CancellationToken.None);
            await calls.WaitAsync(CancellationToken.None);
            try
            {
                return await TryListAsync(run, view, group, timeout, cancellation);
            }
            finally
            {
                calls.Release();
            }
        }
    }

    /// <summary>Returns the voters that don't receive, in time, the entries that a group's leader has now.</summary>
    /// <remarks>
    /// A limit on the lag wouldn't work: a busy group has thousands of small entries in flight, a few hundred large
    /// ones can take minutes, and a new leader reports its whole log as the lag.
    /// </remarks>
    /// <param name="first">The group's current view.</param>
    /// <param name="voters">The view that determines which members are voters and up.</param>
    /// <param name="refresh">Pauses, and returns a newer view, or null if the leader doesn't respond.</param>
    /// <param name="time">The clock.</param>
    /// <param name="timeout">How long the voters may take.</param>
    internal static async Task<List<NodeId>> FindLaggingAsync(
        MembersView first,
        MembersView voters,
        Func<Task<MembersView?>> refresh,
        TimeProvider time,
        TimeSpan timeout
    )
    {
        long began = time.GetTimestamp();
        List<NodeId> lagging =
        [
            .. from member in voters.Members
            where member.Member is { IsVoter: true, IsWitness: false } && ClusterHealth.IsUp(voters, member)
            where IsBehind(first, member.Node)
            select member.Node,
        ];

        // The last query starts after the timeout, so that a pause of this process isn't blamed on a voter.
        for (bool isLast = false; lagging.Count > 0 && !isLast; )
        {
            isLast = time.GetElapsedTime(began) >= timeout;
            if (await refresh() is { } next)
            {
                lagging.RemoveAll(node => !IsBehind(next, node));
            }
        }

        return lagging;

        // A new machine votes in the page group only after it has applied the log. A later leader may have a shorter
        // log.
        bool IsBehind(MembersView view, NodeId node) =>
            node != view.Leader
            && (
                view.Find(node) is not { Member.IsVoter: true } member
                || !ClusterHealth.IsUp(view, member)
                || (member.Lag > 0 && member.Match < first.Last)
            );
    }

    // A node forwards the call to the group's leader, but only if the node belongs to the group.
    private static async Task<MembersView?> TryListAsync(
        Invocation run,
        MembersView view,
        GroupId group,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        long began = run.Terminal.Time.GetTimestamp();
        foreach (CallConnection node in OtherGroups.FindConnections(run, view))
        {
            MembersView? listed = await OtherGroups.TryListAsync(node, group, timeout, cancellation);
            if (listed is not null || run.Terminal.Time.GetElapsedTime(began) >= timeout)
            {
                return listed;
            }
        }

        return null;
    }
}
