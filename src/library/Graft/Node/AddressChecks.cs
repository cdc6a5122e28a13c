using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Verifies that this node can connect to the members that are up. Thread-safe.</summary>
/// <remarks>
/// A link keeps its connection when a member advertises another address, which hides a wrong address until the next
/// restart. A link that is connected to the current address needs no check.
/// </remarks>
internal sealed class AddressChecks(NodeRuntime runtime, Endpoint endpoint)
{
    // After this many election timeouts, a group may be idle.
    private const int OneWayElections = 4;

    // How long a health report waits for a check. A slower check continues, and a later report has its result.
    private static readonly TimeSpan ReportDelayMax = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly SortedDictionary<NodeId, Check> _checks = [];

    internal async ValueTask<NodeVitals> AddAsync(NodeVitals vitals)
    {
        Member[] members = runtime.Find(GraftNode.DefaultGroup)?.View.Membership.Members.ToArray() ?? [];
        TimeSpan period = endpoint.Options.ElectionTimeout * OneWayElections;
        foreach (Member member in members)
        {
            // An idle leader relies on the responses to its pings, which return on its own connection. It doesn't
            // notice that this node's messages have no connection.
            vitals = ConfigurationRules.OneWayTo(member.Id).Set(vitals, endpoint.FindOneWayError(member.Id, period));
        }

        foreach (Member member in members)
        {
            if (endpoint.FindPeer(member.Id)?.UntriedAddress is not { } address)
            {
                continue;
            }

            Check check = Start(member.Id, address);
            if (!check.HasResult)
            {
                await WaitBrieflyAsync(check.Attempt);
            }

            if (check.Error is { } error)
            {
                return ConfigurationRules.Unreachable.Set(
                    vitals,
                    $"{runtime.Names.In($"{member.Id}")} at {address}. {error}"
                );
            }
        }

        return vitals;
    }

    // A successful check is kept, and a failed one is repeated.
    private Check Start(NodeId node, NodeAddress address)
    {
        lock (_gate)
        {
            if (!_checks.TryGetValue(node, out Check? check) || check.Address != address)
            {
                _checks[node] = check = new Check(address);
            }

            if (check is { Attempt.IsCompleted: true, Error: not null })
            {
                check.Attempt = ConnectAsync(node, check);
            }

            return check;
        }
    }

    private async Task WaitBrieflyAsync(Task check)
    {
        using var timeout = new CancellationTokenSource(ReportDelayMax, runtime.Clock.Time);
        try
        {
            await ContextTasks.WaitAsync(check, timeout.Token);
        }
        catch (OperationCanceledException)
        {
            // The check continues in the background, and the report uses its initial error.
        }
    }

    private async Task ConnectAsync(NodeId node, Check check)
    {
        try
        {
            await using CallConnection connection = await CallConnection.OpenAsync(
                new CallConnectionOptions { Credential = endpoint.Host.Credential },
                endpoint.Network,
                check.Address,
                runtime.Clock.Time,
                endpoint.Stopping
            );
            check.Error = connection.Server.Node == node ? null : "Another node responds there.";
        }
        catch (Exception failure) when (ConnectionFaults.Is(failure))
        {
            check.Error = failure.Message;
        }

        check.HasResult = true;
    }

    private sealed class Check(NodeAddress address)
    {
        internal NodeAddress Address => address;

        internal Task Attempt { get; set; } = Task.CompletedTask;

        internal bool HasResult { get; set; }

        internal string? Error { get; set; } = "There is no response yet.";
    }
}
