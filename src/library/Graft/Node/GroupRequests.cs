using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Creates and deletes groups through the default group's log.</summary>
/// <param name="runtime">This node's groups.</param>
/// <param name="groupOf">Returns a group on this node, starting the group if necessary.</param>
/// <param name="defaultTimeout">The timeout for calls that don't specify one.</param>
/// <param name="checkHosts">Returns why a group must not be created with the given members yet, or null.</param>
internal sealed class GroupRequests(
    NodeRuntime runtime,
    Func<GroupId, GraftGroup> groupOf,
    TimeSpan defaultTimeout,
    Func<GroupId, Membership, CancellationToken, Task<string?>> checkHosts
)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan HostsPause = TimeSpan.FromMilliseconds(250);

    internal static string DescribeDeleted(GroupId id) =>
        $"{id} was deleted, and group IDs cannot be reused. Create the group with a different ID.";

    /// <summary>Implements <see cref="GraftNode.CreateGroupAsync"/>.</summary>
    internal async Task<GraftGroup> CreateAsync(GroupId id, TimeSpan timeout, CancellationToken cancellation)
    {
        CallerContext.Leave();
        if (
            GroupNames.IsAssigned(id)
            && runtime.Find(id) is null
            && runtime.Find(GroupRegistry.First) is { } first
            && !(await runtime.ListGroupsAsync(first, LeftUntil(DeadlineOf(timeout)), cancellation)).Contains(id)
        )
        {
            // A group that an earlier release created in this range remains usable.
            throw new ArgumentException(
                $"{id} can't be created, because the 2^44 IDs from 2^52 are reserved for databases. Use another ID.",
                nameof(id)
            );
        }

        if (runtime.FindOrCreate(id) is null && runtime.IsDeleted(id))
        {
            throw new RejectedException(RejectReason.NoSuchGroup, DescribeDeleted(id));
        }

        GraftGroup group = groupOf(id);
        if (id == GraftNode.DefaultGroup || !group.Members.Members.IsEmpty)
        {
            // The default group is created with the cluster. After losing the log, a node doesn't know that group's
            // members yet, and learns them from the other nodes.
            return group;
        }

        Instant deadline = DeadlineOf(timeout);
        await RegisterAsync(id.ToString(), TryAsync, deadline, cancellation);
        return group;

        async Task<WriteResult?> TryAsync(MembersView members)
        {
            if (await checkHosts(id, members.Membership, cancellation) is not { } reason)
            {
                return members.IsChanging
                    ? null
                    : await TryCreateAsync(
                        WriteForm.CreateGroup,
                        GroupRegistry.Encode(id, members.Membership),
                        LeftUntil(deadline),
                        cancellation
                    );
            }

            if (LeftUntil(deadline) <= HostsPause * 2)
            {
                throw new RejectedException(RejectReason.NoQuorum, $"{id} can't be created yet. {reason}");
            }

            await Task.Delay(HostsPause - Pause, runtime.Clock.Time, cancellation);
            return null;
        }
    }

    /// <summary>Registers a name. The group starts when the registration is applied.</summary>
    internal async Task<GroupCreation> CreateAsync(NamedGroup group, TimeSpan timeout, CancellationToken cancellation)
    {
        CallerContext.Leave();
        Instant deadline = DeadlineOf(timeout);
        while (true)
        {
            WriteResult result = await RegisterAsync(group.Name, TryAsync, deadline, cancellation);
            await WaitForRegistryAsync();
            if (!result.Answer.IsEmpty)
            {
                return GroupCreation.Read(result.Answer.Span);
            }
        }

        async Task<WriteResult?> TryAsync(MembersView members)
        {
            Epoch epoch = members.Membership.Epoch;
            var allocation = NameAllocation.Of(runtime.Identity.Cluster, epoch);
            var command = new NameCommand(
                NameAction.Allocate,
                runtime.Registry.FindLastId(epoch, allocation),
                group with
                {
                    Members = members.Membership,
                }
            )
            {
                Allocation = allocation,
            };
            return members.IsChanging
                ? null
                : await TryCreateAsync(NameCommand.Form, command.Encode(), LeftUntil(deadline), cancellation);
        }
    }

    /// <summary>Deletes a named group or releases its name, and waits until this node has applied that.</summary>
    internal async Task ChangeAsync(NameCommand command, TimeSpan timeout, CancellationToken cancellation)
    {
        CallerContext.Leave();
        await WriteAsync(NameCommand.Form, command.Encode(), timeout, cancellation);
        await WaitForRegistryAsync();
    }

    // The applier reports names through the actor's inbox, so a later request is served after they are published.
    private async Task WaitForRegistryAsync() => await runtime.Find(GraftNode.DefaultGroup)!.DescribeAsync();

    // Repeats an attempt with the current members until it is committed, and waits until this node has applied it.
    private async Task<WriteResult> RegisterAsync(
        string name,
        Func<MembersView, Task<WriteResult?>> attempt,
        Instant deadline,
        CancellationToken cancellation
    )
    {
        GraftGroup first = groupOf(GraftNode.DefaultGroup);
        while (true)
        {
            MembersView members = await first.Roster.ListAsync(LeftUntil(deadline), cancellation);
            if (await attempt(members) is { } created)
            {
                await first.WaitAsync(ReadConsistency.AtLeast(created.Index), LeftUntil(deadline), cancellation);
                return created;
            }

            if (runtime.Clock.Now >= deadline)
            {
                throw new RejectedException(
                    RejectReason.TimedOut,
                    $"Timed out creating {name}: the membership of {GraftNode.DefaultGroup} kept changing. "
                        + $"Wait for the change at index {members.Index} to complete, then retry."
                );
            }

            await Task.Delay(Pause, runtime.Clock.Time, cancellation);
        }
    }

    /// <summary>Implements <see cref="GraftNode.DeleteGroupAsync"/>.</summary>
    internal async Task DeleteAsync(GroupId id, TimeSpan timeout, CancellationToken cancellation)
    {
        CallerContext.Leave();
        if (id == GraftNode.DefaultGroup)
        {
            throw new ArgumentException(
                $"{id} is the default group and cannot be deleted, because its log lists the other groups.",
                nameof(id)
            );
        }

        await WriteAsync(WriteForm.DeleteGroup, GroupRegistry.Encode(id), timeout, cancellation);

        // The group is stopped by a separate work item, which follows immediately.
        while (!runtime.IsDeleted(id))
        {
            await Task.Delay(TimeSpan.FromMilliseconds(1), runtime.Clock.Time, cancellation);
        }
    }

    /// <summary>
    /// Creates a group that is configured on the bootstrapping node. Retries, because another node may join meanwhile.
    /// </summary>
    internal async Task CreateAtBootstrapAsync(
        GroupId id,
        GroupActor first,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        while (
            await TryCreateAsync(
                WriteForm.CreateGroup,
                GroupRegistry.Encode(id, first.View.Membership),
                timeout,
                cancellation
            )
                is null
        )
        {
            await Task.Delay(Pause, runtime.Clock.Time, cancellation);
        }
    }

    private async Task WriteAsync(WriteForm form, byte[] command, TimeSpan timeout, CancellationToken cancellation)
    {
        GroupActor first = runtime.FindOrCreate(GraftNode.DefaultGroup)!;
        Instant deadline = DeadlineOf(timeout);
        var options = new WriteOptions { Timeout = LeftUntil(deadline) };
        WriteResult written = await first.WriteAsync(form, command, options, cancellation);
        await groupOf(GraftNode.DefaultGroup)
            .WaitAsync(ReadConsistency.AtLeast(written.Index), LeftUntil(deadline), cancellation);
    }

    // Returns null if the members have changed since they were listed. The leader checks this when appending the entry.
    private async Task<WriteResult?> TryCreateAsync(
        WriteForm form,
        byte[] command,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        GroupActor first = runtime.FindOrCreate(GraftNode.DefaultGroup)!;
        try
        {
            return await first.WriteAsync(form, command, new WriteOptions { Timeout = timeout }, cancellation);
        }
        catch (RejectedException outdated) when (outdated.Reason == RejectReason.MembersRefused)
        {
            return null;
        }
    }

    private Instant DeadlineOf(TimeSpan timeout) =>
        runtime.Clock.Now + (timeout > TimeSpan.Zero ? timeout : defaultTimeout);

    private TimeSpan LeftUntil(Instant deadline) => WaitTime.Clamp(deadline - runtime.Clock.Now);
}
