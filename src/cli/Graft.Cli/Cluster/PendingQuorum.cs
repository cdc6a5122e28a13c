using Graft.Network;

namespace Graft.Cli;

/// <summary>Waits until a new leader's view shows whether a quorum is up.</summary>
/// <remarks>
/// A vote doesn't count as contact, so a new leader appears to be alone until the first append responses arrive. The
/// leader reports a silent member as unreachable after one election timeout, which also ends the wait.
/// </remarks>
internal static class PendingQuorum
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>Whether the quorum depends on voters whose first response isn't overdue yet.</summary>
    internal static bool IsPending(MembersView view) =>
        VoterCount.Of(view) is { HasQuorum: false } health
        && view.Members.Count(member => member.Member.IsVoter && (member.IsReachable || member.Node == view.Leader))
            >= health.Needed;

    /// <summary>Repeats a query while its result is pending. After the timeout, returns the last result.</summary>
    internal static async Task<T> WaitAsync<T>(
        Invocation run,
        Func<Task<T>> query,
        Func<T, bool> isPending,
        CancellationToken cancellation
    )
    {
        TimeProvider time = run.Terminal.Time;
        long began = time.GetTimestamp();
        T result = await query();
        while (isPending(result) && time.GetElapsedTime(began) < run.Timeout)
        {
            // The query reports a cancellation in the form that the caller expects.
            await Task.Delay(PollInterval, time, cancellation)
                .ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
                );
            result = await query();
        }

        return result;
    }
}
