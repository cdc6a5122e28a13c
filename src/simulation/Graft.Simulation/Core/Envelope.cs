using Graft.Consensus;

namespace Graft.Simulation.Core;

/// <summary>A message with the entries that the sending host attached.</summary>
public readonly record struct Envelope(Message Message, LogEntry[] Entries)
{
    public override string ToString() => Message.ToString();
}
