using System.Text;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>
/// Decides whether a node without data bootstraps or joins a cluster, and stores the decision in the data directory
/// until the node is a member.
/// </summary>
/// <remarks>
/// A first start may be interrupted. The next start resumes the stored decision instead of deciding again: a node that
/// was about to join must not bootstrap, and no cluster would admit one that was about to bootstrap.
/// </remarks>
internal sealed class FirstStart(IDisk disk)
{
    private const string File = "first-start";
    private const string Bootstrap = "found";
    private const string Refused = "refused";
    private const int BytesMax = 64 << 10;

    /// <summary>Whether the directory holds no node's data yet.</summary>
    internal bool IsNew => !disk.FileExists("identity") && disk.ListFiles("log").Count == 0;

    /// <summary>
    /// Whether an earlier bootstrap was refused because a member of an existing cluster was trying to reach this node.
    /// </summary>
    internal bool WasRefused => Read() == Refused;

    /// <summary>
    /// Records that an existing cluster uses this node's address. A later start doesn't bootstrap a new cluster,
    /// whether or not that cluster's members are reachable, unless forced with <c>--force-new</c>.
    /// </summary>
    internal void Refuse() => Write(Refused);

    /// <summary>
    /// If the node has no data, or only a restored backup, waits for a cluster and writes the decision into the node's
    /// options.
    /// </summary>
    /// <param name="coordinator">Performs the wait.</param>
    /// <param name="node">
    /// The node's options, which list the nodes to join and whether bootstrapping is allowed.
    /// </param>
    /// <param name="beforeJoin">
    /// Called before the node joins a cluster, while nothing about that cluster has been written.
    /// </param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="DiskException">The data directory can't be read or written.</exception>
    internal async Task DecideAsync(
        BootstrapCoordinator coordinator,
        NodeOptions node,
        Func<NodeAddress, CancellationToken, Task>? beforeJoin,
        CancellationToken cancellation
    )
    {
        BackupRestorer.ThrowIfInterrupted(disk);
        var restored = new RestoredDirectory(disk);
        restored.Prepare();
        string backup = restored.UnusedBackup;
        if (!IsNew && !(backup.Length > 0 && node.HasSeeds))
        {
            Resume(node);
            return;
        }

        if (node.Found && node.Join.Count == 0)
        {
            // A single node configured to bootstrap has no peers to check. Discard any decision that an earlier start
            // stored but never acted on.
            FormationGate.Expect(disk, voters: 1);
            if (node.ListedServers > 1)
            {
                ListedNodes.Await(disk, node.ListedServers);
            }

            End();
            return;
        }

        coordinator.Introduce(node.JoinAs, backup);
        NodeAddress? member = await coordinator.WaitAsync(cancellation);
        BackupRestorer.ThrowIfInterrupted(disk);
        restored.Prepare();
        if (restored.UnusedBackup != backup)
        {
            throw new IOException("The data directory changed while the node waited for its peers. Restart the node.");
        }

        PeerProbeResult[] peers = coordinator.Others;
        FormationGate.Expect(disk, voters: 1 + peers.Count(static each => !each.IsLearner));
        if (member is { } address)
        {
            await (beforeJoin?.Invoke(address, cancellation) ?? Task.CompletedTask);
            if (backup.Length > 0)
            {
                restored.Discard();
            }

            NodeAddress[] others = [.. node.Join.Where(each => each != address)];
            node.Join.Clear();
            node.Join.Add(address);
            Array.ForEach(others, node.Join.Add);
        }
        else
        {
            ListedNodes.Await(disk, peers.Length + 1);
            node.Join.Clear();
        }

        node.Found = member is null;
        Write(node.Found ? Bootstrap : string.Join('\n', node.Join));
    }

    /// <summary>
    /// Deletes the stored decision once the node is a member. From then on, the log records the membership.
    /// </summary>
    internal void End() => disk.DeleteRootFile(File);

    private void Resume(NodeOptions node)
    {
        string decision = Read();
        if (decision == Bootstrap)
        {
            node.Found = true;
            node.Join.Clear();
            return;
        }

        foreach (string line in decision.Split('\n'))
        {
            if (NodeAddress.TryParse(line, out NodeAddress address, out _) && !node.Join.Contains(address))
            {
                node.Join.Add(address);
            }
        }

        node.Found &= node.Join.Count == 0;
    }

    private string Read() => Encoding.UTF8.GetString(disk.ReadIfExists(File, BytesMax));

    private void Write(string text) => disk.ReplaceRootFile(File, Encoding.UTF8.GetBytes(text));
}
