using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Polls the members for their own status reports, periodically and only while callers ask for them. Thread-safe.
/// </summary>
/// <remarks>Works without a leader. Concurrent callers share one query.</remarks>
/// <param name="queryAll">Queries all members of the default group, given a timeout.</param>
/// <param name="queryPeers">Queries those members except for this node.</param>
/// <param name="time">The node's clock.</param>
internal sealed class MemberWatch(
    Func<TimeSpan, Task<IReadOnlyList<MemberReport>>> queryAll,
    Func<TimeSpan, Task<MemberReport[]>> queryPeers,
    TimeProvider time
)
{
    internal static readonly TimeSpan QueryTimeout = TimeSpan.FromMilliseconds(500);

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
    internal Task<IReadOnlyList<MemberReport>> PollAsync(bool hasLeader)
    {
        lock (_gate)
        {
            TimeSpan age = _at is { } at ? time.GetElapsedTime(at) : TimeSpan.MaxValue;
            if (age > AgeMax)
            {
                return QueryAsync();
            }

            if (age >= (hasLeader ? Interval : LeaderlessInterval))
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

    private async Task<IReadOnlyList<MemberReport>> QueryAllAsync()
    {
        // This node's report may block, which must not happen under the lock.
        await Task.Yield();
        return await queryAll(QueryTimeout);
    }

    private async Task<IReadOnlyList<MemberReport>> RefreshAsync()
    {
        // Don't pile up queries behind one that is stuck.
        if (_query is not { IsCompleted: false })
        {
            _query = QueryAllAsync();
        }

        IReadOnlyList<MemberReport> reports = [];
        try
        {
            await BoundedWait.ForAsync(_query, OwnReportTimeout, time);
            reports = _query.IsCompletedSuccessfully ? await _query : await queryPeers(QueryTimeout);
        }
        catch (Exception exception)
            when (exception is GraftException or ArgumentException or OperationCanceledException)
        {
            // The node is stopping.
        }

        lock (_gate)
        {
            (_last, _at) = (reports, time.GetTimestamp());
        }

        return reports;
    }
}
