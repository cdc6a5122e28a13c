using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Activates a state machine version in the groups that this node leads, once every member supports that version
/// (docs/internals/node.md, V1 to V3).
/// </summary>
internal sealed class VersionActivation(NodeRuntime runtime, Endpoint endpoint, CancellationToken stopping)
{
    private const int ConcurrentGroupsMax = 32;

    // The last reason that was logged for each waiting group. Locked, because groups are checked concurrently.
    private readonly SortedDictionary<GroupId, string> _logged = [];

    /// <summary>Completes when the current round has finished.</summary>
    internal Task Round { get; private set; } = Task.CompletedTask;

    /// <summary>Starts a round, unless one is in progress or no group can be upgraded.</summary>
    internal void Poll()
    {
        GroupActor[] pending = Array.FindAll(runtime.AllGroups(), static group =>
            group.SupportedVersion > group.ActiveVersion && group.View is { Role: Role.Leader, Halted: null }
        );
        if (pending.Length > 0 && Round.IsCompleted)
        {
            Round = runtime.RunUntilStopAsync(async () =>
            {
                foreach (GroupActor[] batch in pending.Chunk(ConcurrentGroupsMax))
                {
                    await ContextTasks.WhenAllAsync(batch.Select(TryActivateAsync));
                }
            });
        }
    }

    private async Task TryActivateAsync(GroupActor group)
    {
        GroupView view = group.View;
        (int Version, string Limit)[] members = await ContextTasks.WhenAllAsync(
            view.Membership.Members.ToArray().Select(member => QueryAsync(group, member))
        );
        int version = members.Min(static member => member.Version);
        if (version <= group.ActiveVersion)
        {
            LogWaiting(
                group,
                members.Where(member => member.Version < group.SupportedVersion).Select(static member => member.Limit)
            );
            return;
        }

        try
        {
            await group.WriteAsync(
                VersionCommand.Form,
                new VersionCommand(version, view.MembershipIndex).Encode(),
                new WriteOptions { IsLocalOnly = true, IsNeverHeld = true },
                stopping
            );
            runtime.Events?.VersionActivated(group.Id, version);
        }
        catch (GraftException)
        {
            // The leader or the members have changed. The next round starts over, and activating twice has no effect.
        }
    }

    private async Task<(int Version, string Limit)> QueryAsync(GroupActor group, Member member)
    {
        if (member.Id == runtime.Identity.Node)
        {
            return (group.SupportedVersion, "");
        }

        // A witness runs no state machine, but must be known to read the new snapshot format.
        return await MemberProfile.QueryAsync(
            endpoint,
            member.Id,
            group.Id,
            NodeMaintenance.QueryTimeout,
            stopping
        ) switch
        {
            null when Planted.VersionIgnoresSilentMembers => (group.SupportedVersion, ""),
            null => (0, $"{member.Id} is not responding"),
            _ when member.IsWitness => (group.SupportedVersion, ""),
            { SupportedVersion: var supported } => (supported, $"{member.Id} supports only version {supported}"),
        };
    }

    private void LogWaiting(GroupActor group, IEnumerable<string> limits)
    {
        string reason = string.Join("; ", limits);
        lock (_logged)
        {
            if (reason.Length == 0 || _logged.GetValueOrDefault(group.Id) == reason)
            {
                return;
            }

            _logged[group.Id] = reason;
        }

        runtime.Events?.VersionWaiting(group.Id, group.SupportedVersion, runtime.Names.In(reason));
    }
}
