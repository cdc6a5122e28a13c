using Graft.Consensus;
using Graft.Network;

namespace Graft.Programs;

/// <summary>Keeps the members of the pages' group the same as those of the cluster.</summary>
/// <remarks>
/// Who joins a cluster joins all its groups by itself. Who is removed is removed from the first one alone, and would
/// count in the majority of the pages for ever.
/// </remarks>
internal static class PageMembers
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan JoinPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan JoinPatience = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Waits until the machines of a new cluster vote on the pages. The founder is the only voter at first, and would
    /// confirm commits that are on its own disk alone. After a while two machines are enough.
    /// </summary>
    /// <param name="pages">The group of the pages.</param>
    /// <param name="machines">How many are to run the program.</param>
    /// <param name="cancellation">Gives up.</param>
    /// <exception cref="IOException">No other machine has joined.</exception>
    internal static async Task UntilJoinedAsync(GraftGroup pages, int machines, CancellationToken cancellation)
    {
        for (TimeSpan waited = TimeSpan.Zero; waited < JoinPatience && CountVoters() < machines; waited += JoinPause)
        {
            await Task.Delay(JoinPause, cancellation);
        }

        if (CountVoters() < Math.Min(machines, 2))
        {
            throw new IOException(
                "No other machine has joined, so a commit would be on one disk alone. Start graft run on the other "
                + "machines that -c names.");
        }

        int CountVoters() => pages.Members.Members.ToArray().Count(static member => member.Role == MemberRole.Voter);
    }

    /// <summary>
    /// Says that some members don't have the pages yet. They vote in the first group long before that, and so they look
    /// complete.
    /// </summary>
    /// <param name="main">The members of the cluster.</param>
    /// <param name="pages">Those of the pages' group.</param>
    /// <returns>Empty if all have them.</returns>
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
            : $"{missing} of {voters} machines {(missing == 1 ? "lacks" : "lack")} the program's database, or part of "
                + "it. Wait until they have it before you stop or replace another one.";
    }

    /// <summary>Takes out members that the cluster has no more, for as long as this node leads the pages.</summary>
    /// <param name="main">The cluster's first group.</param>
    /// <param name="pages">The group of the pages.</param>
    /// <param name="ended">This node leads no more.</param>
    internal static async Task FollowAsync(GraftGroup main, GraftGroup pages, CancellationToken ended)
    {
        while (!ended.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(Pause, ended);
                await main.WaitAsync(ReadConsistency.Linearizable, cancellation: ended);
                MembershipChange change = MembershipChange.None;
                foreach (Member member in pages.Members.Members)
                {
                    change = main.Members.Contains(member.Id) ? change : change.Remove(member.Id);
                }

                if (change.Edits.Length > 0)
                {
                    await pages.Roster.ChangeAsync(new MembersRequest(change), cancellation: ended);
                }
            }
            catch (Exception late) when (late is GraftException or OperationCanceledException)
            {
                // Too few members answer now, or another change is under way.
            }
        }
    }
}
