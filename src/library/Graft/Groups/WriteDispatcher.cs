using Graft.Consensus;

namespace Graft;

/// <summary>
/// Decides what happens to each waiting write of the <see cref="EffectsPipeline"/>, in order: the write is executed,
/// appended as it is, replaced by a fence, or rejected.
/// </summary>
/// <remarks>
/// The session checks here only avoid wasted executions. The applier decides, and a wrong prediction costs a reset.
/// </remarks>
internal sealed class WriteDispatcher(
    GroupId group,
    RaftCore core,
    IExecutingStateMachine machine,
    ApplyPipeline apply,
    Applier applier,
    LeadershipDeferral deferral,
    WriteIntake intake,
    ProposalValidator validator,
    WriteQueue queue,
    InFlightNumbers numbers,
    LeaderExecutor executor,
    EffectsAppender appender,
    WriteSlot? slot
)
{
    // Never reset, so no term uses a number twice.
    private ulong _executions;
    private LogClock _clock;

    private enum Decision
    {
        Wait,
        Dispatch,
        Remove,
    }

    /// <summary>Continues from the applied state. Call when all appended entries have been applied.</summary>
    internal void Restart() => _clock = new LogClock(apply.LogTime);

    /// <summary>Returns whether a write asks the group to switch to effects replication.</summary>
    internal bool IsSwitch(PendingWrite write) =>
        write.Form == WriteForm.Command && machine.SwitchesToEffects(write.Command);

    /// <summary>Reports who waits for the current execution. The write lock's holder and waiters all do.</summary>
    internal void ReportWaiters(bool isLockInUse) => machine.ReportWaiters(isLockInUse || queue.HasWaiters(machine));

    /// <summary>Dispatches the waiting writes, up to the first one that must wait longer.</summary>
    internal void Dispatch(Instant now)
    {
        while (queue.FirstWaiting is { } next && Decide(next, now) is var decision && decision != Decision.Wait)
        {
            if (decision == Decision.Dispatch)
            {
                _clock = _clock.After(next.Envelope.WallTicks);
                queue.Dispatch();
            }
            else
            {
                queue.RemoveFirstWaiting();
            }
        }
    }

    private Decision Decide(QueuedWrite next, Instant now)
    {
        PendingWrite write = next.Write;
        if (write.IsEnded)
        {
            intake.Drop(write);
            return Decision.Remove;
        }

        if (!apply.ReplicatesEffects && (queue.DispatchedCount > 0 || !IsSwitch(write)))
        {
            return Decision.Wait;
        }

        if (write.Form != WriteForm.Command)
        {
            return Decision.Dispatch;
        }

        if (next.Number != default && write.RequestDigest == 0)
        {
            write.RequestDigest = intake.DigestOf(write);
        }

        switch (next.Number == default ? SessionVerdict.Apply : applier.State.Sessions.Peek(next.Envelope))
        {
            // The earlier attempt may still be rejected or become void. Fencing the number now would then fail a write
            // that can be executed.
            case SessionVerdict.Apply when numbers.Contains(next.Number):
                return Decision.Wait;
            case SessionVerdict.Apply:
                return DecideExecution(next, now);

            // An entry ahead may still open the session or keep the session alive.
            case SessionVerdict.Expired when queue.DispatchedCount > 0 || !appender.IsIdle:
                return Decision.Wait;
            default:
                next.IsFenced = true;
                return Decision.Dispatch;
        }
    }

    private Decision DecideExecution(QueuedWrite next, Instant now)
    {
        PendingWrite write = next.Write;
        if (
            validator.Space.HoldsWrites
            || (!validator.Admission.TryAdmit(write, now, out RejectedException? full) && full is null)
        )
        {
            return Decision.Wait;
        }

        if ((ValidateSize(write) ?? full ?? validator.Validate(write, now)) is { } rejection)
        {
            intake.Refuse(write, rejection);
            return Decision.Remove;
        }

        if (executor.Runner is not { } runner)
        {
            return DecideWithoutExecutor(write, now);
        }

        bool needsIndex = machine.NeedsIndex(write.Command);
        if ((needsIndex && queue.DispatchedCount > 0) || slot?.TryUse() == false)
        {
            return Decision.Wait;
        }

        // The execution may outlive the call, after which the caller may reuse the buffer.
        write.Command = write.Command.ToArray();
        EntryEnvelope envelope = next.Envelope;
        LogIndex index = core.Log.Last.Index + (ulong)(queue.DispatchedCount + next.EntriesAhead + 1);
        AppliedAt at = _clock.After(envelope.WallTicks).At(index, envelope.WallTicks, envelope.Seed);
        var id = new ExecutionId(core.Term.Value, ++_executions);
        next.Job = new ExecutionJob(write, id, apply.LastExecution, at) { NeedsIndex = needsIndex, Bug = next.Bug };
        runner.Add(next.Job);
        return Decision.Dispatch;
    }

    private Decision DecideWithoutExecutor(PendingWrite write, Instant now)
    {
        if (executor.Problem is { } problem)
        {
            if (apply.ReplicatesEffects && deferral.HasSuccessorToExecute(now))
            {
                return Decision.Wait;
            }

            if (!executor.MayOpen(now))
            {
                intake.Refuse(write, CreateUnfitError(problem));
                return Decision.Remove;
            }
        }

        executor.Open();
        return Decision.Wait;
    }

    /// <summary>Creates the error for a command that this node can't execute, but that another node might.</summary>
    internal RejectedException CreateUnfitError(string problem) =>
        new(RejectReason.ApplyHalted, $"{core.Id}, the leader of {group}, could not execute the command. {problem}");

    // A command gate may have enlarged the command since the intake checked the size.
    private RejectedException? ValidateSize(PendingWrite write) =>
        write.Command.Length <= appender.CommandBytesMax
            ? null
            : new RejectedException(
                RejectReason.TooLarge,
                $"The command is {write.Command.Length} bytes, but the limit for {group} is "
                    + $"{appender.CommandBytesMax} bytes. Split it into smaller commands."
            );
}
