namespace Graft.Simulation.Nodes;

/// <summary>
/// The exception that is thrown when a state machine or its types fail a check. The message names the cause and the
/// remedy.
/// </summary>
public sealed class CheckFailedException : Exception
{
    internal CheckFailedException(string message)
        : base(message) { }
}
