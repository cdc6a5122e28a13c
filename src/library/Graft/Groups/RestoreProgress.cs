using Graft.Consensus;

namespace Graft;

/// <summary>Tracks how much of a snapshot the state machine has read. Thread-safe.</summary>
/// <param name="last">The snapshot's last entry.</param>
/// <param name="bytes">The snapshot's size, or null if nothing is read.</param>
internal sealed class RestoreProgress(EntryId last, long? bytes = null)
{
    private volatile SnapshotContentReader? _content;

    internal EntryId Last => last;

    internal long? BytesLeft => _content?.Left ?? bytes;

    internal void Follow(SnapshotContentReader content) => _content = content;
}
