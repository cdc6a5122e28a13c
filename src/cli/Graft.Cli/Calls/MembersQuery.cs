using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary>
/// Lists the members with a single request to the first seed address. Any member forwards the request to the leader.
/// </summary>
/// <param name="Cluster">The cluster ID.</param>
/// <param name="View">The leader's view of the members.</param>
/// <remarks>
/// This is a fast path. A full client first discovers the leader and records fallback nodes. For a single request, that
/// setup is half of the command's work, and runs code that is not yet warmed up. On any error, the caller falls back to
/// the full client, which diagnoses and reports the problem.
/// </remarks>
internal sealed record MembersQuery(ClusterId Cluster, MembersView View)
{
    // Longer than a healthy cluster normally takes to respond.
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromMilliseconds(500);

    /// <returns>Null unless a valid response arrives promptly.</returns>
    internal static async Task<MembersQuery?> QueryAsync(Invocation run, CancellationToken cancellation)
    {
        try
        {
            CallConnection connection = await run.Lines.OpenAsync(run, run.Seeds.First, QueryTimeout, cancellation);
            CallReply reply = await connection.CallAsync(
                CallMethod.ListMembers,
                connection.Server.Group ?? GraftNode.DefaultGroup,
                default,
                QueryTimeout,
                cancellation
            );
            return
                reply.Status == ReplyStatus.Done
                && WriteReply.TryRead(reply.Body, out WriteResult listed)
                && MembersView.TryRead(listed.Answer.Span) is { } view
                ? new MembersQuery(connection.Server.Cluster, view)
                : null;
        }
        catch (Exception exception) when (exception is IOException or CallException or OperationCanceledException)
        {
            return null;
        }
    }
}
