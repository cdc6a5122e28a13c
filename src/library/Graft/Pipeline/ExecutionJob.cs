namespace Graft;

/// <summary>One attempt to execute a write, shared by the group's turns and the executor's thread.</summary>
/// <remarks>
/// The executor's thread sets the output and then the <see cref="State"/>, so a turn reads the state first.
/// </remarks>
internal sealed class ExecutionJob(PendingWrite write, ExecutionId id, ExecutionId confirmed, AppliedAt at)
{
    private JobState _state;

    internal ExecutionId Id => id;

    /// <summary>The last execution that the leader had applied when the job was created.</summary>
    internal ExecutionId Confirmed => confirmed;

    internal AppliedAt At => at;

    internal ReadOnlyMemory<byte> Command { get; } = write.Command;

    /// <summary>Whether the execution is valid only at the index in <see cref="At"/>.</summary>
    internal bool NeedsIndex { get; init; }

    /// <inheritdoc cref="QueuedWrite.Bug"/>
    internal string? Bug { get; init; }

    internal JobState State => Interlocked.CompareExchange(ref _state, JobState.Queued, JobState.Queued);

    /// <summary>The execution whose state this execution started from.</summary>
    internal ExecutionId Base { get; private set; }

    internal Execution Execution { get; private set; }

    /// <summary>An upper bound on the size of the effects, including their parts.</summary>
    internal long EffectsBytesMax { get; private set; }

    /// <summary>The memory that the execution occupies until its entry is applied.</summary>
    internal long HeldBytes => Execution.HeldBytes + Execution.Effects.Length + Execution.Result.Length;

    /// <summary>The exception that failed the job.</summary>
    internal Exception? Failure { get; private set; }

    /// <summary>Whether the executor runs no further jobs after this one.</summary>
    internal bool EndsExecutor { get; private set; }

    /// <summary>The number of parts that are in the log. Owned by the group's turns.</summary>
    internal int PartsAppended { get; set; }

    /// <summary>Starts the job, unless the job was withdrawn or the caller has stopped waiting.</summary>
    internal bool TryStart()
    {
        // A withdrawn job's write may already belong to another call. The value read here is then unused.
        JobState next = write.IsEnded ? JobState.Withdrawn : JobState.Running;
        return Interlocked.CompareExchange(ref _state, next, JobState.Queued) == JobState.Queued
            && next == JobState.Running;
    }

    /// <summary>Withdraws the job unless the job has started.</summary>
    /// <returns>Whether the job will never start.</returns>
    internal bool TryWithdraw() =>
        Interlocked.CompareExchange(ref _state, JobState.Withdrawn, JobState.Queued)
            is JobState.Queued
                or JobState.Withdrawn;

    internal void Complete(ExecutionId basis, in Execution execution)
    {
        (Base, Execution) = (basis, execution);
        EffectsBytesMax = execution.Effects.Length + (execution.Parts?.BytesMax ?? 0);

        // The switch replaces the state. After a transfer, closing the executor frees its scratch space at once.
        EndsExecutor = execution.EndsExecutor || execution.Parts is not null || basis == default;
        Interlocked.Exchange(ref _state, JobState.Executed);
    }

    internal void Fail(Exception failure)
    {
        Failure = failure;
        EndsExecutor |= failure is not RejectedException;
        Interlocked.Exchange(ref _state, JobState.Failed);
    }
}
