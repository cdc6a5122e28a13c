using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>Stops a node whose data directory was refused, and makes the refusal permanent. Thread-safe.</summary>
/// <remarks>
/// A peer of release 0.4.0 or earlier admits a copy, and then refuses the original as stale. The original knows this,
/// because that peer had already accepted the running process. It stops, but records the peer in a file instead of
/// marking the directory. That peer's refusals stay temporary until it accepts the node again.
/// </remarks>
internal sealed class DirectoryVerdicts(NodeRuntime runtime, IDisk disk, StartupHandshakeGate messages)
{
    private const string Prefix = "displaced-at-";

    private readonly Lock _gate = new();
    private readonly SortedSet<NodeId> _olderPeers = [];
    private readonly List<string> _displacedAt =
    [
        .. disk.ListFiles("").Where(static name => name.StartsWith(Prefix, StringComparison.Ordinal)),
    ];

    private bool _isMarked;

    internal void OnAccepted(Welcome peer)
    {
        lock (_gate)
        {
            _ = peer.Start == 0 ? _olderPeers.Add(peer.Node) : _olderPeers.Remove(peer.Node);
            try
            {
                if (_displacedAt.Remove(FileOf(peer.Node)))
                {
                    disk.DeleteRootFile(FileOf(peer.Node));
                }
            }
            catch (DiskException)
            {
                // The next start tries again.
            }
        }
    }

    /// <summary>Fails the node if a refusal concerns its data directory.</summary>
    /// <param name="peer">The refusing node, or null if only its address is known.</param>
    /// <param name="refusal">The refusal.</param>
    internal void OnRefused(NodeId? peer, HelloRefusal refusal)
    {
        NodeId by = peer ?? runtime.Identity.Node;

        // A peer that doesn't know this node's release refuses a copy with EarlierLife, despite its later incarnation.
        if (
            refusal.Code == HelloRefusal.CopiedDirectory
            || (refusal.Code == RefusalCode.EarlierLife && refusal.Said > refusal.Held)
        )
        {
            Fail(OutdatedDirectoryException.Copied(by, refusal.Text));
        }
        else if (refusal.Code is RefusalCode.OlderLog or RefusalCode.EarlierLife)
        {
            string evidence = $"{peer?.ToString() ?? "a member"} has already seen a newer state of this node.";
            Fail(OutdatedDirectoryException.Stale(by, $"{evidence} {refusal.Text}"));
        }
    }

    internal void Fail(OutdatedDirectoryException verdict)
    {
        messages.Refuse();

        // Store the verdict first, because the host may exit as soon as the node fails.
        try
        {
            Store(verdict);
        }
        catch (DiskException failure)
        {
            verdict = new OutdatedDirectoryException(
                verdict.By,
                $"{verdict.Message} Don't restart the node, because recording this refusal failed: {failure.Message}"
            );
        }

        runtime.Supersede(verdict);
    }

    private void Store(OutdatedDirectoryException verdict)
    {
        lock (_gate)
        {
            if (_olderPeers.Contains(verdict.By))
            {
                foreach (NodeId peer in _olderPeers)
                {
                    disk.ReplaceRootFile(FileOf(peer), []);
                }
            }
            else if (!_isMarked && !_displacedAt.Contains(FileOf(verdict.By)))
            {
                OutdatedMarker.Write(disk, verdict);
                _isMarked = true;
            }
        }
    }

    private static string FileOf(NodeId peer) => $"{Prefix}{peer}";
}
