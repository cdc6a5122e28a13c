using Graft.Consensus;

namespace Graft.Simulation.Core;

/// <summary>
/// A log entry as a host stores it: the metadata that the core knows, and a payload that the core never sees.
/// </summary>
/// <param name="Id">The term and index.</param>
/// <param name="Payload">A number that identifies the write, or zero for entries that the core appended itself.</param>
/// <param name="Bytes">The encoded size, as proposed.</param>
/// <param name="Membership">The configuration, for a configuration entry.</param>
public readonly record struct LogEntry(EntryId Id, ulong Payload, int Bytes, Membership? Membership)
{
    /// <summary>Whether the entry is a client write, rather than a no-op or a configuration.</summary>
    public bool IsCommand => Payload != 0 || Bytes > 0;

    public override string ToString() => Membership is null ? $"{Id}={Payload}" : $"{Id}={{{Membership}}}";
}
