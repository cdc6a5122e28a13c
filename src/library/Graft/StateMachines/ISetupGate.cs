namespace Graft;

/// <summary>A gate that recognizes the commands with which the first node of a cluster initializes the state.</summary>
/// <remarks>They don't wait for the other nodes to join, because the first node's settings must take effect.</remarks>
internal interface ISetupGate : ICommandGate
{
    bool IsSetup(ReadOnlyMemory<byte> command);
}
