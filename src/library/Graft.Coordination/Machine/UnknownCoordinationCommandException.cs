namespace Graft.Coordination;

/// <summary>
/// Thrown when the log contains a command from a newer version. This node halts at that entry until it is upgraded.
/// </summary>
internal sealed class UnknownCoordinationCommandException(byte kind)
    : Exception(
        $"This node doesn't support the command (kind {kind}), which a newer version proposed. Upgrade this node."
    );
