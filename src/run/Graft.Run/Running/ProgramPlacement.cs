using Graft.Consensus;
using Graft.Network;
using Graft.Run.Files;
using Microsoft.Extensions.Logging;

namespace Graft.Run;

/// <summary>Decides, on the page group's leader, which machine must run the application or provide its files.</summary>
/// <param name="options">The application's options.</param>
/// <param name="node">This node.</param>
/// <param name="pages">The page group.</param>
/// <param name="files">The application's files on this machine.</param>
/// <param name="directories">The replicated directories on this machine, or null if there are none.</param>
/// <param name="initial">This machine's databases at the first start.</param>
/// <param name="machines">Queries the other machines about their files.</param>
/// <param name="logger">The node's logger.</param>
internal sealed class ProgramPlacement(
    ProgramOptions options,
    GraftNode node,
    GraftGroup pages,
    ProgramFiles files,
    ProgramDirectories? directories,
    InitialDatabases initial,
    ProgramMachines machines,
    ILogger logger
)
{
    private const string AwaitingRestore =
        "A replicated directory or database was deleted from outside, just after other files were deleted. To get "
        + "those files back, run graft restore --deleted 2m, or a longer time if the deletions took longer. If the "
        + "trash doesn't have them, restore a backup. To accept the deletions, run graft restore --deleted 0s.";

    private static readonly TimeSpan InventoryWaitMax = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly GraftGroup _main = node.Group();

    // A database inside a replicated directory is adopted with that directory.
    private readonly ProgramDatabase[] _databases =
    [
        .. options.Databases.Where(static each => TreePath.Of(each.Name).IsRoot),
    ];

    /// <summary>Whether the default group's leader is another node that can run the application.</summary>
    /// <remarks>A node started with <c>graft start</c> can't, and is not a voter in the page group.</remarks>
    internal bool IsLedElsewhere() => _main.Leader is { } leader && leader != node.Id && pages.Members.IsVoter(leader);

    /// <summary>Returns a machine that can take over if this one was removed or demoted, or else null.</summary>
    /// <remarks>A removed node no longer learns who leads the default group, so it can't simply follow.</remarks>
    internal async Task<NodeId?> FindReplacementAsync(CancellationToken cancellation)
    {
        if (_main.View.Removed is null && _main.Members.Find(node.Id) is not { Role: MemberRole.Learner })
        {
            return null;
        }

        try
        {
            MembersView view = await pages.Roster.ListAsync(cancellation: cancellation);
            foreach (MemberView member in view.Members.OrderBy(member => (member.Node != _main.Leader, member.Lag)))
            {
                if (
                    member.Node != node.Id
                    && view.IsUp(member)
                    && _main.Members.IsVoter(member.Node)
                    && !LeadershipTransfers.IsUnlikelySuccessor(view, member.Node)
                    && !await pages.IsMemberHaltedAsync(member.Node)
                )
                {
                    return member.Node;
                }
            }
        }
        catch (Exception exception) when (exception is GraftException or OperationCanceledException)
        {
            // This node no longer leads the page group.
        }

        return null;
    }

    /// <summary>Adds this machine's databases and directories to a report.</summary>
    internal NodeVitals DescribeFiles(NodeVitals vitals) =>
        MachineFiles.WithAdopt(initial.AddTo(vitals), options.Adopts) with
        {
            Program = options.Name,
            HasProgramFile = true,
            ProgramDatabases = MachineFiles.Format(_databases.Select(static each => (each.Name, each.Exists))),
            ProgramRoots = MachineFiles.Format(
                options.Roots.Select(root => (root.Name, directories!.HasContents(root))),
                options.Roots.Where(root => directories!.HasNewDatabase(root)).Select(static root => root.Name)
            ),
            ProgramLastRun = files.LastRun,
        };

    /// <summary>
    /// Returns the node that must lead next (null for this node), and the names of the new databases and directories to
    /// adopt from this machine.
    /// </summary>
    /// <exception cref="IOException">The application must wait. The message gives the reason.</exception>
    internal async Task<(NodeId? Elsewhere, string[] ToAdopt)> ChooseAsync(CancellationToken cancellation)
    {
        if (await FindReplacementAsync(cancellation) is { } replacement)
        {
            return (replacement, []);
        }

        (string[] databases, string[] roots, long lastRun, PageStateMachine replica) = await ReadCatalogAsync(
            cancellation
        );

        // A database that leaves a directory is replicated already, under its path in that directory.
        TreePath[] leaving = [.. DatabaseMoves.FindLeaving(replica.Tree, options).Select(static move => move.To)];
        string[] replicated = [.. databases, .. roots];
        string[] named =
        [
            .. _databases.Select(static each => each.Name).Where(name => !leaving.Contains(TreePath.Of(name))),
            .. options.Roots.Select(static each => each.Name),
        ];
        string[] added = [.. named.Except(replicated, StringComparer.Ordinal)];
        string[] unnamed = [.. replicated.Except(named, StringComparer.Ordinal)];
        bool isFirstStart = replica.Tree.EntryCount == 0;
        MachineFiles[] all =
            isFirstStart ? await AskAtFirstStartAsync(named, cancellation)
            : added.Length + unnamed.Length == 0 ? []
            : await machines.AskAsync(DescribeFiles(new NodeVitals()), isFirstStart: false, cancellation);
        if (
            !isFirstStart
            && DatabaseAdoption.FindUnchanged([.. added.Where(IsDirectory)], replicated, all) is { } unchanged
            && pages.Members.IsVoter(unchanged.Node)
        )
        {
            Log.Warns(
                logger,
                $"{unchanged.Address} was started without the new --files option, so the application is moving there, "
                    + "and the directory isn't replicated yet. Restart all machines with the same --files options."
            );
            await _main.TransferLeadershipAsync(unchanged.Node, cancellation: cancellation);
            return (unchanged.Node, []);
        }

        Dictionary<string, MachineFiles?> holders = added.ToDictionary(
            static name => name,
            name =>
                isFirstStart
                    ? DatabaseAdoption.ChooseAtFirstStart(name, all, IsDirectory(name))
                    : DatabaseAdoption.ChooseLater(name, all, lastRun, IsDirectory(name)),
            StringComparer.Ordinal
        );
        string[] toAdopt = [.. added.Where(name => holders[name]?.Node == node.Id)];
        Array.ForEach(toAdopt, name => LogAdoption(name, all));
        MachineFiles? next = holders.Values.FirstOrDefault(holder => holder is not null && holder.Node != node.Id)
            ?? FindMachineNaming(unnamed, named, roots, all);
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

    // Small databases are hashed within moments, which isn't worth a warning that the application is waiting.
    private async Task<MachineFiles[]> AskAtFirstStartAsync(string[] names, CancellationToken cancellation)
    {
        await PageMembers.UntilJoinedAsync(pages, options.Machines.Count, cancellation);
        long began = TimeProvider.System.GetTimestamp();
        while (true)
        {
            MachineFiles[] all = await machines.AskAsync(
                DescribeFiles(new NodeVitals()),
                isFirstStart: true,
                cancellation
            );
            if (Array.TrueForAll(all, IsHashed) || TimeProvider.System.GetElapsedTime(began) > InventoryWaitMax)
            {
                return all;
            }

            await Task.Delay(PollInterval, cancellation);
        }

        bool IsHashed(MachineFiles machine) =>
            names.Where(machine.Has).All(name => machine.InventoryOf(name) is { Fingerprints: not null });
    }

    // Finds a machine that is configured with a replicated database or directory that this machine's options omit.
    // The application would start without that data here. If no machine is configured with it anymore, the operator
    // removed it on purpose.
    private MachineFiles? FindMachineNaming(string[] unnamed, string[] named, string[] roots, MachineFiles[] all)
    {
        MachineFiles? other = Array.Find(all, machine =>
            pages.Members.IsVoter(machine.Node)
            && Array.TrueForAll(named, machine.Names)
            && Array.Exists(unnamed, machine.Names)
        );
        if (other is not null)
        {
            string lacking = string.Join(", ", unnamed.Where(other.Names));
            string option = DatabaseAdoption.Option(
                unnamed.Where(other.Names).Intersect(roots, StringComparer.Ordinal).Any()
            );
            Log.Warns(
                logger,
                $"This machine was started without {option} for {lacking}, so the application is moving to "
                    + $"{other.Address}. Start all machines with the same {option} options."
            );
        }

        return other;
    }

    private void LogAdoption(string name, MachineFiles[] all)
    {
        Log.Tells(
            logger,
            $"Adopting this machine's {name} as the cluster's {(IsDirectory(name) ? "directory" : "database")}."
        );
        foreach (MachineFiles other in all.Where(machine => machine.Node != node.Id && machine.Has(name)))
        {
            if (IsDirectory(name))
            {
                // Packages install the same files on all machines. That machine warns if it finds a difference.
                Log.Tells(
                    logger,
                    $"{other.Address} also has files in {name}. Any that differ will be moved aside there."
                );
                continue;
            }

            Log.Tells(
                logger,
                $"{other.Address} also has a file named {name}, which will not be used. If it differs from the "
                    + "cluster's database, it will be moved aside there."
            );
        }
    }

    private bool IsDirectory(string name) => options.Roots.Any(root => root.Name == name);

    // A directory that was dropped, or whose import was interrupted, counts as missing, so that it is imported again.
    private async Task<(
        string[] Databases,
        string[] Directories,
        long LastRun,
        PageStateMachine Replica
    )> ReadCatalogAsync(CancellationToken cancellation)
    {
        (string[], string[], long, PageStateMachine) catalog = default;
        string? obstacle = null;
        await pages.VisitAsync(
            visited =>
            {
                var machine = (PageStateMachine)visited;
                obstacle =
                    Trash.AwaitsRestore(machine.Tree) ? AwaitingRestore
                    : machine.Tree.IsRestoring
                        ? "A restore was interrupted, so the files are incomplete. Repeat graft restore."
                    : null;
                IReadOnlyList<(byte[] Name, TreeEntry Entry)> roots = machine.Tree.List(default);
                catalog = (
                    NamesOf(TreeEntryKind.Database),
                    NamesOf(TreeEntryKind.Directory),
                    (long)machine.Run.Number,
                    machine
                );

                string[] NamesOf(TreeEntryKind kind) =>
                    [
                        .. roots
                            .Where(root =>
                                root.Entry.Kind == kind && root.Entry is { IsIncomplete: false, IsDropped: false }
                            )
                            .Select(static root => new TreePath(root.Name).ToString()),
                    ];
            },
            cancellation: cancellation
        );
        return obstacle is null ? catalog : throw new IOException(obstacle);
    }
}
