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
            && running.Count(static node => node!.Group().IsLeader) == 1
            && Array.Find(running, static node => node!.Group().IsLeader) is { } leader
            && Array.TrueForAll(running, node => node!.Group().Leader == leader.Id);
    }

    /// <summary>The machines that aren't retired.</summary>
    private IEnumerable<SimulatedNode> Members => _nodes.Where(static node => !node.IsRetired);

    private SimulatedNode? Leading => _nodes.Find(Leads);

    private static bool Leads(SimulatedNode node) => node.Running is { } running && running.Group().IsLeader;

    /// <summary>Whether any of the nodes that the clients were configured with remains.</summary>
    private bool IsAnySeedLeft => Members.Any(node => _callers.Seeds.Contains(node.Address));

    private bool HaveConverged() =>
        Members.All(node => node.Kind == MemberKind.Witness || node.Machine?.Length == _history.Length);

    /// <summary>
    /// Resolves all writes with an unknown outcome. That is impossible if the session has expired or the log was
    /// compacted.
    /// </summary>
    private async Task SettleAllAsync()
    {
        for (int i = 0; i < SettleAttempts && _callers.Unsettled.Count > 0; i++)
        {
            foreach (IndeterminateWrite unsettled in _callers.Unsettled.ToArray())
            {
                // A client that knows no remaining node can't query. Any node can resolve the write from its ID.
                SimulatedProcess? client = i > 0 && !IsAnySeedLeft ? null : unsettled.Client;
                SimulatedProcess process = client
                    ?? Members.First(static node => node.Kind != MemberKind.Witness).Process!;
                process.Start(() => SettleAsync(process, unsettled, TimeSpan.FromSeconds(10)));
            }

            await DelayAsync(TimeSpan.FromMilliseconds(1));
            await UntilAsync(() => _callers.Open.Count == 0, "all calls have ended");
        }

        foreach (IndeterminateWrite unsettled in _callers.Unsettled)
        {
            bool canBeLost = unsettled.Write.Session == 0 || _options.SessionLifetime < TimeSpan.FromMinutes(1);
            _history.Require(
                canBeLost,
                $"an unknown outcome can be settled: {unsettled.Command} ({unsettled.Write}) got {unsettled.LastAnswer}"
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
                // All nodes that the client knew are gone, and it may not have reached them while they knew their
                // successors. Reconfigure it, as an operator would.
                (GraftClient told, SimulatedProcess again) = AddClient([
                    .. Members.Select(static node => node.Address),
                ]);
                isDone = await WriteLastAsync(told, again);
            }

            _history.Require(isDone, $"a healed cluster takes a write: {process.Name}'s");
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
                async command => await client.WriteAsync(Fill(command, _acts), timeout, CancellationToken.None),
                null,
                _acts
            )
        );
        await DelayAsync(TimeSpan.FromMilliseconds(1));
        await UntilAsync(() => _callers.Open.Count == 0, "all calls have ended");
        return _history.Acknowledged > before;
    }

    private async Task CheckIdleAsync()
    {
        foreach (SimulatedNode node in Members)
        {
            // A node occasionally makes brief requests of its own. Anything still pending after many polls is a leak.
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
                    $"every state machine goes on: {node.Name} {status.Groups[0].Halted?.Message}"
                );
            }

            _history.Require(
                busy.Length == 0,
                $"nothing is left when nobody waits: {node.Name} has {busy.FirstOrDefault()?.Pending}"
            );
        }
    }

    /// <summary>
    /// Checks what gracefully stopped nodes leave behind: intact logs, and snapshots that are byte-identical to other
    /// nodes' snapshots of the same entry.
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
            _history.Require(
                log.State == LogState.Sound,
                $"a node that stops in order leaves a whole log: {node.Name}'s is {log.State}. {log.Explanation}"
            );
            SnapshotStore store = SnapshotStore.Open(node.Disk, LogTools.Describe(node.Disk).Cluster!.Value, []);

            // A witness has no state, and a tested machine's snapshot bytes are its own concern.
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
                            $"all nodes have the same sessions, addresses and groups with the same state: {node.Name} and {seen[name].Node} differ in {name}"
                        );
                    }
                }
            }
        }
    }

    /// <summary>Runs a call on a node, in a turn of that node's process.</summary>
    private static async Task<T> InvokeOnAsync<T>(SimulatedNode node, Func<GraftNode, Task<T>> ask)
    {
        var asked = new TaskCompletionSource<T>();
        node.Process!.Start(async () => asked.SetResult(await ask(node.Running!)));
        return await asked.Task;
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
            await UntilAsync(() => isDone || node.Running is null, $"{node.Name} has taken its last snapshot");
        }

        foreach (SimulatedNode node in Members.ToArray())
        {
            // A node that reads its whole log for a snapshot may hit corruption there, and be restarting.
            await UntilAsync(() => node.Running is not null, $"{node.Name} is up to be stopped");
            var stopped = new TaskCompletionSource();
            node.Process!.Start(() => StopAsync(node, stopped.SetResult));
            await stopped.Task;
        }

        await DelayAsync(TimeSpan.FromSeconds(1));
        _history.Require(
            _network.OpenConnections == 0,
            $"whoever stops closes its connections: {_network.OpenConnections} are open"
        );
    }

    private string Describe() =>
        string.Join("; ", _nodes.Select(DescribeNode))
        + string.Create(
            CultureInfo.InvariantCulture,
            $"; {_history.Length} applied; {_callers.Open.Count} calls: {string.Join(' ', _callers.Open.Values.Take(3).Select(static call => call.What))}"
        );

    private static string DescribeNode(SimulatedNode node) =>
        node.Running is { } running
            ? string.Create(
                CultureInfo.InvariantCulture,
                $"{node.Name} {(running.Group().IsLeader ? "leads" : $"follows {running.Group().Leader}")}, applied {running.Group().Applied}, {node.Machine?.Length}, {running.Group().Members}"
            )
            : $"{node.Name} {(node.IsRetired ? "retired" : node.State)}";
}
