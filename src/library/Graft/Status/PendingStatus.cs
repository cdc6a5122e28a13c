namespace Graft;

/// <summary>The requests that are waiting in one of this node's groups.</summary>
/// <param name="WritesAppended">The number of writes in this node's log whose outcome is not yet known.</param>
/// <param name="WritesHeld">The number of writes waiting for a leader.</param>
/// <param name="QueuedBytes">The size of the commands that have not been appended to a log yet.</param>
/// <param name="QueuedBytesMax">
/// The limit for <paramref name="QueuedBytes"/>, above which commands are rejected as overload.
/// </param>
/// <param name="ReadsUnconfirmed">The number of reads waiting for confirmation by a quorum.</param>
/// <param name="ReadsUnapplied">The number of reads waiting for an entry to be applied.</param>
public sealed record PendingStatus(
    int WritesAppended,
    int WritesHeld,
    long QueuedBytes,
    long QueuedBytesMax,
    int ReadsUnconfirmed,
    int ReadsUnapplied
);
