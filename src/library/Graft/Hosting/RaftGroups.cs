using Graft.Consensus;
using Microsoft.Extensions.DependencyInjection;

namespace Graft;

/// <summary>Creates, finds and deletes the groups that have one type of state machine. Thread-safe.</summary>
/// <remarks>
/// Registered by <see cref="GraftGroupExtensions"/>. Calls wait for the node to start. An ID that isn't registered for
/// this type of state machine causes an <see cref="ArgumentException"/>.
/// </remarks>
/// <inheritdoc cref="RaftNode{TMachine, TCommand, TResult}" path="/typeparam"/>
public sealed class RaftGroups<TMachine, TCommand, TResult>
    where TMachine : class, IStateMachine<TCommand, TResult>
{
    private readonly HostedNode _hosted;
    private readonly HostedGroup[] _groups;
    private readonly HostedGroupSet[] _sets;

    internal RaftGroups(IServiceProvider services)
    {
        _hosted = services.GetService<HostedNode>()
            ?? throw new InvalidOperationException("Groups require a node. Call AddGraft to add one.");
        _groups = [.. services.GetServices<HostedGroup>()];
        _sets = [.. services.GetServices<HostedGroupSet>()];
    }

    /// <summary>
    /// Returns the interface to a group, without creating the group. If the group doesn't exist, reads and writes are
    /// rejected with <see cref="RejectReason.NoSuchGroup"/>.
    /// </summary>
    public RaftNode<TMachine, TCommand, TResult> Get(GroupId id) =>
        Find(id)
        ?? throw new ArgumentException(
            $"{id} is not registered for {typeof(TMachine).Name}. Include it in AddGraftGroup or AddGraftGroups.",
            nameof(id)
        );

    /// <summary>Creates a group on all nodes, unless it exists.</summary>
    /// <inheritdoc cref="GraftNode.CreateGroupAsync" path="/exception"/>
    public async Task<RaftNode<TMachine, TCommand, TResult>> CreateAsync(
        GroupId id,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        RaftNode<TMachine, TCommand, TResult> group = Get(id);
        await (await _hosted.UntilUpAsync(cancellation)).CreateGroupAsync(id, default, cancellation);
        return group;
    }

    /// <summary>Deletes a group and its data on all nodes. The ID cannot be reused.</summary>
    /// <inheritdoc cref="GraftNode.DeleteGroupAsync" path="/exception"/>
    public async Task DeleteAsync(GroupId id, CancellationToken cancellation = default)
    {
        CallerContext.Leave();
        _ = Get(id);
        await (await _hosted.UntilUpAsync(cancellation)).DeleteGroupAsync(id, default, cancellation);
    }

    /// <summary>Lists the existing groups of this type in order, with a linearizable read.</summary>
    /// <exception cref="ReadFailedException">The default group has no leader.</exception>
    public async Task<IReadOnlyList<GroupId>> ListAsync(CancellationToken cancellation = default)
    {
        CallerContext.Leave();
        GraftNode node = await _hosted.UntilUpAsync(cancellation);
        await node.NamedGroups.CatchUpAsync(default, cancellation);
        return Array.FindAll(node.Runtime.ListKnownGroups(), id => Find(id) is not null);
    }

    private RaftNode<TMachine, TCommand, TResult>? Find(GroupId id) =>
        HostedGroup.Find(id, _groups, _sets)?.NewNode?.Invoke(_hosted, id) as RaftNode<TMachine, TCommand, TResult>;
}
