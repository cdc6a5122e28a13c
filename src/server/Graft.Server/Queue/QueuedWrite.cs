using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>A write in the queue.</summary>
internal sealed class QueuedWrite(long sequence, SqlRequest request, long bytes, bool isAwaited)
{
    /// <summary>The result of a write without statements.</summary>
    internal static readonly SqlWritten Nothing = new(new SqlAnswer([], 0, null), LogIndex.Zero);

    private readonly TaskCompletionSource<SqlWritten> _done = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The write's sequence number on this node, as returned to the client.</summary>
    internal long Sequence => sequence;

    internal SqlRequest Request => request;

    /// <summary>The size that counts against the queue's capacity.</summary>
    internal long Bytes => bytes;

    /// <summary>
    /// Whether a client is waiting for the result, in which case the write shouldn't be delayed for batching.
    /// </summary>
    internal bool IsAwaited => isAwaited;

    /// <summary>
    /// Completes with the result and log index. For a write without statements, the index is that of the previous
    /// write.
    /// </summary>
    internal Task<SqlWritten> Done => _done.Task;

    /// <summary>Whether the write may have been applied, although its result is an error.</summary>
    internal bool IsOutcomeUnknown { get; set; }

    internal void Complete(SqlWritten written) => _done.TrySetResult(written);
}
