using Graft.Client;
using Graft.Network;

namespace Graft.Cli;

/// <summary>Keeps waiting for a write that outlasts the default timeout because its statements are slow.</summary>
internal static class RunningWrites
{
    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Sends a write. A timeout that the user has chosen is never extended.</summary>
    internal static async Task<WriteResult> AwaitAsync(
        Invocation run,
        GraftClient client,
        Func<Task<WriteResult>> send,
        CancellationToken cancellation
    )
    {
        try
        {
            return await send();
        }
        catch (UnknownOutcomeException unknown)
            when (run.LongTimeout > run.Timeout
                && unknown is { Write.Session: not 0, IsAnswerLost: false, IsForgotten: false }
            )
        {
            if (!await IsLeaderExecutingAsync(run, client, cancellation))
            {
                throw;
            }

            run.Inform("the leader is still executing a write; graft status shows it, and graft cancel stops it");
            return await client.ResolveAsync(unknown.Write, run.LongTimeout, cancellation);
        }
    }

    private static async Task<bool> IsLeaderExecutingAsync(
        Invocation run,
        GraftClient client,
        CancellationToken cancellation
    )
    {
        try
        {
            MembersView view = await client.Roster.ListAsync(LeaderTimeout, cancellation);
            MemberHealth health = await HealthReports.QueryAsync(run, view, cancellation, limit: LeaderTimeout);
            return health.Find(view.Leader) is { IsExecuting: true };
        }
        catch (GraftException)
        {
            return false;
        }
    }
}
