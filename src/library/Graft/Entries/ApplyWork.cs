using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>A batch of committed entries to apply, and their outcomes.</summary>
internal sealed class ApplyWork
{
    private const int EntryOverhead = 48;

    internal List<StoredEntry> Entries { get; } = [];

    /// <summary>The outcome of each applied entry, in order.</summary>
    internal List<EntryOutcome> Outcomes { get; } = [];

    /// <summary>The sequence number of this batch within the group.</summary>
    internal ulong Number { get; set; }

    /// <summary>The clock timestamp at which the batch was submitted.</summary>
    internal long BegunAt { get; set; }

    /// <summary>The clock timestamp at which the state machine finished the batch.</summary>
    internal long EndedAt { get; set; }

    /// <summary>The buffer that holds the entries, if they were read from the log.</summary>
    internal EntryLoad? Load { get; set; }

    /// <summary>The position of the state after this batch.</summary>
    internal StatePosition Reached { get; set; }

    /// <summary>Whether the batch contains an application command.</summary>
    internal bool HasCommands { get; set; }

    /// <summary>
    /// The approximate size of the entries in the log. Includes per-entry overhead, because a witness's header-only
    /// entries also use disk space.
    /// </summary>
    internal long Bytes
    {
        get
        {
            long bytes = 0;
            foreach (StoredEntry entry in Entries)
            {
                bytes += entry.Payload.Length + EntryOverhead;
            }

            return bytes;
        }
    }

    internal LogIndex Last => Entries[^1].Id.Index;

    internal void Clear()
    {
        Entries.Clear();
        Outcomes.Clear();
        HasCommands = false;
    }
}
