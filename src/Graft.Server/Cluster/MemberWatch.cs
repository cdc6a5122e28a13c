using Graft.Consensus;
using Graft.Network;

namespace Graft.Server;

/// <summary>
/// Polls the members for their own status reports, periodically and only while callers ask for them. Thread-safe.
/// </summary>
/// <remarks>Works without a leader. Concurrent callers share one query.</remarks>
internal sealed class MemberWatch(ClusterView cluster)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    // Poll more often without a leader, when this is the only way to learn which members are up.
    private static readonly TimeSpan LeaderlessInterval = TimeSpan.FromSeconds(1);

    // Older reports remain only after a pause in the calls, and say nothing about the present.
    private static readonly TimeSpan AgeMax = Interval + TimeSpan.FromSeconds(2);

    // The query's timeout covers only the other members. This node's report can block too, for example on its disk.
    private static readonly TimeSpan OwnReportTimeout = TimeSpan.FromSeconds(3);

    private readonly Lock _gate = new();
    private Task<IReadOnlyList<MemberReport>>? _query;
    private Task<IReadOnlyList<MemberReport>>? _refresh;
    private IReadOnlyList<MemberReport> _last = [];
    private long? _at;

    /// <summary>Queries the members, and waits briefly for their reports.</summary>
    internal Task<IReadOnlyList<MemberReport>> QueryAsync()
    {
        lock (_gate)
        {
            if (_refresh is not { IsCompleted: false })
            {
                _refresh = RefreshAsync();
            }

            return _refresh;
        }
    }

    /// <summary>Returns recent reports, and refreshes them in the background. Waits only if there are none.</summary>
    internal Task<IReadOnlyList<MemberReport>> PollAsync()
    {
        lock (_gate)
        {
            TimeSpan age = _at is { } at ? TimeProvider.System.GetElapsedTime(at) : TimeSpan.MaxValue;
            if (age > AgeMax)
            {
                return QueryAsync();
            }

            if (age >= (cluster.Group.Leader is null ? LeaderlessInterval : Interval))
            {
                _ = QueryAsync();
            }

            return Task.FromResult(_last);
        }
    }

    /// <summary>Returns whether the reports include a member's health.</summary>
    internal static bool HasReported(NodeId node, IReadOnlyList<MemberReport> reports) =>
        reports.Any(report => report.Node == node && report.Vitals is not null);

    /// <summary>Returns a member's name, or null if the member hasn't announced one.</summary>
    internal static string? NameOf(NodeId node, IReadOnlyList<MemberReport> reports)
    {
        foreach (MemberReport report in reports)
        {
            foreach ((NodeId each, string announced) in report.Known?.Addresses ?? [])
            {
                if (each == node && NodeAddress.Divide(announced).Name is { Length: > 0 } name)
                {
                    return name;
                }
            }
        }

        return null;
    }

    private async Task<IReadOnlyList<MemberReport>> RefreshAsync()
    {
        // Don't pile up queries behind one that is stuck.
        if (_query is not { IsCompleted: false })
        {
            _query = Task.Run(() => cluster.QueryMembersAsync(CancellationToken.None), CancellationToken.None);
        }

        IReadOnlyList<MemberReport> reports = [];
        try
        {
            await ((Task)_query)
                .WaitAsync(OwnReportTimeout, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            reports = _query.IsCompleted ? await _query : await cluster.Node.AskPeersAsync(ClusterView.QueryTimeout);
        }
        catch (Exception exception)
            when (exception is GraftException or ArgumentException or OperationCanceledException)
        {
            // The node is stopping.
        }

        lock (_gate)
        {
            (_last, _at) = (reports, TimeProvider.System.GetTimestamp());
        }

        return reports;
    }
}
