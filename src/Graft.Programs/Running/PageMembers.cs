using Graft.Consensus;
using Graft.Network;

namespace Graft.Programs;

/// <summary>Keeps the page group's membership in sync with the cluster's.</summary>
/// <remarks>
/// A node that joins the cluster joins all groups automatically. But removing, demoting or promoting a node affects
/// only the default group, so without this class the two groups would have different quorums.
/// </remarks>
internal static class PageMembers
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan JoinPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Waits until the machines of a new cluster are voters in the page group. At first the bootstrap node is the only
    /// voter and would acknowledge commits that are stored on only one disk. After a timeout, two voters are enough.
    /// </summary>
    /// <param name="pages">The page group.</param>
    /// <param name="machines">The number of machines configured to run the application.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="IOException">No other machine has joined.</exception>
    internal static async Task UntilJoinedAsync(GraftGroup pages, int machines, CancellationToken cancellation)
    {
        for (TimeSpan waited = TimeSpan.Zero; waited < JoinTimeout && CountVoters() < machines; waited += JoinPause)
        {
            await Task.Delay(JoinPause, cancellation);
        }

        if (CountVoters() < Math.Min(machines, 2))
        {
            throw new IOException(
                "No other machine has joined, so commits would be stored on only one disk. "
                    + "Start graft run on the other machines listed in -c."
            );
        }

        int CountVoters() => pages.Members.Members.ToArray().Count(static member => member.Role == MemberRole.Voter);
    }

    /// <summary>
    /// Returns a warning if some members do not have the pages yet. A new member becomes a voter in the default group
    /// much earlier, and so appears to have caught up.
    /// </summary>
    /// <param name="main">The members of the cluster.</param>
    /// <param name="pages">The members of the page group.</param>
    /// <returns>Empty if every voter of the cluster is also a voter in the page group.</returns>
    internal static string DescribeMissing(Membership main, Membership pages)
    {
        int voters = 0;
        int missing = 0;
        foreach (Member member in main.Members)
        {
            if (member.Role == MemberRole.Voter)
            {
                voters++;
                missing += pages.Find(member.Id) is { Role: MemberRole.Voter } ? 0 : 1;
            }
        }

        return missing == 0
            ? ""
            : $"{missing} of {voters} machines {(missing == 1 ? "lacks" : "lack")} a complete copy of the "
                + "application's "
                + "database. Wait for replication to finish before you stop or replace another machine.";
    }

    /// <summary>Returns the next step toward the cluster's membership, which is empty if none is needed.</summary>
    /// <remarks>Promotions come last, because the leader refuses them until the learner has caught up.</remarks>
    internal static MembershipChange NextChange(Membership main, Membership pages, NodeId? leader)
    {
        (MembershipChange leaving, MembershipChange promotions) = (MembershipChange.None, MembershipChange.None);
        foreach (Member member in pages.Members)
        {
            switch (main.Find(member.Id)?.Role, member.Role)
            {
                case (null, _):
                    leaving = leaving.Remove(member.Id);
                    break;

                // A demoted leader first hands over the application, and its successor makes this change.
                case (MemberRole.Learner, MemberRole.Voter) when member.Id != leader:
                    leaving = leaving.Demote(member.Id);
                    break;
                case (MemberRole.Voter, MemberRole.Learner):
                    promotions = promotions.Promote(member.Id);
                    break;
            }
        }

        return leaving.Edits.Length > 0 ? leaving : promotions;
    }

    /// <summary>
    /// Applies the cluster's membership changes to the page group, for as long as this node leads the page group.
    /// </summary>
    /// <param name="main">The cluster's default group.</param>
    /// <param name="pages">The page group.</param>
    /// <param name="ended">Canceled when this node loses leadership.</param>
    internal static async Task FollowAsync(GraftGroup main, GraftGroup pages, CancellationToken ended)
    {
        while (!ended.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(Pause, ended);
                await main.WaitAsync(ReadConsistency.Linearizable, cancellation: ended);
                MembershipChange change = NextChange(main.Members, pages.Members, pages.Leader);
                if (change.Edits.Length > 0)
                {
                    await pages.Roster.ChangeAsync(new MembersRequest(change), cancellation: ended);
                }
            }
            catch (Exception exception) when (exception is GraftException or OperationCanceledException)
            {
                // Too few members are reachable, or another change is in progress. Retry later.
            }
        }
    }
}
