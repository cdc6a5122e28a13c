using System.Globalization;
using Graft.Consensus;
using Graft.Network;
using Graft.Run.Files;
using Microsoft.Extensions.Logging;

namespace Graft.Run;

/// <summary>Switches the page group to the replicated tree before a run starts (docs/internals/pages.md).</summary>
/// <param name="node">This node.</param>
/// <param name="pages">The page group.</param>
/// <param name="machine">The page group's state machine.</param>
/// <param name="logger">The node's logger.</param>
internal sealed class TreeSwitch(GraftNode node, GraftGroup pages, PageStateMachine machine, ILogger logger)
{
    // The free space that must remain after the copy, for databases that are at least this large.
    private const long MarginBytes = 256 << 20;

    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Returns why the members lack the disk space for the switch, or null.</summary>
    /// <param name="members">The name and report of each member. A member that is down has no report.</param>
    /// <param name="bytes">The size of the databases, which each node with an application copies.</param>
    internal static string? FindShortage(IEnumerable<(string Name, NodeVitals? Vitals)> members, long bytes)
    {
        long needed = bytes + Math.Min(bytes, MarginBytes);
        string[] full =
        [
            .. members
                .Where(member => member.Vitals is { ProgramRules: not null } vitals && vitals.DiskFree < needed)
                .Select(static member => member.Name),
        ];
        return full.Length == 0
            ? null
            : string.Create(
                CultureInfo.InvariantCulture,
                $"Converting the application's databases to the current storage format needs {(needed >> 20) + 1} MiB "
                    + $"of free disk space on each node. Free space on: {string.Join(", ", full)}."
            );
    }

    /// <summary>Switches, unless the page group has done so already.</summary>
    /// <param name="leading">Canceled when this node stops leading the page group.</param>
    /// <exception cref="IOException">The switch is blocked. The message gives the reason and the remedy.</exception>
    internal async Task EnsureAsync(CancellationToken leading)
    {
        if (machine.Rules < PageStateMachine.RulesMax)
        {
            // This node may not have applied an earlier switch yet.
            await pages.WaitAsync(ReadConsistency.Linearizable, cancellation: leading);
        }

        if (machine.Rules >= PageStateMachine.RulesMax)
        {
            return;
        }

        long bytes = machine.Tree.TotalBytes;
        if (bytes > 0 && FindShortage(await AskMembersAsync(leading), bytes) is { } shortage)
        {
            throw new IOException(shortage);
        }

        // Each refused switch would add an entry to the log.
        if (machine.SwitchProblem is { } problem)
        {
            throw new IOException(
                $"The application's databases can't be converted to the current storage format. {problem} Save each "
                    + "database with graft backup, and start a new cluster with those files."
            );
        }

        var log = new PageLog(new GroupPageWriter(pages), TimeProvider.System);
        if (await log.SwitchAsync(leading) is (not PageOutcome.Done, var reason))
        {
            throw new IOException($"The switch to the current storage format failed, and is retried. {reason}");
        }

        if (bytes > 0)
        {
            Log.Tells(logger, "The application's databases were converted to the current storage format.");
        }
    }

    private async Task<(string Name, NodeVitals? Vitals)[]> AskMembersAsync(CancellationToken leading)
    {
        IReadOnlyList<MemberReport> reports = await node.AskMembersAsync(GraftNode.DefaultGroup, QueryTimeout, leading);
        GroupStatus status = await node.Group().StatusAsync();
        return [.. reports.Select(report => (NameOf(report.Node), report.Vitals))];

        string NameOf(NodeId member) =>
            status.Peers.FirstOrDefault(peer => peer.Node == member)?.Address?.ToString()
            ?? (member == node.Id ? node.Name : null)
            ?? member.ToString();
    }
}
