using Graft.Network;

namespace Graft.Cli;

/// <summary>Distinguishes members that have just failed from members that only this client can't reach.</summary>
/// <remarks>
/// The leader reports a failed member as reachable for one more election timeout. Only a response that the leader
/// received after the client's own attempt began shows that the member is still up.
/// </remarks>
internal static class SilentMembers
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>Waits until the leader has either heard from each member or reported it as unreachable.</summary>
    /// <param name="suspects">The members that didn't respond to this client.</param>
    /// <param name="query">Returns the leader's current view, or null if the leader doesn't respond.</param>
    /// <param name="time">The clock.</param>
    /// <param name="began">The timestamp at which the client began to contact the members.</param>
    /// <param name="timeout">How long to wait, counted from <paramref name="began"/>.</param>
    /// <returns>The members from which the leader hasn't heard.</returns>
    internal static async Task<List<MemberView>> FindAsync(
        IEnumerable<MemberView> suspects,
        Func<Task<MembersView?>> query,
        TimeProvider time,
        long began,
        TimeSpan timeout
    )
    {
        List<MemberView> silent = [.. suspects];
        while (silent.Count > 0)
        {
            TimeSpan elapsed = time.GetElapsedTime(began);
            if (await query() is not { } view)
            {
                break;
            }

            silent.RemoveAll(member =>
                view.Find(member.Node) is { } seen && view.IsUp(seen) && seen.SilentFor <= elapsed
            );
            if (elapsed >= timeout || !silent.Exists(member => view.Find(member.Node) is { IsReachable: true }))
            {
                break;
            }

            // The query reports a cancellation in the form that the caller expects.
            await Task.Delay(PollInterval, time, CancellationToken.None);
        }

        return silent;
    }
}
