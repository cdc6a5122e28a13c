namespace Graft.Swarm;

/// <summary>Thrown when a node's result or state differs from that of plain SQLite or of another node.</summary>
internal sealed class InputFault : Exception
{
    public InputFault() { }

    public InputFault(string message)
        : base(message) { }

    public InputFault(string message, Exception innerException)
        : base(message, innerException) { }
}
