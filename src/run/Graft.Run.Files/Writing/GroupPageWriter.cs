using Graft.Consensus;

namespace Graft.Run.Files;

/// <summary>Writes page commands to a group of this node.</summary>
internal sealed class GroupPageWriter(GraftGroup group) : IPageWriter
{
    // The sender of a larger command is usually streaming a file, and must not wait for the log's disk.
    private const int InlineBytesMax = 32 << 10;

    // Effectively no timeout: a commit waits for its outcome, and the caller cancels the wait when its run ends.
    private static readonly TimeSpan CommitTimeout = TimeSpan.FromDays(30);

    public int CommandBytesMax => group.CommandBytesMax;

    public bool IsLeader => group.IsElected;

    public ValueTask<WriteResult> WriteAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation) =>
        SynchronizationContext.Current is ISubmittingThread thread && command.Length <= InlineBytesMax
            ? SubmitAsync(thread, command, cancellation)
            : group.WriteAsLeaderAsync(command, CommitTimeout, cancellation);

    public (Task<WriteResult> First, Task<WriteResult> Second) WritePair(
        ReadOnlyMemory<byte> first,
        ReadOnlyMemory<byte> second,
        CancellationToken cancellation
    ) => group.WritePairAsLeader(first, second, CommitTimeout, cancellation);

    public ValueTask<WriteResult> ForwardAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation) =>
        group.WriteOwnedAsync(command, default, cancellation);

    /// <summary>
    /// Finds the cluster's latest run, on whichever node it took place, and whether that run's application may still be
    /// running.
    /// </summary>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <returns>
    /// The run number, or zero if there has been no run. If the run has ended, the next application may start
    /// immediately. Otherwise the caller must wait until the previous one is certain to have exited.
    /// </returns>
    /// <inheritdoc cref="GraftGroup.VisitAsync" path="/exception"/>
    internal async ValueTask<(ulong Run, bool HasEnded)> FindRunAsync(CancellationToken cancellation)
    {
        LastRun run = default;
        await group.VisitAsync(machine => run = ((PageStateMachine)machine).Run, cancellation: cancellation);
        return (run.Number, !run.IsUnderWay);
    }

    /// <summary>Captures the databases as of the start of a run.</summary>
    /// <param name="run">A run that began on this node.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <returns>Null if another run has begun since.</returns>
    /// <inheritdoc cref="GraftGroup.VisitAsync" path="/exception"/>
    internal async ValueTask<PageSource?> OpenSourceAsync(PageRun run, CancellationToken cancellation)
    {
        PageSource? source = null;
        await group.VisitAsync(
            machine => source = ((PageStateMachine)machine).OpenSource(),
            ReadConsistency.AtLeast(new LogIndex(run.Number)),
            cancellation: cancellation
        );
        if (source!.Run == run.Number)
        {
            return source;
        }

        source.Dispose();
        return null;
    }

    private ValueTask<WriteResult> SubmitAsync(
        ISubmittingThread thread,
        ReadOnlyMemory<byte> command,
        CancellationToken cancellation
    ) => thread.SubmitAsync(() => group.WriteAsLeaderAsync(command, CommitTimeout, cancellation));
}
