using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary>The state of a cluster without a leader, gathered by querying all members concurrently.</summary>
/// <param name="Cluster">The cluster ID.</param>
/// <param name="View">The members' responses.</param>
internal sealed record LeaderlessQuery(ClusterId Cluster, LeaderlessView View)
{
    // Long enough to reach a member on the same continent, without further delaying a command that has already failed.
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromMilliseconds(250);

    /// <returns>Null if none of the seed addresses responds.</returns>
    internal static async Task<LeaderlessQuery?> QueryAsync(Invocation run, CancellationToken cancellation)
    {
        List<Task<(ClusterId Cluster, GroupInfo Info)?>> pending =
        [
            .. run.Seeds.Addresses.Select(seed => DescribeAsync(run, seed, cancellation)),
        ];
        while (pending.Count > 0)
        {
            Task<(ClusterId Cluster, GroupInfo Info)?> first = await Task.WhenAny(pending);
            if (await first is var (cluster, info))
            {
                LeaderlessView.Row[] rows = await Task.WhenAll(
                    info.Membership.Members.ToArray().Select(member => QueryAsync(run, member, info, cancellation))
                );
                return new LeaderlessQuery(
                    cluster,
                    new LeaderlessView(info, [.. rows.OrderBy(static row => row.DisplayName, StringComparer.Ordinal)])
                );
            }

            pending.Remove(first);
        }

        return null;
    }

    private static async Task<LeaderlessView.Row> QueryAsync(
        Invocation run,
        Member member,
        GroupInfo seen,
        CancellationToken cancellation
    )
    {
        (string name, string address) = NodeNames.Find(member.Id, seen.Addresses);
        OlderReleaseException? refusal = null;
        GroupInfo? answer =
            NodeAddress.TryParse(address, out NodeAddress node, out _)
            && await DescribeAsync(run, node, cancellation, old => refusal = old) is var (_, info)
                ? info
                : null;
        return new LeaderlessView.Row(member, name, address, answer) { Refusal = refusal };
    }

    private static async Task<(ClusterId Cluster, GroupInfo Info)?> DescribeAsync(
        Invocation run,
        NodeAddress node,
        CancellationToken cancellation,
        Action<OlderReleaseException>? onOlder = null
    )
    {
        try
        {
            CallConnection connection = await run.Lines.OpenAsync(run, node, QueryTimeout, cancellation);
            CallReply reply = await connection.CallAsync(
                CallMethod.Describe,
                connection.Server.Group ?? GraftNode.DefaultGroup,
                default,
                QueryTimeout,
                cancellation
            );
            return reply.Status == ReplyStatus.Done && GroupInfo.TryRead(reply.Body.Span) is { } info
                ? (connection.Server.Cluster, info)
                : null;
        }
        catch (OlderReleaseException old)
        {
            onOlder?.Invoke(old);
            return null;
        }
        catch (Exception exception) when (exception is IOException or CallException or OperationCanceledException)
        {
            return null;
        }
    }
}
