using System.Globalization;
using Graft.Client;
using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Storage;

namespace Graft.Simulation.Nodes;

/// <summary><content>The second phase: the guarantees of a healed cluster.</content></summary>
public sealed partial class NodeWorld
{
    private const int SettleAttempts = 4;
    private const int PollsMax = 50;

    private bool HasLeader()
    {
        GraftNode?[] running = [.. Members.Select(static node => node.Running)];
        return Array.TrueForAll(running, static node => node is not null)
            && running.Count(static node => node!.Group().IsElected) == 1
            && Array.Find(running, static node => node!.Group().IsElected) is { } leader
            && Array.TrueForAll(running, node => node!.Group().Leader == leader.Id);
    }

    /// <summary>The machines that haven't been shut down permanently.</summary>
    private IEnumerable<SimulatedNode> Members => _nodes.Where(static node => !node.IsRetired);

    private SimulatedNode? Leading => _nodes.Find(Leads);

    private static bool Leads(SimulatedNode node) => node.Running is { } running && running.Group().IsElected;

    /// <summary>Whether any of the nodes that the clients were configured with remains.</summary>
    private bool IsAnySeedLeft => Members.Any(node => _callers.Seeds.Contains(node.Address));

    private bool HaveConverged() =>
        Members.All(node => node.Kind == MemberKind.Witness || node.Machine?.Length == _history.Length);

    /// <summary>
    /// Resolves all writes with an unknown outcome. A write can't be resolved if its session has expired or the log was
    /// compacted.
    /// </summary>
    private async Task SettleAllAsync()
    {
        for (int i = 0; i < SettleAttempts && _callers.Unsettled.Count > 0; i++)
        {
            foreach (IndeterminateWrite unsettled in _callers.Unsettled.ToArray())
            {
                // A client that knows none of the remaining nodes can't reach the cluster, but any node can resolve the
                // write by ID.
                SimulatedProcess? client = i > 0 && !IsAnySeedLeft ? null : unsettled.Client;
                SimulatedProcess process = client
                    ?? Members.First(static node => node.Kind != MemberKind.Witness).Process!;
                process.Start(() => SettleAsync(process, unsettled, TimeSpan.FromSeconds(10)));
            }

            await DelayAsync(TimeSpan.FromMilliseconds(1));
            await UntilAsync(() => _callers.Open.Count == 0, "all calls must complete");
        }

        foreach (IndeterminateWrite unsettled in _callers.Unsettled)
        {
            bool canBeLost = unsettled.Write.Session == 0 || _options.SessionLifetime < TimeSpan.FromMinutes(1);
            _history.Require(
                canBeLost,
                $"an unknown outcome must be resolvable: the last response for {unsettled.Command} "
                    + $"({unsettled.Write}) was: {unsettled.LastResponse}"
            );
        }
    }

    private async Task WriteLastAsync()
    {
        foreach ((GraftClient client, SimulatedProcess process) in _callers.Clients.ToArray())
        {
            bool isDone = await WriteLastAsync(client, process);
            if (!isDone && !IsAnySeedLeft)
            {
                // All of the client's seed nodes were removed, possibly before the client learned of their
                // replacements. Reconfigure the client, as an operator would.
                (GraftClient newClient, SimulatedProcess newProcess) = AddClient([
                    .. Members.Select(static node => node.Address),
                ]);
                isDone = await WriteLastAsync(newClient, newProcess);
            }

            _history.Require(isDone, $"a healed cluster must accept writes: the write from {process.Name} failed");
        }
    }

    private async Task<bool> WriteLastAsync(GraftClient client, SimulatedProcess process)
    {
        long before = _history.Acknowledged;
        var timeout = TimeSpan.FromSeconds(10);
        process.Start(() =>
            WriteAsync(
                process,
                timeout,
                async command => await client.WriteAsync(Acceptable(command), timeout, CancellationToken.None),
                null,
                _acts
            )
        );
        await DelayAsync(TimeSpan.FromMilliseconds(1));
        await UntilAsync(() => _callers.Open.Count == 0, "all calls must complete");
        return _history.Acknowledged > before;

        ReadOnlyMemory<byte> Acceptable(string name)
        {
            ReadOnlyMemory<byte> command = Fill(name, _acts);
            return _settings.Subject?.Pages?.IsSwitch(Subject.CommandIn(command)) == true ? Acceptable(name) : command;
        }
    }

    private async Task CheckIdleAsync()
    {
        foreach (SimulatedNode node in Members)
        {
            // A node occasionally makes short internal requests. A request that is still pending after many polls is a
            // leak.
            GroupStatus[] busy = [];
            for (int i = 0; i < PollsMax && (i == 0 || busy.Length > 0); i++)
            {
                await DelayAsync(TimeSpan.FromMilliseconds(100));
                NodeStatus status = await InvokeOnAsync(node, static running => running.StatusAsync());
                busy =
                [
                    .. status.Groups.Where(static group =>
                        group.Pending
                            is not {
                                WritesAppended: 0,
                                WritesHeld: 0,
                                QueuedBytes: 0,
                                ReadsUnconfirmed: 0,
                                ReadsUnapplied: 0
                            }
                    ),
                ];
                _history.Require(
                    status.Groups.All(static group => group.Halted is null),
                    $"no state machine may remain halted: {node.Name} {status.Groups[0].Halted?.Message}"
                );
            }

            _history.Require(
                busy.Length == 0,
                $"an idle node must have no pending requests: {node.Name} has {busy.FirstOrDefault()?.Pending}"
            );
        }
    }

    /// <summary>
    /// Checks the disks after a graceful shutdown, except those that were corrupted or had a failed call. Logs must be
    /// intact, and snapshots of the same entry must be byte-identical on all nodes.
    /// </summary>
    private void CompareDisks()
    {
        var seen = new SortedDictionary<string, (string Node, byte[] Content)>(StringComparer.Ordinal);
        foreach (
            SimulatedNode node in Members.Where(static node =>
                !node.IsCorrupted && node.Disk.Count(DiskFault.Fail) == 0
            )
        )
        {
            LogVerdict log = LogTools.Verify(node.Disk);
            CheckMembers(node);

            // Damaged files always produce notes. A loss that the node itself recorded produces none.
            _history.Require(
                log is { State: LogState.Sound } or { State: LogState.Damaged, Notes.IsEmpty: true },
                $"a graceful shutdown must leave an intact log: the log of {node.Name} is {log.State}. "
                    + $"{log.Explanation}"
            );
            SnapshotStore store = SnapshotStore.Open(node.Disk, LogTools.Describe(node.Disk).Cluster!.Value, []);

            // A witness has no state, and a state machine under test need not write byte-identical snapshots.
            foreach (
                GroupId group in node.Kind == MemberKind.Witness || _settings.Subject is not null
                    ? []
                    : store.ListGroups()
            )
            {
                foreach (SnapshotListing listing in store.List(group))
                {
                    using SnapshotReader reader = store.Open(group, listing.Last);
                    byte[] content = new byte[reader.ContentBytes];
                    reader.Read(content, 0);
                    string name = $"{group} at {listing.Last}";
                    if (!seen.TryAdd(name, (node.Name, content)))
                    {
                        _history.Require(
                            seen[name].Content.AsSpan().SequenceEqual(content),
                            "snapshots of the same entry must be identical on all nodes, including sessions, "
                                + $"addresses and groups: {node.Name} and {seen[name].Node} differ for {name}"
                        );
                    }
                }
            }
        }
    }

    /// <summary>Runs a call on a node, as a work item of that node's process.</summary>
    private static async Task<T> InvokeOnAsync<T>(SimulatedNode node, Func<GraftNode, Task<T>> call)
    {
        var completion = new TaskCompletionSource<T>();
        node.Process!.Start(async () => completion.SetResult(await call(node.Running!)));
        return await completion.Task;
    }

    private async Task StopAllAsync()
    {
        foreach ((GraftClient client, SimulatedProcess process) in _callers.Clients)
        {
            var closed = new TaskCompletionSource();
            process.Start(async () =>
            {
                await client.DisposeAsync();
                closed.SetResult();
            });
            await closed.Task;
        }

        // Wait for the cluster to settle, so that all snapshots are of the same entry.
        await DelayAsync(TimeSpan.FromSeconds(1));
        foreach (SimulatedNode node in Members)
        {
            bool isDone = false;
            node.Process!.Start(async () =>
            {
                await TakeSnapshotAsync(node, node.Running!);
                isDone = true;
            });
            await UntilAsync(() => isDone || node.Running is null, $"{node.Name} must take its final snapshot");
        }

        foreach (SimulatedNode node in Members.ToArray())
        {
            // A node that read its whole log for the snapshot may have found corruption, and may now be restarting.
            await UntilAsync(() => node.Running is not null, $"{node.Name} must be running before the final shutdown");
            var stopped = new TaskCompletionSource();
            node.Process!.Start(() => StopAsync(node, stopped.SetResult));
            await stopped.Task;
        }

        await DelayAsync(TimeSpan.FromSeconds(1));
        _history.Require(
            _network.OpenConnections == 0,
            $"stopped nodes and clients must close their connections: {_network.OpenConnections} are still open"
        );
    }

    private string Describe() =>
        string.Join("; ", _nodes.Select(DescribeNode))
        + string.Create(
            CultureInfo.InvariantCulture,
            $"; {_history.Length} commands applied; {_callers.Open.Count} open calls: "
                + $"{string.Join(' ', _callers.Open.Values.Take(3).Select(static call => call.What))}"
        );

    private static string DescribeNode(SimulatedNode node) =>
        node.Running is { } running
            ? string.Create(
                CultureInfo.InvariantCulture,
                $"{node.Name} {(running.Group().IsElected ? "is leader" : $"follows {running.Group().Leader}")}, "
                    + $"applied {running.Group().Applied}, {node.Machine?.Length} commands, members "
                    + $"{running.Group().Members}"
            )
            : $"{node.Name} {(node.IsRetired ? "retired" : node.State)}";
}
