using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary><content>Applies log entries.</content></summary>
internal sealed partial class Applier
{
    private async ValueTask ApplyAsync(ApplyWork work)
    {
        LogIndex first = Applied.Index.Next;
        foreach (StoredEntry entry in work.Entries)
        {
            Invariant.Check(entry.Id.Index == first + (ulong)work.Outcomes.Count, entry.Id, Applied);
            if (_effects.Parts.IsOpen && entry.Id.Term != _effects.Parts.Term)
            {
                await _effects.Parts.DiscardAsync();
            }

            if (entry.Kind != EntryKind.Command || entry.IsHeaderOnly)
            {
                // Non-command entries and a witness's header-only entries advance the applied index without reaching
                // the state machine.
                work.Outcomes.Add(new EntryOutcome(entry.Id, RejectReason.None, entry.Id.Index, default));
                continue;
            }

            if (!EntryEnvelope.TryRead(entry.Payload, out EntryEnvelope envelope, out ReadOnlyMemory<byte> command))
            {
                // The entry passed its checksum, so every node has these same bytes. A different version must have
                // written them.
                throw new InvalidDataException(
                    $"Entry {entry.Id} was written by a newer version of Graft and can't be applied by this "
                        + "version. Upgrade this node."
                );
            }

            bool dropsEffects = false;
            if (envelope.Form == WriteForm.Command && _system.MustSkip(entry.Id.Index))
            {
                dropsEffects = envelope.Body != EntryBody.Command;
                envelope = _system.Skip(entry, envelope);
            }

            if (envelope.Body != EntryBody.Command)
            {
                await ApplyEffectsEntryAsync(work, entry, envelope);
                if (_effects.HasMissed)
                {
                    return;
                }

                continue;
            }

            await _effects.Parts.DiscardAsync();
            bool standsAlone =
                envelope.Form == WriteForm.Command
                && !State.Executions.HasSwitched
                && _disk is { } disk
                && disk.StandsAlone(command);
            if (standsAlone)
            {
                await CommitAsync(work, LastDecided(work));
            }

            if (
                envelope.Form != WriteForm.Command
                || (_staged.Has(envelope.Session, envelope.Sequence) && !Planted.AnswersReadTooEarly)
            )
            {
                // Apply the staged batch first: this entry may repeat a staged command or depend on the resulting
                // state.
                await FlushAsync(work);
            }

            work.HasCommands |= envelope.Form == WriteForm.Command;
            EntryOutcome outcome = Stage(work, entry.Id, envelope, command);
            work.Outcomes.Add(dropsEffects ? outcome with { Fate = EffectsFate.Dropped } : outcome);
            if (_staged.Count > 0 && CrashMarker is { IsWatching: true } marker)
            {
                await ApplyWatchedAsync(work, entry.Id, marker);
            }
            else if (_progress.IsAppliedAlone(entry.Id.Index))
            {
                await FlushAsync(work);
            }

            if (entry.Id.Index.Value % SessionTable.PruneEvery == 0)
            {
                await FlushAsync(work);
                State.Sessions.Prune();
            }

            if (standsAlone)
            {
                await CommitAsync(work, entry.Id);
            }

            if (envelope.Form == WriteForm.CompareStates && _progress.IsNew(entry.Id.Index) && HasDigest)
            {
                await CommitAsync(work, entry.Id);
                await DigestAsync(entry.Id.Index);
            }
        }

        await EndAsync(work);
        EndWatched();
        work.Reached = Position;
    }

    // The entry before the one that is being applied.
    private EntryId LastDecided(ApplyWork work) => work.Outcomes.Count > 0 ? work.Outcomes[^1].Entry : Applied;

    // Applies a single entry, so that a crash can be attributed to that entry.
    private async ValueTask ApplyWatchedAsync(ApplyWork work, EntryId entry, ApplyCrashMarker marker)
    {
        marker.Begin(entry);
        await FlushAsync(work);
        if (marker.CommitsEach)
        {
            await CommitAsync(work, entry);
        }
    }

    private void EndWatched()
    {
        if (CrashMarker is { IsWatching: true } marker)
        {
            marker.End(Applied.Index);
        }
    }

    private async ValueTask DigestAsync(LogIndex entry)
    {
        IStateDigest? digest;
        try
        {
            digest = await ((IDigest)_machine).BeginDigestAsync();
        }
        catch (Exception failure) when (failure is not InvariantViolationException)
        {
            // A digest doesn't change the state, so applying continues unless the state machine itself is broken.
            if (IsMachineBroken)
            {
                throw;
            }

            _host.ReportNotice($"Failed to compute the digest of the state after entry {entry}. {failure.Message}");
            return;
        }

        if (digest is not null)
        {
            _host.DigestBegun(entry, digest);
        }
        else
        {
            Volatile.Write(ref _hasNoDigest, true);
        }
    }

    private async ValueTask CommitAsync(ApplyWork work, EntryId last)
    {
        await FlushAsync(work);
        await CommitAsync(last);
        Applied = last;
    }

    // Staged parts are not stored, so the committed position stays before the first part, from where a restart replays.
    private async ValueTask CommitAsync(EntryId last)
    {
        if (_disk is { } disk && last != _committed && !_effects.Parts.IsOpen)
        {
            await disk.CommitAsync(_system.Rows!.TakeChanges(last));
            _committed = last;
        }
    }

    // A state machine commit costs as much as a small write, so defer the commit. Acknowledged writes are durable in
    // the log, and every read forces a commit first.
    private async ValueTask EndAsync(ApplyWork work)
    {
        EntryId last = work.Entries[^1].Id;
        await FlushAsync(work);
        if (
            _disk is null
            || _effects.Parts.IsOpen
            || !_queue.KeepsDeadlines
            || CrashMarker is { IsWatching: true }
            || !_disk.TryLeaveOpen()
        )
        {
            await CommitAsync(work, last);
            return;
        }

        Applied = last;
        _queue.CommitWithin(OpenMax);
    }

    private EntryOutcome Stage(ApplyWork work, EntryId entry, in EntryEnvelope envelope, ReadOnlyMemory<byte> command)
    {
        ulong seed = Planted.SeedDependsOnBatch ? (ulong)_staged.Count : envelope.Seed;
        AppliedAt at = State.Advance(entry.Index, envelope.WallTicks, seed);
        var outcome = new EntryOutcome(entry, RejectReason.None, entry.Index, default);
        switch (envelope.Form)
        {
            case WriteForm.Command when State.Executions.HasSwitched:
                // The leader appended the command before learning of the switch.
                outcome = _effects.MarkVoid(entry);
                break;
            case WriteForm.Command when envelope.Session == 0:
                _staged.Add(new ResultSlot(work.Outcomes.Count, 0, 0), command, at);
                break;
            case WriteForm.Command:
                EntryEnvelope stamped = Planted.SessionsByOwnClock
                    ? envelope with
                    {
                        SessionTicks = _queue.Now.Ticks,
                    }
                    : envelope;
                SessionVerdict verdict = State.Sessions.Check(entry.Index, stamped, out SessionAnswer earlier);
                if (verdict == SessionVerdict.Apply)
                {
                    _staged.Add(new ResultSlot(work.Outcomes.Count, envelope.Session, envelope.Sequence), command, at);
                }
                else
                {
                    outcome = SessionOutcome.Of(entry, verdict, earlier);
                }

                break;
            default:
                outcome = _system.Apply(entry, envelope, command.Span);
                break;
        }

        return outcome;
    }

    private ValueTask FlushAsync(ApplyWork work) =>
        _staged.RecordIn(_system) is { } conflict
            ? _staged.FailAsync(_machine, conflict)
            : _staged.ApplyAsync(_machine, work, State.Sessions);
}
