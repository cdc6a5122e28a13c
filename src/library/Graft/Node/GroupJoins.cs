using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Joins this node to the cluster's groups, several at a time.</summary>
internal sealed class GroupJoins
{
    // The maximum number of concurrent joins. Each join waits for the leader's fsyncs, and concurrent joins share them.
    private const int ConcurrentJoinsMax = 32;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    // Long enough to become a member. Catching up then continues automatically.
    private static readonly TimeSpan AddTimeout = TimeSpan.FromSeconds(10);

    private readonly NodeRuntime _runtime;
    private readonly NodeNetwork _network;
    private readonly NodeAddresses _addresses;
    private readonly NodeOptions _options;
    private readonly INetwork _transport;
    private readonly Func<GroupActor, GraftGroup> _handle;
    private readonly CancellationToken _stopping;

    // Attempts per group, so that a group that cannot be joined doesn't starve the others.
    private readonly SortedDictionary<GroupId, int> _tried = [];
    private Task _arriving = Task.CompletedTask;

    /// <param name="runtime">This node's groups.</param>
    /// <param name="network">The node's network layer.</param>
    /// <param name="addresses">The addresses of this node and others.</param>
    /// <param name="options">The seed nodes and the role to join in.</param>
    /// <param name="transport">Connects to nodes that are known only by address.</param>
    /// <param name="handle">Returns the public handle of a group.</param>
    /// <param name="stopping">Canceled when the node stops.</param>
    internal GroupJoins(
        NodeRuntime runtime,
        NodeNetwork network,
        NodeAddresses addresses,
        NodeOptions options,
        INetwork transport,
        Func<GroupActor, GraftGroup> handle,
        CancellationToken stopping
    )
    {
        (_runtime, _network, _addresses) = (runtime, network, addresses);
        (_options, _transport, _handle, _stopping) = (options, transport, handle, stopping);
    }

    internal required Predecessors Predecessors { private get; init; }

    internal required Promotion Promotion { private get; init; }

    private NodeId Self => _runtime.Identity.Node;

    /// <summary>
    /// Joins groups at startup. The start fails if any of them cannot be joined, unless that group was deleted.
    /// </summary>
    /// <exception cref="IOException">A group cannot be joined, or the node was stopped meanwhile.</exception>
    internal Task JoinAsync(IEnumerable<GroupActor> groups, CancellationToken cancellation) =>
        RunAsync(groups.Chunk(ConcurrentJoinsMax), (group, token) => JoinAsync(group, Pause, token), cancellation);

    /// <summary>Joins the remaining groups, and waits for the node's promotion in the given ones.</summary>
    /// <exception cref="IOException">The wait timed out, or the node was stopped meanwhile.</exception>
    internal Task FinishAsync(IEnumerable<GroupActor> groups, CancellationToken cancellation) =>
        RunAsync(
            groups.Chunk(1),
            (group, token) =>
                NewJoining(Pause).FinishAsync(group, _handle(group).Roster, () => AdvanceAsync(group), token),
            cancellation
        );

    private async Task<bool> AdvanceAsync(GroupActor group)
    {
        JoinCreated();
        await Promotion.AdvanceAsync();
        return Promotion.MayCompleteStart(group);
    }

    private async Task RunAsync(
        IEnumerable<GroupActor[]> batches,
        Func<GroupActor, CancellationToken, Task> join,
        CancellationToken cancellation
    )
    {
        foreach (GroupActor[] batch in batches)
        {
            using var abort = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _stopping);
            Task[] joining = [.. batch.Select(group => JoinOrCancelAsync(group, join, abort))];
            try
            {
                await ContextTasks.WhenAllAsync(joining);
            }
            catch (Exception failure) when (_stopping.IsCancellationRequested && !cancellation.IsCancellationRequested)
            {
                throw new IOException($"{Self} was stopped while joining the cluster. {failure.Message}", failure);
            }
        }
    }

    /// <summary>
    /// Joins a group that an earlier start didn't get to, retrying until the node is a member or the group is deleted.
    /// </summary>
    internal async Task JoinLateAsync(GroupActor group)
    {
        while (!_runtime.IsDeleted(group.Id))
        {
            try
            {
                await JoinAsync(group, NodeMaintenance.Interval, _stopping);
                return;
            }
            catch (IOException failure)
            {
                _runtime.Events?.NotJoined(group.Id, failure.Message);
            }

            await Task.Delay(NodeMaintenance.Interval, _runtime.Clock.Time, _stopping);
        }
    }

    /// <summary>
    /// Starts joining groups that were created before this node joined the cluster. They are joined like the default
    /// group, several at a time.
    /// </summary>
    internal void JoinCreated()
    {
        if (_arriving.IsCompleted)
        {
            _arriving = JoinBatchesAsync();
        }
    }

    // First attempts follow each other without a pause. Repeated attempts wait for the next call of JoinCreated.
    private async Task JoinBatchesAsync()
    {
        Array.ForEach([.. _tried.Keys.Where(_runtime.IsDeleted)], deleted => _tried.Remove(deleted));
        GroupActor[] unjoined = _runtime.FindUnjoined();
        do
        {
            GroupView own = _runtime.Find(GraftNode.DefaultGroup)!.View;
            if (own.Leader is null || own.Removed is not null || !own.Membership.Contains(Self))
            {
                return;
            }

            GroupActor[] next =
            [
                .. unjoined.OrderBy(group => _tried.GetValueOrDefault(group.Id)).Take(ConcurrentJoinsMax),
            ];
            foreach (GroupActor group in next)
            {
                _tried[group.Id] = _tried.GetValueOrDefault(group.Id) + 1;
            }

            await ContextTasks.WhenAllAsync(
                next.Select(group => _runtime.RunUntilStopAsync(() => TryJoinAsync(group, own.Membership)))
            );
            unjoined = Array.FindAll(_runtime.FindUnjoined(), group => !_tried.ContainsKey(group.Id));
        } while (unjoined.Length > 0 && !_stopping.IsCancellationRequested);
    }

    /// <summary>Completes when the joins started by <see cref="JoinCreated"/> have finished.</summary>
    internal Task Arrived => _arriving;

    /// <summary>Queries the seed nodes for a group's members and their addresses.</summary>
    /// <param name="group">The group.</param>
    /// <param name="learned">Receives each node's address.</param>
    /// <param name="cancellation">Cancels the query.</param>
    internal Task QuerySeedsAsync(GroupId group, Action<NodeId, NodeAddress> learned, CancellationToken cancellation) =>
        NewJoining(NodeMaintenance.Interval).DescribeAsync(group, learned, cancellation);

    // A failed join fails the start, so cancel the others rather than let them continue for a node that won't exist.
    private async Task JoinOrCancelAsync(
        GroupActor group,
        Func<GroupActor, CancellationToken, Task> join,
        CancellationTokenSource abort
    )
    {
        try
        {
            await join(group, abort.Token);
        }
        catch (IOException deleted) when (_runtime.IsDeleted(group.Id))
        {
            _runtime.Events?.NotJoined(group.Id, deleted.Message);
        }
        catch
        {
            Cancel(abort);
            throw;
        }
    }

    // A separate method, because in an async method the analyzers require CancelAsync, which runs the callbacks outside
    // the node's scheduling context.
    private static void Cancel(CancellationTokenSource source) => source.Cancel();

    // Works through any member. The address is announced first, so that every later leader can reach this node, and
    // then the membership is changed.
    private async Task JoinAsync(GroupActor group, TimeSpan pause, CancellationToken cancellation)
    {
        await NewJoining(pause)
            .RunAsync(
                group,
                _handle(group).Roster,
                _addresses.Own,
                (node, address) => _addresses.Learn(node, address.ToString()),
                cancellation
            );
    }

    private async Task TryJoinAsync(GroupActor group, Membership known)
    {
        using var timeout = new CancellationTokenSource(AddTimeout, _runtime.Clock.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, _stopping);
        Joining joining = NewJoining(Pause);
        foreach (Member member in known.Members.ToArray())
        {
            if (member.Id != Self && _network.AddressOf(member.Id) is { } address)
            {
                joining.Know(member.Id, address);
            }
        }

        try
        {
            await joining.RunAsync(group, _handle(group).Roster, _addresses.Own, _network.Learn, either.Token);
        }
        catch (OperationCanceledException) when (!_stopping.IsCancellationRequested)
        {
            // The node is either catching up, or the join will be retried.
        }
        catch (IOException failure)
        {
            _runtime.Events?.NotJoined(group.Id, failure.Message);
        }
    }

    /// <summary>Returns the node of this cluster that responds at an address, or null if none does.</summary>
    internal async Task<NodeId?> IdentifyAsync(NodeAddress address)
    {
        try
        {
            await using CallConnection connection = await CallConnection.OpenAsync(
                NewCaller(),
                _transport,
                address,
                _runtime.Clock.Time,
                _stopping
            );
            return connection.Server.Node;
        }
        catch (IOException)
        {
            return null;
        }
    }

    private CallConnectionOptions NewCaller() =>
        new()
        {
            Cluster = _runtime.Identity.Cluster,
            Node = Self,
            Incarnation = _runtime.Incarnation,
            Log = _network.Log,
            Credential = _network.Credential,
        };

    private Joining NewJoining(TimeSpan pause) =>
        new(_network.Endpoint, _transport, NewCaller(), _options, Self, _runtime.Clock)
        {
            Pause = pause,
            OnHandshakeRefused = _network.OnSeedRefused,
            Predecessors = Predecessors,
            Deleted = _runtime.OnDeletionReported,
        };
}
