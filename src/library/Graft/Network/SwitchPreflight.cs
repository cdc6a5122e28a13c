using System.Text;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Checks that all members of a group can switch to effects replication, or to other extensions. Runs on any member.
/// </summary>
/// <remarks>A witness receives no payloads, so it only has to respond.</remarks>
/// <param name="group">The group.</param>
/// <param name="endpoint">The transport to other nodes.</param>
/// <param name="clock">The node's clock.</param>
internal sealed class SwitchPreflight(GroupActor group, Endpoint endpoint, NodeClock clock)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Asks every member whether it can apply effects and has enough disk space.</summary>
    /// <returns>The obstacles; null if there are none.</returns>
    internal async Task<string?> AskMembersAsync(CancellationToken cancellation)
    {
        GroupStatus status = await group.GetGroupStatusAsync();
        string?[] answers = await ContextTasks.WhenAllAsync(
            status
                .Membership.Members.ToArray()
                .Select(member => AskAsync(member.Id, member.Id == status.Node, cancellation))
        );
        string obstacles = string.Join("; ", answers.OfType<string>());
        return obstacles.Length > 0 ? status.WithNames(obstacles) : null;
    }

    /// <summary>Checks a fact in the health report of every member that stores data.</summary>
    /// <param name="fact">The fact.</param>
    /// <param name="own">This node's value.</param>
    /// <param name="findObstacle">Returns what is wrong with a value, to follow the member's name; or null.</param>
    /// <param name="cancellation">Cancels the check.</param>
    /// <returns>The obstacles; null if there are none.</returns>
    internal async Task<string?> CheckFactAsync(
        Fact fact,
        string? own,
        Func<string?, string?> findObstacle,
        CancellationToken cancellation
    )
    {
        GroupStatus status = await group.GetGroupStatusAsync();
        IEnumerable<Member> members = status.Membership.Members.ToArray().Where(static each => !each.IsWitness);
        string?[] found = await ContextTasks.WhenAllAsync(
            members.Select(async each => await CheckAsync(each.Id) is { } text ? $"{each.Id} {text}" : null)
        );
        return string.Join("; ", found.OfType<string>()) is { Length: > 0 } all ? status.WithNames(all) : null;

        async Task<string?> CheckAsync(NodeId member)
        {
            if (member == status.Node)
            {
                return findObstacle(own);
            }

            try
            {
                CallReply reply = await endpoint.CallAsync(
                    member,
                    CallMethod.Vitals,
                    GroupRegistry.First,
                    default,
                    group.DefaultTimeout,
                    hops: 0,
                    cancellation
                );
                return reply.Status == ReplyStatus.Done
                    ? findObstacle(fact.Text(NodeVitals.TryRead(reply.Body.Span)))
                    : "sent no health report";
            }
            catch (CallException exception)
            {
                return $"is unreachable ({exception.Message})";
            }
        }
    }

    /// <summary>Compares the members' states while writes continue.</summary>
    /// <param name="timeout">How long the members may take to compute their digests.</param>
    /// <param name="cancellation">Cancels the check.</param>
    /// <returns>The obstacle; null if all states are equal.</returns>
    /// <exception cref="RejectedException">The comparison could not be started.</exception>
    internal async Task<string?> CompareStatesAsync(TimeSpan timeout, CancellationToken cancellation) =>
        await CompareAsync(timeout, cancellation) is { } obstacle
            ? (await group.GetGroupStatusAsync()).WithNames(obstacle)
            : null;

    private async Task<string?> AskAsync(NodeId member, bool isSelf, CancellationToken cancellation)
    {
        string? obstacle;
        try
        {
            obstacle = isSelf ? group.WhyNotSwitch : await CallAsync(member, cancellation);
        }
        catch (CallException exception)
        {
            obstacle = $"is unreachable ({exception.Message})";
        }

        return obstacle is null ? null : $"{member} {obstacle}";
    }

    private async Task<string?> CallAsync(NodeId member, CancellationToken cancellation)
    {
        CallReply reply = await endpoint.CallAsync(
            member,
            CallMethod.CheckSwitch,
            group.Id,
            default,
            group.DefaultTimeout,
            hops: 0,
            cancellation
        );
        return reply.Status != ReplyStatus.Done ? "does not host the group yet"
            : reply.Body.IsEmpty ? null
            : Encoding.UTF8.GetString(reply.Body.Span);
    }

    // The leader's copy becomes everyone's, and any member may be the leader by then, so all states must be equal.
    private async Task<string?> CompareAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        Instant deadline = clock.Now + timeout;
        LogIndex entry;
        try
        {
            entry = (await group.WriteAsync(WriteForm.CompareStates, default, default, cancellation)).Index;
        }
        catch (UnknownOutcomeException unknown)
        {
            throw new RejectedException(
                RejectReason.TimedOut,
                $"The state comparison did not start: {unknown.Message}"
            );
        }

        DigestVerdict verdict;
        while ((verdict = await group.EvaluateComparisonAsync(entry)) == DigestVerdict.Open && clock.Now < deadline)
        {
            await Task.Delay(PollInterval, clock.Time, cancellation);
        }

        return verdict switch
        {
            DigestVerdict.Agree => null,
            DigestVerdict.Open =>
                $"not all members reported the digest of their state within {timeout.TotalSeconds:0} s",
            _ => group.View.Divergence ?? "the members' states differ",
        };
    }
}
