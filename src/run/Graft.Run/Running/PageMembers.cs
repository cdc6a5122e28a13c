using Graft.Consensus;
using Microsoft.Extensions.Logging;

namespace Graft.Run;

/// <summary>Observes whether the page group has caught up with the cluster's membership.</summary>
internal static class PageMembers
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan NoticeDelay = 20 * PollInterval;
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
        for (TimeSpan waited = TimeSpan.Zero; waited < JoinTimeout && CountVoters() < machines; waited += PollInterval)
        {
            await Task.Delay(PollInterval, cancellation);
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

    /// <summary>Waits until a node that has left the cluster no longer votes in the page group.</summary>
    /// <remarks>The page group may need the node's vote to commit that change.</remarks>
    /// <returns>False if the node was added back to the cluster first.</returns>
    internal static async Task<bool> UntilReleasedAsync(GraftNode node, ILogger logger, CancellationToken stop)
    {
        (GraftGroup main, GraftGroup? pages, Removal removal) = (
            node.Group(),
            node.FindDependentGroup(),
            await node.Removed
        );
        for (
            TimeSpan waited = TimeSpan.Zero;
            pages is { View.Removed: null } && pages.Members.IsVoter(node.Id);
            waited += PollInterval
        )
        {
            stop.ThrowIfCancellationRequested();
            if (main.View is var view && view.MembershipIndex > removal.Index && view.Membership.Contains(node.Id))
            {
                return false;
            }

            if (waited == NoticeDelay)
            {
                Log.Warns(
                    logger,
                    "This node was removed from the cluster, but may still vote on the application's data. Keep it "
                        + "running until it exits or reports that it is idle."
                );
            }

            await Task.Delay(PollInterval, CancellationToken.None);
        }

        return true;
    }
}
