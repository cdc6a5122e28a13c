using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>Stops a node whose data directory was refused, and makes the refusal permanent. Thread-safe.</summary>
internal sealed class DirectoryVerdicts(NodeRuntime runtime, IDisk disk, StartupHandshakeGate messages)
{
    private readonly Lock _gate = new();
    private bool _isMarked;

    /// <summary>Fails the node if a refusal concerns its data directory.</summary>
    /// <param name="peer">The refusing node, or null if only its address is known.</param>
    /// <param name="refusal">The refusal.</param>
    internal void OnRefused(NodeId? peer, HelloRefusal refusal)
    {
        NodeId by = peer ?? runtime.Identity.Node;

        // Release 0.6.0 refuses a copy that isn't provisional with EarlierLife, despite its later incarnation.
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
            if (!_isMarked)
            {
                OutdatedMarker.Write(disk, verdict);
                _isMarked = true;
            }
        }
    }
}
