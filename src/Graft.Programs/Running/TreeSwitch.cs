using System.Globalization;
using Graft.Consensus;
using Graft.DatabasePages;
using Graft.Network;
using Microsoft.Extensions.Logging;

namespace Graft.Programs;

/// <summary>
/// Switches the page group to the replicated tree as soon as no member runs an older release
/// (docs/internals/pages.md).
/// </summary>
/// <param name="node">This node.</param>
/// <param name="pages">The page group.</param>
/// <param name="machine">The page group's state machine.</param>
/// <param name="logger">The node's logger.</param>
internal sealed class TreeSwitch(GraftNode node, GraftGroup pages, PageStateMachine machine, ILogger logger)
{
    // The free space that must remain after the copy, for databases that are at least this large.
    private const long MarginBytes = 256 << 20;

    private static readonly Version FirstRelease = new(0, 3, 0);
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(2);

    private volatile Obstacle? _obstacle;

    /// <summary>Why the switch has not happened yet. Empty unless this node leads the page group.</summary>
    internal string Waiting => Current?.Reason ?? "";

    /// <summary>Like <see cref="Waiting"/>, but empty if finishing the rolling upgrade is all that it takes.</summary>
    internal string Warning => Current is { NeedsOperator: true } obstacle ? obstacle.Reason : "";

    private Obstacle? Current => machine.Rules < PageStateMachine.RulesMax ? _obstacle : null;

    /// <summary>Decides whether the members are ready for the switch.</summary>
    /// <param name="members">The name and report of each member. A member that is down has no report.</param>
    /// <param name="isNew">
    /// Whether the application has never run. No node can then want to downgrade, so members that are down don't count.
    /// </param>
    /// <param name="bytes">The size of the databases, which each node copies.</param>
    /// <returns>Null if the switch may be proposed.</returns>
    internal static Obstacle? FindObstacle(
        IReadOnlyList<(string Name, NodeVitals? Vitals)> members,
        bool isNew,
        long bytes
    )
    {
        string[] unready =
        [
            .. members.Where(member => !(IsUpgraded(member.Vitals) ?? isNew)).Select(static member => member.Name),
        ];
        if (unready.Length > 0)
        {
            return new Obstacle(
                $"These nodes are down or run a version before {FirstRelease}: {string.Join(", ", unready)}. Upgrade "
                    + "them, or remove them from the cluster.",
                NeedsOperator: false
            );
        }

        long needed = bytes + Math.Min(bytes, MarginBytes);
        string[] full =
        [
            .. members
                .Where(member => member.Vitals is { ProgramRules: not null } vitals && vitals.DiskFree < needed)
                .Select(static member => member.Name),
        ];
        return full.Length == 0
            ? null
            : new Obstacle(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"The upgrade can't finish, because converting the application's databases needs "
                        + $"{(needed >> 20) + 1} MiB of free disk space on each node. Free space on: "
                        + $"{string.Join(", ", full)}."
                ),
                NeedsOperator: true
            );
    }

    /// <summary>Switches a cluster whose application has never run, so that its first run has all features.</summary>
    /// <param name="leading">Canceled when this node stops leading the page group.</param>
    internal async Task SwitchIfNewAsync(CancellationToken leading)
    {
        if (machine.Rules < PageStateMachine.RulesMax && machine.Run.Number == 0)
        {
            await TrySwitchAsync(leading);
        }
    }

    /// <summary>
    /// Tries to switch whenever this node leads the page group, until any node has succeeded. The application keeps
    /// running meanwhile.
    /// </summary>
    internal async Task RunAsync(CancellationToken stop)
    {
        while (machine.Rules < PageStateMachine.RulesMax && !stop.IsCancellationRequested)
        {
            try
            {
                _obstacle = pages.IsElected ? _obstacle : null;
                using var leading = CancellationTokenSource.CreateLinkedTokenSource(await pages.LeadAsync(stop), stop);
                await TrySwitchAsync(leading.Token);
            }
            catch (Exception exception) when (exception is GraftException or OperationCanceledException)
            {
                // There is no quorum at the moment, or this node is no longer the leader.
            }

            await Task.Delay(Pause, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    // Null if the node is down or still starting. A node that runs no application reports no rules.
    private static bool? IsUpgraded(NodeVitals? vitals) =>
        vitals is null || !Version.TryParse(vitals.Version, out Version? version) ? null
        : vitals.ProgramRules is { } rules ? rules >= PageStateMachine.RulesMax
        : version >= FirstRelease && vitals.Program.Length == 0;

    private async Task TrySwitchAsync(CancellationToken leading)
    {
        await pages.WaitAsync(ReadConsistency.Linearizable, cancellation: leading);
        if (machine.Rules >= PageStateMachine.RulesMax)
        {
            return;
        }

        bool isNew = machine.Run.Number == 0;
        IReadOnlyList<MemberReport> reports = await node.AskMembersAsync(GraftNode.DefaultGroup, QueryTimeout, leading);
        GroupStatus status = await node.Group().StatusAsync();
        Obstacle? obstacle = FindObstacle(
            [.. reports.Select(report => (NameOf(report.Node), report.Vitals))],
            isNew,
            machine.Tree.TotalBytes
        );
        if (obstacle is null)
        {
            var log = new PageLog(new GroupPageWriter(pages), TimeProvider.System);
            (PageOutcome outcome, string reason) = await log.SwitchAsync(leading);
            if (outcome == PageOutcome.Done && !isNew)
            {
                Log.Tells(
                    logger,
                    "All nodes are upgraded. The application's databases now use the new storage format."
                );
            }

            obstacle =
                outcome == PageOutcome.Refused ? new($"The upgrade can't finish. {reason}", NeedsOperator: true) : null;
        }

        if (obstacle is { NeedsOperator: true } && obstacle != _obstacle)
        {
            Log.Warns(logger, obstacle.Reason);
        }

        _obstacle = obstacle;

        string NameOf(NodeId member) =>
            status.Peers.FirstOrDefault(peer => peer.Node == member)?.Address?.ToString()
            ?? (member == node.Id ? node.Name : null)
            ?? member.ToString();
    }

    /// <summary>A reason why the switch must wait.</summary>
    /// <param name="Reason">A sentence for the operator.</param>
    /// <param name="NeedsOperator">Whether the obstacle remains after a rolling upgrade is complete.</param>
    internal sealed record Obstacle(string Reason, bool NeedsOperator);
}
