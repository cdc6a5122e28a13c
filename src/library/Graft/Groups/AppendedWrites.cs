using Graft.Consensus;

namespace Graft;

/// <summary>Tracks writes that were appended to the log until their outcome is known.</summary>
/// <remarks>
/// A write is decided when the entry at the write's index is applied. If that entry has the write's term, the entry is
/// this command; otherwise the command will never be applied. This rule prevents bug I07 (docs/internals/museum.md).
/// </remarks>
internal sealed class AppendedWrites(
    RaftCore core,
    ApplyPipeline apply,
    WriteIntake intake,
    GroupMeters meters,
    Func<long> retainedBytesMax,
    bool retainsAll
)
{
    // Writes appended by this node and not yet decided, in log order.
    private readonly Queue<PendingWrite> _undecided = new();

    // Undecided writes from this node's earlier terms as leader. Unordered, because a new term may append at lower
    // indexes again.
    private readonly List<PendingWrite> _orphans = [];

    // The results that arrived after their callers had stopped waiting. Separate, so that load doesn't evict them.
    private readonly RetainedResults _undelivered = new(retainedBytesMax);

    // The results of all recent commands whose entries don't carry them, whichever node appended them.
    private readonly RetainedResults? _recent = retainsAll ? new(retainedBytesMax) : null;

    internal int Count => _undecided.Count + _orphans.Count;

    /// <summary>The size in the log of the current term's undecided writes.</summary>
    internal long Bytes { get; private set; }

    /// <summary>
    /// The writes whose entries were void, in log order. They have had no effect, and count as queued again.
    /// </summary>
    internal List<PendingWrite> Voided { get; } = [];

    /// <summary>Whether a caller is still waiting for any of the writes.</summary>
    internal bool HasCallers =>
        _undecided.Any(static write => !write.IsEnded) || _orphans.Exists(static write => !write.IsEnded);

    internal void Add(PendingWrite write)
    {
        _undecided.Enqueue(write);
        Bytes += write.EntryBytes;
    }

    /// <summary>Returns the result of an applied entry, if it is still in memory.</summary>
    internal ResolvedWrite? FindResult(EntryId entry) => _undelivered.Find(entry) ?? _recent?.Find(entry);

    internal PendingWrite[] TakeVoided()
    {
        PendingWrite[] voided = [.. Voided];
        Voided.Clear();
        return voided;
    }

    /// <summary>Records that a quorum has the log up to the given index.</summary>
    internal void Commit(LogIndex commit)
    {
        if (commit > apply.Committed && meters.WantsCommits)
        {
            meters.Commit(_undecided, commit);
        }

        while (
            Planted.AnsweredWhenCommitted
            && _undecided.TryPeek(out PendingWrite? write)
            && write.Entry.Index <= commit
            && write.TryComplete(new WriteResult(write.Entry.Index, default))
        )
        {
            _undecided.Dequeue();
        }
    }

    /// <summary>Completes the writes whose indexes were applied.</summary>
    internal void Decide(ApplyWork work)
    {
        try
        {
            DecideAll(work);
        }
        finally
        {
            // Even if the turn fails: nothing else knows of the writes that have been completed.
            intake.ResumeCallers(work);
        }
    }

    private void DecideAll(ApplyWork work)
    {
        foreach (EntryOutcome outcome in work.Outcomes)
        {
            if (_recent is not null && outcome.Fate != EffectsFate.Applied && !outcome.Answer.IsEmpty)
            {
                _recent.Add(outcome.Entry, new WriteResult(outcome.Index, outcome.Answer));
            }

            while (_undecided.TryPeek(out PendingWrite? write) && write.Entry.Index <= outcome.Entry.Index)
            {
                Dequeue();
                Decide(write, outcome);
            }
        }

        if (_orphans.Count > 0)
        {
            DecideOrphans(work);
        }
    }

    private void Dequeue() => Bytes -= _undecided.Dequeue().EntryBytes;

    // A separate method, because a closure is allocated on method entry even when there are no orphans.
    private void DecideOrphans(ApplyWork work)
    {
        LogIndex first = work.Outcomes[0].Entry.Index;
        _orphans.RemoveAll(write =>
        {
            if (write.Entry.Index > work.Last)
            {
                return false;
            }

            if (write.Entry.Index < first)
            {
                Abandon(write);
            }
            else
            {
                Decide(write, work.Outcomes[(int)(write.Entry.Index - first)]);
            }

            return true;
        });
    }

    private void Decide(PendingWrite write, in EntryOutcome outcome)
    {
        if (write.Entry != outcome.Entry && !Planted.SupersededTakenForDone)
        {
            WriteIntake.Fail(
                write,
                new RejectedException(
                    RejectReason.Superseded,
                    $"The command was not applied: entry {outcome.Entry} was committed instead of entry {write.Entry}.",
                    core.Leader
                )
            );
        }
        else if (
            outcome.IsVoid
            || (Planted.ExecutedTwice && outcome.Fate == EffectsFate.Applied && write.Entry.Term != core.Term)
        )
        {
            if (TryRequeue(write))
            {
                return;
            }
        }
        else if (write.RequestDigest != 0 && outcome.EarlierDigest != 0 && write.RequestDigest != outcome.EarlierDigest)
        {
            WriteIntake.Fail(
                write,
                new RejectedException(
                    RejectReason.KeyReused,
                    "The write was not applied, because a different request has already used its idempotency key "
                        + "(session and sequence number). Give each write its own key."
                )
            );
        }
        else if (outcome.Refusal == RejectReason.None)
        {
            // An entry with effects may carry only a summary of the result.
            bool isExecuted = outcome.Fate == EffectsFate.Applied && write.Entry == outcome.Entry;
            var result = new WriteResult(outcome.Index, isExecuted ? write.Result : outcome.Answer);
            if (write.IsEnded && write.Options.Session == 0)
            {
                _undelivered.Add(outcome.Entry, result);
            }

            intake.Complete(write, result);
        }
        else
        {
            WriteIntake.Fail(write, CreateRejectionError(write, outcome));
        }

        write.Release();
    }

    private bool TryRequeue(PendingWrite write)
    {
        meters.Executions.CountVoid();
        if (write.IsEnded || (write.Options.IsNeverHeld && write.Entry.Term != core.Term))
        {
            WriteIntake.Fail(
                write,
                new RejectedException(
                    RejectReason.Superseded,
                    $"The command was not applied: entry {write.Entry} was prepared for a different state.",
                    core.Leader
                )
            );
            return false;
        }

        write.ClearEntry();
        intake.ReleaseBytes(-(write.Command.Length + 1));
        Voided.Add(write);
        return true;
    }

    private static Exception CreateRejectionError(PendingWrite write, in EntryOutcome outcome) =>
        outcome.Refusal switch
        {
            RejectReason.AnswerForgotten => new UnknownOutcomeException(
                $"Session {write.Options.Session} no longer has a record of sequence number {write.Options.Sequence}.",
                write.Id
            )
            {
                IsForgotten = true,
            },
            RejectReason.TooLarge => new UnknownOutcomeException(
                $"The command was applied at index {outcome.Index}, but its result was too large to cache and "
                    + "cannot be returned again. The result may have been an error.",
                write.Id
            )
            {
                IsAnswerLost = true,
            },
            RejectReason.SessionExpired => new SessionExpiredException(write.Id),
            RejectReason.Fenced => new RejectedException(
                RejectReason.Fenced,
                write.Options.Session == 0
                    ? $"The command was not applied: the log marks entry {outcome.Entry.Index} as skipped."
                    : $"The command was not applied: sequence number {write.Options.Sequence} was fenced first."
            ),
            RejectReason.NoSuchGroup => new RejectedException(
                RejectReason.NoSuchGroup,
                "The group does not exist or was deleted. The ID of a deleted group cannot be reused, so create a "
                    + "group with a new ID."
            ),
            _ => new RejectedException(
                outcome.Refusal,
                $"Entry {outcome.Entry} is malformed or not valid for this group."
            ),
        };

    /// <summary>
    /// Fails the writes up to the applied index with an unknown outcome, because a snapshot has replaced the entries
    /// that would have decided them.
    /// </summary>
    internal void DecideWithoutLog()
    {
        while (_undecided.TryPeek(out PendingWrite? write) && write.Entry.Index <= apply.Applied)
        {
            Dequeue();
            Abandon(write);
        }

        _orphans.RemoveAll(write =>
        {
            if (write.Entry.Index > apply.Applied)
            {
                return false;
            }

            Abandon(write);
            return true;
        });
    }

    private void Abandon(PendingWrite write)
    {
        write.TryFail(
            Planted.SnapshotMeansRejected
                ? new RejectedException(RejectReason.Superseded, "")
                : new UnknownOutcomeException(
                    $"This node cannot determine whether entry {write.Entry} was committed, because a snapshot has "
                        + $"replaced the log up to index {apply.Applied}.",
                    write.Id
                )
        );
        write.Release();
    }

    /// <summary>
    /// Moves the undecided writes of an earlier term aside when this node is reelected. They are then resolved
    /// individually.
    /// </summary>
    internal void SetAside()
    {
        _orphans.AddRange(_undecided);
        _undecided.Clear();
        Bytes = 0;
    }

    /// <summary>
    /// Fails the callers whose deadline has passed. The entries remain, and their outcomes are still recorded for later
    /// queries.
    /// </summary>
    /// <returns>The next deadline.</returns>
    internal Instant Expire(Instant now)
    {
        Instant next = Instant.Never;
        foreach (PendingWrite write in _undecided)
        {
            next = Instant.Earlier(next, Expire(write, now));
        }

        foreach (PendingWrite write in _orphans)
        {
            next = Instant.Earlier(next, Expire(write, now));
        }

        return next;
    }

    private static Instant Expire(PendingWrite write, Instant now)
    {
        if (write.IsEnded)
        {
            // The caller has already been notified. A slow state machine may leave a million such writes in the queue.
            return Instant.Never;
        }

        if (now < write.Deadline)
        {
            return write.Deadline;
        }

        write.TryFail(
            Planted.TimeoutMeansRejected
                ? new RejectedException(RejectReason.TimedOut, "")
                : new UnknownOutcomeException(
                    $"Timed out waiting for entry {write.Entry} to be committed and applied. "
                        + "The write may still take effect.",
                    write.Id
                )
        );
        return Instant.Never;
    }

    /// <summary>Fails all remaining writes, because this node will decide no more of them.</summary>
    internal void EndAll(Func<PendingWrite, Exception> createError)
    {
        SetAside();
        foreach (PendingWrite write in _orphans)
        {
            write.TryFail(createError(write));
            write.Release();
        }

        _orphans.Clear();
    }
}
