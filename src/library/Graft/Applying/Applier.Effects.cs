using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>
/// <content>Orders the entries of effects replication among the other entries and the commits.</content>
/// </summary>
internal sealed partial class Applier
{
    /// <summary>The state machine, if it can execute commands once and apply their effects.</summary>
    internal IExecutingStateMachine? Executing => _effects.Machine;

    /// <summary>Commits everything submitted so far, and opens an executor on that state.</summary>
    /// <returns>
    /// A task that fails with a <see cref="RejectedException"/> if applying has halted or stopped, or with the state
    /// machine's exception, which doesn't halt applying.
    /// </returns>
    internal Task<OpenedExecutor> OpenExecutorAsync(int partBytesMax)
    {
        var request = new ExecutorRequest(partBytesMax);
        _queue.Add(request);
        return request.Done.Task;
    }

    private async ValueTask OpenExecutorAsync(ExecutorRequest request)
    {
        if (_progress.Wrong is { } cause)
        {
            request.Refuse(RejectReason.ApplyHalted, cause.Message);
            return;
        }

        try
        {
            ExecutionId last = State.Executions.Last;
            ICommandExecutor executor = await Executing!.OpenExecutorAsync(last, request.PartBytesMax);
            request.Done.SetResult(new OpenedExecutor(executor, last, Applied, new LogClock(State.WallTicks)));
        }
        catch (Exception failure) when (failure is not InvariantViolationException)
        {
            // Opening an executor doesn't change the state, so this node can still follow another leader.
            request.Done.SetException(failure);
        }
    }

    private async ValueTask ApplyEffectsEntryAsync(ApplyWork work, StoredEntry entry, EntryEnvelope envelope)
    {
        if (Executing is null)
        {
            await CommitAsync(work, LastDecided(work));
            throw new ApplyHaltedException(
                _context.Group,
                entry.Id.Index,
                $"The group replicates the effects of commands, but the state machine {_machine} can only apply "
                    + "commands. Run the same state machine as the other nodes, without a wrapper, and "
                    + "restart the node."
            );
        }

        ReadOnlyMemory<byte> body = envelope.BodyOf(entry.Payload);
        if (envelope.Body == EntryBody.Part)
        {
            Invariant.Check(EffectsPart.TryRead(body, out EffectsPart part), entry.Id, envelope);
            await StagePartAsync(work, entry.Id, part);
            return;
        }

        Invariant.Check(EffectsHeader.TryRead(body.Span, out EffectsHeader header), entry.Id, envelope);
        if (State.Executions.Lacks(header.Confirmed))
        {
            await StopAtMissedAsync(work, entry.Id.Index, header.Confirmed);
            return;
        }

        bool isSlow = MayCommitSlowly(header, body.Span);
        if (!State.Executions.HasSwitched || (isSlow && !_effects.Parts.IsOpen))
        {
            // The entry may be the switch, which must not share a transaction with commands. Reads that run during a
            // slow commit must see all earlier writes. Staging began with a commit.
            await CommitAsync(work, LastDecided(work));
        }

        ApplyCrashMarker? marker = BeginWatched(entry.Id);
        (EntryOutcome outcome, bool mustCommit) = await _effects.ApplyAsync(entry.Id, envelope, header, body);
        work.Outcomes.Add(outcome);
        work.HasCommands = true;
        if (entry.Id.Index.Value % SessionTable.PruneEvery == 0)
        {
            State.Sessions.Prune();
        }

        if (mustCommit || marker is { CommitsEach: true })
        {
            await (isSlow ? CommitBesideReadsAsync(work, entry.Id) : CommitAsync(work, entry.Id));
        }
    }

    // All earlier entries must be committed. A read that needs this entry is submitted only after the entry is
    // reported.
    private async ValueTask CommitBesideReadsAsync(ApplyWork work, EntryId entry)
    {
        _queue.MayOvertake = true;
        try
        {
            _queries.AnswerOvertaking();
            await CommitAsync(work, entry);
        }
        finally
        {
            _queue.MayOvertake = false;
        }
    }

    private bool MayCommitSlowly(in EffectsHeader header, ReadOnlySpan<byte> body) =>
        (
            _effects.Parts.IsOpen
            || (!header.Overflows && Executing!.CommitsSlowly(body.Slice(EffectsHeader.Size, header.EffectsLength)))
        ) && _disk is { QueriesRunBeside: true };

    private async ValueTask StagePartAsync(ApplyWork work, EntryId entry, EffectsPart part)
    {
        if (!_effects.Parts.ContinuesWith(part))
        {
            await _effects.Parts.DiscardAsync();
            if (!_effects.CanBeginWith(part))
            {
                work.Outcomes.Add(EntryOutcome.Void(entry));
                return;
            }

            await CommitAsync(work, LastDecided(work));
        }

        BeginWatched(entry);
        await _effects.StageAsync(entry, part);
        work.Outcomes.Add(new EntryOutcome(entry, RejectReason.None, entry.Index, default));
    }

    // Continuing would void every later entry and serve stale reads. The batch is never reported, because its callers
    // must not be told that their writes were void.
    private async ValueTask StopAtMissedAsync(ApplyWork work, LogIndex entry, ExecutionId confirmed)
    {
        await CommitAsync(work, LastDecided(work));
        EndWatched();
        ExecutionId last = State.Executions.Last;
        string reason =
            $"The state has diverged: the leader that wrote entry {entry} had applied execution {confirmed.Number} of "
            + $"term {confirmed.Term}, but the last execution in this state is {last.Number} of term {last.Term}.";
        _progress.Wrong = new ApplyHaltedException(_context.Group, entry, reason);
        _effects.HasMissed = true;
        _host.ExecutionMissed(entry, reason);
    }

    private ApplyCrashMarker? BeginWatched(EntryId entry)
    {
        ApplyCrashMarker? marker = CrashMarker is { IsWatching: true } ? CrashMarker : null;
        marker?.Begin(entry);
        return marker;
    }
}
