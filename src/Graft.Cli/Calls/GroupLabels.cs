using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Names the databases that a command knows only as Raft groups.</summary>
internal static class GroupLabels
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <summary>Returns a lookup of the groups' names; null if none is a database, or the query fails.</summary>
    internal static async Task<Func<GroupId, string?>?> TryQueryAsync(
        Invocation run,
        IEnumerable<GroupId> groups,
        CancellationToken cancellation
    )
    {
        if (!groups.Any(GroupNames.IsAssigned))
        {
            return null;
        }

        using var deadline = new CancellationTokenSource(Timeout, run.Terminal.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, deadline.Token);
        try
        {
            IReadOnlyList<DatabaseInfo> all = await DatabaseCalls.ListAsync(run, either.Token);
            return id => all.FirstOrDefault(each => each.Id == id && each.Name.Length > 0)?.Name;
        }
        catch (Exception failure)
            when (failure is FailureException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            // Only administrators may list the databases. Other users see the IDs.
            return null;
        }
    }

    /// <summary>Lists the named databases that a command has omitted, unless the user selected a database.</summary>
    internal static async Task ReportOmittedAsync(Invocation run, NodeAddress node, CancellationToken cancellation)
    {
        if (
            !run.IsDatabaseSelected
            && await OtherGroups.TryConnectAsync(run, node, Timeout, cancellation) is { } open
            && await OtherGroups.TryCallAsync(
                open,
                CallMethod.ListKnownGroups,
                GraftNode.DefaultGroup,
                [],
                Timeout,
                cancellation
            )
                is { Status: ReplyStatus.Done } reply
            && GroupList.TryRead(reply.Body.Span)?.Where(GroupNames.IsAssigned).ToArray() is [_, ..] omitted
        )
        {
            string names = MemberText.Groups(omitted, await TryQueryAsync(run, omitted, cancellation));
            run.Inform($"this command covered only the default database, and omitted {names}; use --database");
        }
    }
}
