using System.Runtime.InteropServices;
using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>
/// Appends writes to the log if this node is the leader. Otherwise holds them or forwards them to the leader.
/// </summary>
/// <remarks>
/// Under effects replication, a leader passes all writes to the <see cref="EffectsPipeline"/> instead.
/// </remarks>
internal sealed class WriteProposer
{
    // The maximum number of entries per proposal, small enough that the core doesn't delay other work.
    private const int ProposedAtOnce = 1024;

    private readonly GroupServices _services;
    private readonly GroupSettings _settings;
    private readonly RaftCore _core;
    private readonly SeededRandom _random;
    private readonly LocalLog _log;
    private readonly ApplyPipeline _apply;
    private readonly ProposalValidator _validator;
    private readonly PoisonEntry _poison;
    private readonly GroupMembers _members;
    private readonly LeadershipDeferral _deferral;
    private readonly OutageWatch _outage;
    private readonly WriteIntake _intake;
    private readonly Action<PendingWrite>? _forward;

    private readonly BatchWindow _window;
    private readonly AppendedWrites _appended;

    // The writes received for this turn, and how many of them have been handled.
    private readonly List<PendingWrite> _arrived = [];
    private int _taken;

    // The writes in the current proposal.
    private readonly List<PendingWrite> _proposed = [];
    private readonly List<int> _sizes = [];
    private readonly List<StoredEntry> _entries = [];

    // Writes waiting for a leader.
    private readonly List<PendingWrite> _held = [];
    private Instant _expiresAt = Instant.Never;

    // Commands waiting until a restarted node knows that the group still exists. Null if nothing needs to wait.
    private List<PendingWrite>? _unconfirmed;

    internal WriteProposer(
        WritePath path,
        ExecutionCrashMarker crashes,
        OutageWatch outage,
        Action<PendingWrite>? forward
    )
    {
        (_services, _settings, _core, _random) = (path.Services, path.Settings, path.Core, path.Random);
        (_log, _apply, _validator, _poison) = (path.Log, path.Apply, path.Validator, path.Poison);
        (_members, _deferral, _intake, _window) = (path.Members, path.Deferral, path.Intake, path.Window);
        (_appended, _outage, _forward) = (path.Appended, outage, forward);
        Pipeline = path.Applier.Executing is { } machine ? new EffectsPipeline(path, machine, crashes) : null;
    }

    /// <summary>The write path for effects replication, or null if the state machine can't replicate effects.</summary>
    internal EffectsPipeline? Pipeline { get; }

    /// <summary>The number of writes waiting for a leader.</summary>
    internal int Held => _held.Count + (_unconfirmed?.Count ?? 0);

    /// <summary>The earliest time at which a write may expire or the next batch is due.</summary>
    internal Instant NextDeadline =>
        Instant.Earlier(
            Instant.Earlier(_expiresAt, _window.NextDeadline(Pipeline is not null || _arrived.Count + _held.Count > 0)),
            Pipeline?.NextDeadline ?? Instant.Never
        );

    /// <summary>Whether writes can make progress, and nothing else will trigger the next turn.</summary>
    internal bool WantsTurn => _intake.WantsTurn || Pipeline is { WantsTurn: true };

    private GroupId Group => _settings.Group;

    /// <summary>Records that the log is committed up to the given index.</summary>
    internal void Commit(LogIndex commit, Instant now)
    {
        _appended.Commit(commit);
        _window.Commit(commit, now);
    }

    /// <summary>Queues writes for <see cref="Propose(Instant)"/>.</summary>
    internal void Enqueue(List<PendingWrite> writes)
    {
        if (_unconfirmed is { } waiting)
        {
            HoldUnconfirmed(writes, waiting);
        }
        else
        {
            _arrived.AddRange(writes);
        }

        writes.Clear();
    }

    /// <inheritdoc cref="GroupActor.HoldCommands"/>
    internal void HoldCommands() => _unconfirmed = [];

    /// <summary>Lets the held commands proceed, because the group still exists.</summary>
    internal void ReleaseCommands()
    {
        _arrived.InsertRange(0, _unconfirmed ?? []);
        _unconfirmed = null;
    }

    private void HoldUnconfirmed(List<PendingWrite> writes, List<PendingWrite> waiting)
    {
        foreach (PendingWrite write in writes)
        {
            // A write that is bound to the current leadership can't wait. Only groups that are never deleted have any.
            bool mustWait = write is { Form: WriteForm.Command, Options.IsNeverHeld: false };
            (mustWait && _members.WhyRemoved is null ? waiting : _arrived).Add(write);
            _expiresAt = Instant.Earlier(_expiresAt, _services.Clock.Now + PendingRead.SweepInterval);
            _expiresAt = Instant.Earlier(_expiresAt, write.Deadline);
        }
    }

    /// <summary>
    /// Routes every queued write. Each is appended to the log, forwarded to the leader, or held until there is a
    /// leader.
    /// </summary>
    internal void Propose(Instant now)
    {
        bool isOpen = _window.IsOpen(now);
        if (Pipeline is { } pipeline)
        {
            Advance(pipeline, isOpen, now);
        }

        if (_arrived.Count == 0 && _held.Count == 0)
        {
            return;
        }

        // The pipeline of a switched group has left writes here only if this node can't act as the leader.
        if (_core.Role != Role.Leader || _apply.Halted is not null || _apply.ReplicatesEffects)
        {
            ProposeSkips(now);
            ForwardHeld();
            while (_taken < _arrived.Count)
            {
                HoldOrForward(_arrived[_taken++]);
            }
        }
        else if (_held.Count > 0)
        {
            _arrived.InsertRange(0, _held);
            _held.Clear();
        }

        if (_taken < _arrived.Count && (_validator.Space.HoldsWrites || _validator.Contracts.HoldsWrites))
        {
            _expiresAt = Instant.Earlier(_expiresAt, now + SpaceReclaimer.Interval);
            return;
        }

        if (_taken < _arrived.Count && _arrived.Exists(IsCommand) && _validator.Contracts.DelaysCommands(now))
        {
            // The other writes proceed, because they include the records that the commands are waiting for.
            _held.AddRange(_arrived.Where(IsCommand));
            _arrived.RemoveAll(IsCommand);
            _expiresAt = Instant.Earlier(_expiresAt, now + SpaceReclaimer.Interval);
        }

        if (_taken < _arrived.Count && !isOpen)
        {
            return;
        }

        while (_taken < _arrived.Count)
        {
            int count = Math.Min(_arrived.Count - _taken, ProposedAtOnce);
            ReadOnlySpan<PendingWrite> writes = CollectionsMarshal.AsSpan(_arrived).Slice(_taken, count);
            writes = writes[..CountBeforeSwitch(writes)];
            if (writes.IsEmpty && Pipeline!.TryBeginSwitch())
            {
                break;
            }

            if (writes.IsEmpty)
            {
                HoldOrForward(_arrived[_taken++]);
                continue;
            }

            writes = writes[.._validator.Admission.CountAdmitted(writes, now, out RejectedException? rejection)];
            if (!writes.IsEmpty)
            {
                _taken += writes.Length;
                Propose(writes, now);
            }
            else if (rejection is not null)
            {
                _intake.Refuse(_arrived[_taken++], rejection);
            }
            else
            {
                _expiresAt = Instant.Earlier(_expiresAt, now + SpaceReclaimer.Interval);
                break;
            }
        }

        _arrived.RemoveRange(0, _taken);
        _taken = 0;
    }

    private void Advance(EffectsPipeline pipeline, bool isOpen, Instant now)
    {
        PendingWrite[] returned = pipeline.Follow(now);
        _arrived.InsertRange(0, returned);
        if (!pipeline.IsActive)
        {
            return;
        }

        _arrived.InsertRange(0, _held);
        _held.Clear();
        foreach (PendingWrite write in _arrived)
        {
            _expiresAt = Instant.Earlier(_expiresAt, Instant.Earlier(write.Deadline, now + PendingRead.SweepInterval));
        }

        pipeline.Admit(_arrived, now);
        _arrived.AddRange(pipeline.Advance(isOpen, now));
    }

    private int CountBeforeSwitch(ReadOnlySpan<PendingWrite> writes)
    {
        for (int i = 0; Pipeline is not null && i < writes.Length; i++)
        {
            if (Pipeline.IsSwitch(writes[i]))
            {
                return i;
            }
        }

        return writes.Length;
    }

    private void Propose(ReadOnlySpan<PendingWrite> writes, Instant now)
    {
        _proposed.Clear();
        _sizes.Clear();
        (int bytes, int prompt) = (0, 0);
        foreach (PendingWrite write in writes)
        {
            if (write.IsEnded)
            {
                _intake.Drop(write);
            }
            else if (Validate(write, now) is { } rejection)
            {
                _intake.Refuse(write, rejection);
            }
            else
            {
                _proposed.Add(write);
                _sizes.Add(write.Size);
                bytes += write.Size;
                prompt += write.HasPromptCaller ? 1 : 0;
            }
        }

        if (_proposed.Count == 0)
        {
            return;
        }

        if (_appended.Bytes > 0 && _appended.Bytes + bytes > _settings.QueuedBytesMax)
        {
            RefuseProposed(
                $"{Group} has {_appended.Bytes} bytes of commands in the log that are not applied yet. "
                    + $"The state machine or the other nodes cannot keep up with the writes."
            );
            _intake.ReportOverload();
            return;
        }

        Proposal proposal = _core.Propose(CollectionsMarshal.AsSpan(_sizes), now);
        if (proposal.IsAppended)
        {
            _window.Begin(proposal.Last.Index, now, _proposed.Count, prompt);
            Append(proposal.First, bytes, now);
        }
        else
        {
            OnRefused(proposal.Refusal);
        }
    }

    private RejectedException? Validate(PendingWrite write, Instant now) =>
        _intake.ValidateBeforeProposal(write)
        ?? _validator.Validate(write, now)
        ?? _validator.ValidatePair(write, _proposed);

    private void Append(EntryId first, int bytes, Instant now)
    {
        PayloadBlock block = _log.RentBlock(bytes);
        long wall = _deferral.TimeForEntries(now);
        long session = _apply.Sessions.NowLeading(now);
        _entries.Clear();
        for (int i = 0; i < _proposed.Count; i++)
        {
            PendingWrite write = _proposed[i];
            var entry = new EntryId(first.Term, first.Index + (ulong)i);
            _entries.Add(StoredEntry.Born(entry, EntryKind.Command, Envelop(write, block, wall, session)));
            _intake.ReleaseBytes(write.Command.Length + 1);

            // The command is void if an entry ahead, which is not applied yet, switches the group to effects.
            write.SetEntry(entry, keepsCommand: Pipeline is not null);
            write.Options.Pair?.Term = entry.Term;
            if (write.Form == WriteForm.SkipEntry)
            {
                _poison.Decide(entry);
            }
            else if (write.Form is ContractCommand.Form or ContractCommand.LeaderForm)
            {
                _validator.Contracts.OnAppended(entry);
            }

            write.Meters?.Append(write);
            if (Planted.AnsweredWhenAppended)
            {
                write.TryComplete(new WriteResult(entry.Index, default));
            }

            _appended.Add(write);
            _expiresAt = Instant.Earlier(_expiresAt, write.Deadline);
        }

        _log.Append(CollectionsMarshal.AsSpan(_entries), block);
        _proposed.Clear();
    }

    private Memory<byte> Envelop(PendingWrite write, PayloadBlock block, long wall, long session)
    {
        EntryEnvelope envelope = write.ToEnvelope(wall, _random.NextUInt64(), session) with
        {
            HaltsOlderReleases = write.Form == WriteForm.Command && _apply.HaltsOlderReleases(write.Command),
        };
        Memory<byte> payload = block.Take(write.Size);
        envelope.Write(write.Command.Span, payload.Span);
        return payload;
    }

    // The core rejected the proposal, so none of the writes are in the log.
    private void OnRefused(ProposalRefusal refusal)
    {
        if (refusal is not (ProposalRefusal.NotLeader or ProposalRefusal.TransferInProgress))
        {
            RefuseProposed($"{Group} has reached its limit of uncommitted entries.");
            return;
        }

        foreach (PendingWrite write in _proposed)
        {
            if (refusal == ProposalRefusal.TransferInProgress && Planted.WritesLostInTransfer)
            {
                write.Release();
            }
            else
            {
                HoldOrForward(write);
            }
        }

        _proposed.Clear();
    }

    private void RefuseProposed(string message)
    {
        foreach (PendingWrite write in _proposed)
        {
            _intake.Refuse(write, new OverloadedException(message, WriteIntake.RetryAfter));
        }

        _proposed.Clear();
    }

    // A leader that is stuck at an entry cannot produce results for later commands, so only skip commands are proposed.
    private void ProposeSkips(Instant now)
    {
        if (_poison.StoppedAt == LogIndex.Zero || _core.Role != Role.Leader)
        {
            return;
        }

        PendingWrite[] skips = [.. _held.Where(IsSkip), .. _arrived.Where(IsSkip)];
        if (skips.Length == 0)
        {
            _poison.ForgetOthers();
        }
        else if (_poison.IsReadyToSkip())
        {
            _held.RemoveAll(IsSkip);
            _arrived.RemoveAll(IsSkip);
            Propose(skips, now);
            _poison.ForgetOthers();
        }
    }

    private static bool IsSkip(PendingWrite write) => write.Form == WriteForm.SkipEntry;

    private static bool IsCommand(PendingWrite write) => write.Form == WriteForm.Command;

    private void HoldOrForward(PendingWrite write)
    {
        if (write.IsEnded)
        {
            _intake.Drop(write);
        }
        else if (_log.Failure is { } failure)
        {
            _intake.Refuse(
                write,
                new RejectedException(RejectReason.Stopping, $"The log of this node has failed. {failure.Message}")
            );
        }
        else if (
            _apply.Halted is { } halted
            && _core.Role == Role.Leader
            && !(_poison.StoppedAt != LogIndex.Zero && IsSkip(write))
            && !_deferral.ExpectsSuccessor(_services.Clock.Now)
        )
        {
            _intake.Refuse(write, new RejectedException(RejectReason.ApplyHalted, halted.Message));
        }
        else if (write.Options.IsNeverHeld)
        {
            _intake.Refuse(
                write,
                new RejectedException(
                    RejectReason.NotLeader,
                    $"{_core.Id} is not currently accepting commands as the leader of {Group}.",
                    _core.Leader
                )
            );
        }
        else if (write.Options.IsLocalOnly && !_core.IsTransferring && _core.Leader is { } leader)
        {
            // A transfer may fail, and the retry would then lose its place in the queue (write-lock.md, rule W3).
            _intake.Refuse(
                write,
                new RejectedException(
                    RejectReason.NotLeader,
                    $"{leader} leads {Group}, and the command must not be forwarded.",
                    leader
                )
            );
        }
        else if (_core.Role != Role.Leader && _validator.Contracts.ValidateOwn(write) is { } incompatible)
        {
            _intake.Refuse(write, incompatible);
        }
        else if (
            _core.Leader is { } other
            && other != _core.Id
            && _forward is not null
            && !_validator.Contracts.DelaysForwarding(write)
        )
        {
            _forward(write);
        }
        else if (_members.WhyRemoved is { } removed)
        {
            _intake.Refuse(write, removed);
        }
        else
        {
            _held.Add(write);
            _expiresAt = Instant.Earlier(
                _expiresAt,
                Instant.Earlier(write.Deadline, _services.Clock.Now + PendingRead.SweepInterval)
            );
        }
    }

    // A leader is now known, or this node was removed and never learns of one. The leader may be this node, if the
    // state machine halted before the election; the writes then fail with that error.
    private void ForwardHeld()
    {
        if (_held.Count == 0 || (_core.Leader is null && _members.WhyRemoved is null))
        {
            return;
        }

        PendingWrite[] held = Planted.HeldWritesForgotten ? [] : [.. _held];
        _held.Clear();
        foreach (PendingWrite write in held)
        {
            HoldOrForward(write);
        }
    }

    /// <summary>Fails the writes whose deadline has passed.</summary>
    internal void Expire(Instant now)
    {
        if (now >= _expiresAt && !Planted.WritesNeverExpire)
        {
            ExpireNow(now);
        }
    }

    // A separate method to avoid allocating a closure: every turn checks for expiry, and most find nothing due.
    private void ExpireNow(Instant now)
    {
        _expiresAt = _appended.Expire(now);
        if (Pipeline is { } pipeline)
        {
            _expiresAt = Instant.Earlier(_expiresAt, pipeline.Expire(now));
            RefuseLate(_appended.Voided, now);
        }

        RefuseLate(_held, now);
        RefuseLate(_arrived, now);
        if (_unconfirmed is { } waiting)
        {
            RefuseLate(waiting, now);
        }
    }

    private void RefuseLate(List<PendingWrite> waiting, Instant now) =>
        waiting.RemoveAll(write =>
        {
            if (!write.IsEnded && now < write.Deadline)
            {
                _expiresAt = Instant.Earlier(
                    _expiresAt,
                    Instant.Earlier(write.Deadline, now + PendingRead.SweepInterval)
                );
                return false;
            }

            _intake.Refuse(
                write,
                _core.Leader is null
                        ? new RejectedException(
                            RejectReason.NoLeader,
                            $"Timed out waiting for a leader of {Group}. {_outage.Explain(now)}"
                        )
                    : waiting == _unconfirmed
                        ? new RejectedException(
                            RejectReason.TimedOut,
                            $"Timed out waiting for {GroupRegistry.First}, whose log this node must apply "
                                + "after a restart "
                                + $"to confirm that {Group} was not deleted. "
                                + $"Check that {GroupRegistry.First} has a leader."
                        )
                    : new RejectedException(
                        RejectReason.TimedOut,
                        $"Timed out waiting for the leader of {Group} to accept the command.",
                        _core.Leader
                    )
            );
            return true;
        });

    /// <summary>Rejects the writes that are waiting for a leader.</summary>
    internal void RefuseHeld(Func<PendingWrite, Exception> createError)
    {
        _held.AddRange(_unconfirmed ?? []);
        _unconfirmed?.Clear();
        foreach (PendingWrite write in _held)
        {
            _intake.Refuse(write, createError(write));
        }

        _held.Clear();
    }

    /// <summary>Fails all writes, except those that are being forwarded.</summary>
    /// <param name="appended">Creates the error for writes that were appended to the log.</param>
    /// <param name="other">Creates the error for the other writes, which this node has not appended.</param>
    internal void EndAll(Func<PendingWrite, Exception> appended, Func<PendingWrite, Exception> other)
    {
        if (Pipeline is { } pipeline)
        {
            _held.AddRange([.. _appended.TakeVoided(), .. pipeline.Deactivate()]);
        }

        _appended.EndAll(appended);
        RefuseHeld(other);
        foreach (PendingWrite write in _proposed)
        {
            if (write.Entry == EntryId.Zero)
            {
                _intake.Refuse(write, other(write));
            }
        }

        _proposed.Clear();
        for (; _taken < _arrived.Count; _taken++)
        {
            _intake.Refuse(_arrived[_taken], other(_arrived[_taken]));
        }

        _arrived.Clear();
        _taken = 0;
    }
}
