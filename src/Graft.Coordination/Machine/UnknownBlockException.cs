namespace Graft.Coordination;

/// <summary>
/// Thrown when the log contains a command from a newer version. This node halts at that entry until it is upgraded.
/// </summary>
internal sealed class UnknownBlockException(byte kind)
    : Exception(
        "This node's program doesn't know the command there, and the one that proposed it did: update the program of "
            + $"this node. (Its kind is {kind}.)"
    );
