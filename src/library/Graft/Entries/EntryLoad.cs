using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>A read of old entries from the log.</summary>
internal sealed class EntryLoad
{
    internal EntryBuffer Buffer { get; } = new();

    /// <summary>The outgoing message that the entries are read for, or null if they are read to be applied.</summary>
    internal Message? Order { get; set; }

    internal LogIndex First { get; set; }

    internal LogIndex Last { get; set; }

    internal LogReadOutcome Outcome { get; set; }
}
