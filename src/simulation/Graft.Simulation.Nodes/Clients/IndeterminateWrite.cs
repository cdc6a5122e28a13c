namespace Graft.Simulation.Nodes;

/// <summary>A write whose outcome is unknown to its caller.</summary>
/// <param name="command">The write.</param>
/// <param name="floor">The number of commands that were known to be applied when the write began.</param>
/// <param name="write">The write's ID.</param>
/// <param name="client">The client that made the write, or null if it was made on a node.</param>
/// <param name="resolve">Queries the outcome through that client.</param>
internal sealed class IndeterminateWrite(
    string command,
    int floor,
    WriteId write,
    SimulatedProcess? client,
    Func<WriteId, TimeSpan, Task<WriteResult>>? resolve
)
{
    internal string Command => command;

    internal int Floor => floor;

    internal WriteId Write => write;

    internal SimulatedProcess? Client => client;

    internal Func<WriteId, TimeSpan, Task<WriteResult>>? Resolve => resolve;

    internal string LastResponse { get; set; } = "";
}
