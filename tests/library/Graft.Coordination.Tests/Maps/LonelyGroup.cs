using Graft.Consensus;

namespace Graft.Coordination.Tests;

/// <summary>
/// A fake coordination group with a single replica that applies commands immediately. Used to test features built on
/// the coordination primitives.
/// </summary>
internal sealed class LonelyGroup(TimeProvider time) : ICoordinationCaller
{
    private readonly Lock _gate = new();
    private readonly CoordinationMachine _machine = CoordinationGroup.NewMachine();
    private TaskCompletionSource _applied = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ulong _index;

    /// <summary>The number of commands written, excluding this class's own clock ticks.</summary>
    internal int Writes { get; private set; }

    /// <summary>If set, every call fails.</summary>
    internal bool IsAway { get; set; }

    /// <summary>If set, only local reads succeed.</summary>
    internal bool HasNoQuorum { get; set; }

    /// <summary>If set, every read is rejected, as on a node that is still joining its cluster.</summary>
    internal bool IsJoining { get; set; }

    public int CommandBytesMax { get; } = new NodeOptions().CommandBytesMax;

    internal GraftCoordination Coordination() => new(this, time);

    public ValueTask<WriteResult> WriteAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        if (IsAway || HasNoQuorum)
        {
            throw new RejectedException(RejectReason.NoQuorum, "Nobody is there.");
        }

        lock (_gate)
        {
            Writes++;
            return ValueTask.FromResult(new WriteResult(new LogIndex(_index + 1), Apply(_machine.Admit(command))));
        }
    }

    public async ValueTask<QueryResult> QueryAsync(
        ReadOnlyMemory<byte> query,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        cancellation.ThrowIfCancellationRequested();
        if (IsJoining)
        {
            throw new RejectedException(RejectReason.TimedOut, "This node isn't up yet.");
        }

        while (consistency.Kind == ReadConsistencyKind.AtLeast)
        {
            Task applied;
            lock (_gate)
            {
                if (_index >= consistency.Index.Value)
                {
                    break;
                }

                applied = _applied.Task;
            }

            await applied.WaitAsync(cancellation);
        }

        if (IsAway || (HasNoQuorum && consistency.Kind != ReadConsistencyKind.Local))
        {
            throw new ReadFailedException(RejectReason.NoQuorum, "Nobody is there.");
        }

        lock (_gate)
        {
            // The leader proposes a tick when a deadline has passed.
            if (_machine.NextDeadline <= time.GetUtcNow())
            {
                Apply(CoordinationMachine.Tick);
            }

            Task<ReadOnlyMemory<byte>> answer = _machine.QueryAsync(query, cancellation).AsTask();
            Assert.True(answer.IsCompleted);
#pragma warning disable VSTHRD002, VSTHRD103, CA1849 // Already completed.
            return new QueryResult(new LogIndex(_index), consistency.Kind, answer.Result);
#pragma warning restore VSTHRD002, VSTHRD103, CA1849
        }
    }

    private ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> command)
    {
        var batch = new CommandBatch();
        batch.Add(command, new AppliedAt(new LogIndex(++_index), time.GetUtcNow(), _index));
        Assert.True(_machine.ApplyAsync(batch).AsTask().IsCompletedSuccessfully);
        TaskCompletionSource applied = _applied;
        _applied = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        applied.SetResult();
        return batch.AnswerAt(0);
    }
}
