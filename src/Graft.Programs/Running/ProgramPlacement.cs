using Graft.Consensus;
using Graft.DatabasePages;
using Graft.Network;
using Microsoft.Extensions.Logging;

namespace Graft.Programs;

/// <summary>Decides, on the page group's leader, which machine must run the application or provide its files.</summary>
/// <param name="options">The application's options.</param>
/// <param name="node">This node.</param>
/// <param name="pages">The page group.</param>
/// <param name="files">The application's files on this machine.</param>
/// <param name="machines">Queries the other machines about their files.</param>
/// <param name="logger">The node's logger.</param>
internal sealed class ProgramPlacement(
    ProgramOptions options,
    GraftNode node,
    GraftGroup pages,
    ProgramFiles files,
    ProgramMachines machines,
    ILogger logger
)
{
    private readonly GraftGroup _main = node.Group();

    /// <summary>Whether the default group's leader is another node that can run the application.</summary>
    /// <remarks>A node started with <c>graft start</c> can't, and is not a voter in the page group.</remarks>
    internal bool IsLedElsewhere() => _main.Leader is { } leader && leader != node.Id && pages.Members.IsVoter(leader);

    /// <summary>Adds this machine's database files to a report.</summary>
    internal NodeVitals DescribeFiles(NodeVitals vitals) =>
        vitals with
        {
            Program = Path.GetFileName(options.Command[0]),
            HasProgramFile = files.HasOwn,
            ProgramDatabases = MachineFiles.Format(options.Databases),
            ProgramLastRun = files.LastRun,
        };

    /// <summary>
    /// Returns the node that must lead next (null for this node), and the new databases to adopt from this machine.
    /// </summary>
    /// <exception cref="IOException">The application must wait. The message gives the reason.</exception>
    internal async Task<(NodeId? Elsewhere, ProgramDatabase[] ToAdopt)> ChooseAsync(CancellationToken cancellation)
    {
        (string[] replicated, long lastRun) = await ReadCatalogAsync(cancellation);
        string[] named = [.. options.Databases.Select(static database => database.Name)];
        string[] added = [.. named.Except(replicated, StringComparer.Ordinal)];
        string[] unnamed = [.. replicated.Except(named, StringComparer.Ordinal)];
        bool isFirstStart = replicated.Length == 0;
        if (isFirstStart)
        {
            await PageMembers.UntilJoinedAsync(pages, options.Machines.Count, cancellation);
        }

        MachineFiles[] all =
            added.Length + unnamed.Length == 0
                ? []
                : await machines.AskAsync(DescribeFiles(new NodeVitals()), isFirstStart, cancellation);
        Dictionary<string, MachineFiles?> holders = added.ToDictionary(
            static name => name,
            name =>
                isFirstStart
                    ? DatabaseAdoption.ChooseAtFirstStart(name, all)
                    : DatabaseAdoption.ChooseLater(name, all, lastRun),
            StringComparer.Ordinal
        );
        ProgramDatabase[] toAdopt =
        [
            .. options.Databases.Where(database => holders.GetValueOrDefault(database.Name)?.Node == node.Id),
        ];
        Array.ForEach(toAdopt, database => LogAdoption(database, all));
        MachineFiles? next = holders.Values.FirstOrDefault(holder => holder is not null && holder.Node != node.Id)
            ?? FindMachineNaming(unnamed, named, all);
        if (next is null && added.Length == 0)
        {
            // The default group will have a leader soon, because both groups normally have the same members.
            await _main.WaitAsync(ReadConsistency.Linearizable, cancellation: cancellation);
            if (IsLedElsewhere() && _main.Leader is { } other && await pages.IsMemberHaltedAsync(other))
            {
                // The application can't run on a node that has stopped applying pages, so transfer leadership to this
                // node.
                await _main.TransferLeadershipAsync(node.Id, cancellation: cancellation);
            }

            return (IsLedElsewhere() ? _main.Leader : null, []);
        }

        // The application follows the leader of the default group.
        NodeId leader = next is null || toAdopt.Length > 0 ? node.Id : next.Node;
        if (leader != _main.Leader)
        {
            await _main.TransferLeadershipAsync(leader, cancellation: cancellation);
        }

        return (next?.Node, toAdopt);
    }

    // Finds a machine that is configured with a replicated database that this machine's --database options omit. The
    // application would start without that database here. If no machine is configured with the database anymore, the
    // operator removed it on purpose.
    private MachineFiles? FindMachineNaming(string[] unnamed, string[] named, MachineFiles[] all)
    {
        MachineFiles? other = Array.Find(all, machine =>
            pages.Members.IsVoter(machine.Node)
            && Array.TrueForAll(named, machine.Names)
            && Array.Exists(unnamed, machine.Names)
        );
        if (other is not null)
        {
            string lacking = string.Join(", ", unnamed.Where(other.Names));
            Log.Warns(
                logger,
                $"This machine was started without --database for {lacking}, so the application is moving to "
                    + $"{other.Address}. Start all machines with the same --database options."
            );
        }

        return other;
    }

    private void LogAdoption(ProgramDatabase database, MachineFiles[] all)
    {
        Log.Tells(logger, $"Adopting this machine's {database.Name} as the cluster's database.");
        foreach (MachineFiles other in all.Where(machine => machine.Node != node.Id && machine.Has(database.Name)))
        {
            Log.Warns(
                logger,
                $"{other.Address} also has a file named {database.Name}, which will not be used. If the contents "
                    + "differ, that file will be moved aside when the application starts on that machine."
            );
        }
    }

    private async Task<(string[] Databases, long LastRun)> ReadCatalogAsync(CancellationToken cancellation)
    {
        (string[], long) catalog = ([], 0);
        await pages.VisitAsync(
            machine =>
            {
                using PageSource source = ((PageStateMachine)machine).OpenSource();
                catalog = ([.. source.Databases.Select(static database => database.Name)], (long)source.Run);
            },
            cancellation: cancellation
        );
        return catalog;
    }
}
