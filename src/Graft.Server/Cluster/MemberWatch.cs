using Graft.Consensus;
using Graft.Network;

namespace Graft.Server;

/// <summary>
/// Polls the members for their own status reports, periodically and only while callers ask for them. Thread-safe.
/// </summary>
/// <remarks>
/// Works without a leader. Callers never wait: they get the latest reports while a refresh runs in the background.
/// </remarks>
internal sealed class MemberWatch(ClusterView cluster)
{
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    // Poll more often without a leader, when this is the only way to learn which members are up.
    private static readonly TimeSpan LeaderlessInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private Task _refresh = Task.CompletedTask;
    private IReadOnlyList<MemberReport> _last = [];
    private long? _at;

    /// <summary>Returns the latest reports, or an empty list before the first poll completes.</summary>
    internal IReadOnlyList<MemberReport> Poll()
    {
        lock (_gate)
        {
            TimeSpan interval = cluster.Group.Leader is null ? LeaderlessInterval : Interval;
            if (_refresh.IsCompleted && (_at is not { } at || TimeProvider.System.GetElapsedTime(at) >= interval))
            {
                _at = TimeProvider.System.GetTimestamp();
                _refresh = Task.Run(RefreshAsync, CancellationToken.None);
            }

            return _last;
        }
    }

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

    private async Task RefreshAsync()
    {
        try
        {
            IReadOnlyList<MemberReport> reports = await cluster.Node.AskMembersAsync(
                cluster.Group.Id,
                QueryTimeout,
                CancellationToken.None
            );
            lock (_gate)
            {
                _last = reports;
            }
        }
        catch (Exception exception)
            when (exception is GraftException or ArgumentException or OperationCanceledException)
        {
            // The node is stopping.
        }
    }
}
