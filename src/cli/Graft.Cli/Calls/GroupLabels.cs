using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Names the databases that a command knows only as Raft groups.</summary>
internal static class GroupLabels
{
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

        using var deadline = new CancellationTokenSource(run.Timeout, run.Terminal.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, deadline.Token);
        try
        {
            IReadOnlyList<DatabaseInfo> all = await DatabaseCalls.ListAsync(run, either.Token, isStale: true);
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
    internal static async Task ReportOmittedAsync(Invocation run, NodeAddress? node, CancellationToken cancellation) =>
        ReportOmitted(run, await FindOmittedAsync(run, node, cancellation));

    /// <summary>Returns the named databases that a node knows, or none if the user selected a database.</summary>
    /// <remarks>Without a node, this asks the first seed that is reachable.</remarks>
    internal static async Task<string[]> FindOmittedAsync(
        Invocation run,
        NodeAddress? node,
        CancellationToken cancellation
    ) => await TryFindOmittedAsync(run, node, cancellation) ?? [];

    /// <summary>Like <see cref="FindOmittedAsync"/>, but returns null if the node didn't list its groups.</summary>
    internal static async Task<string[]?> TryFindOmittedAsync(
        Invocation run,
        NodeAddress? node,
        CancellationToken cancellation
    )
    {
        if (run.IsDatabaseSelected)
        {
            return [];
        }

        CallConnection? open = null;
        IEnumerable<NodeAddress> nodes = node is { } only ? [only] : run.Seeds.Addresses;
        foreach (NodeAddress each in nodes.OrderBy(seed => run.Lines.Find(seed) is null))
        {
            open ??= await OtherGroups.TryConnectAsync(run, each, run.Timeout, cancellation);
        }

        if (
            open is not null
            && await OtherGroups.TryCallAsync(
                open,
                CallMethod.ListKnownGroups,
                GraftNode.DefaultGroup,
                [],
                run.Timeout,
                cancellation
            )
                is { Status: ReplyStatus.Done } reply
            && GroupList.TryRead(reply.Body.Span)?.Where(GroupNames.IsAssigned).ToArray() is { } omitted
        )
        {
            Func<GroupId, string?>? nameOf = await TryQueryAsync(run, omitted, cancellation);
            return Array.ConvertAll(omitted, id => nameOf?.Invoke(id) ?? $"ID {id.Value}");
        }

        return null;
    }

    /// <summary>Warns even with <c>--quiet</c>, because a scheduled backup may predate the databases.</summary>
    internal static void ReportOmitted(Invocation run, IReadOnlyList<string> names)
    {
        if (names.Count > 0)
        {
            bool hasAll = run.Typed.CommandResult.Command.Options.Any(static option => option.Name == "--all");
            run.Warn($"this command covers only the default database, and omits: {string.Join(", ", names)}");
            run.Warn($"use --database NAME to select one{(hasAll ? ", or --all" : "")}");
        }
    }
}
