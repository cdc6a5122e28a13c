using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Tracks reads from the call until they are submitted to the state machine. Each read waits until the state is as
/// fresh as the requested consistency level requires.
/// </summary>
internal sealed class GroupReads
{
    private readonly GroupServices _services;
    private readonly GroupSettings _settings;
    private readonly RaftCore _core;
    private readonly ApplyPipeline _apply;
    private readonly Applier _applier;
    private readonly LocalLog _log;
    private readonly GroupMembers _members;
    private readonly OutageWatch _outage;
    private readonly PublishedView _view;
    private readonly GroupMeters _meters;
    private readonly GroupInbox _inbox;
    private readonly SkippedEntrySet _skipped;

    // Reads waiting for confirmation by a quorum or by the leader's lease.
    private readonly Dictionary<ReadId, PendingRead> _confirming = [];

    // Reads waiting for an entry to be applied.
    private readonly PriorityQueue<PendingRead, (LogIndex Index, ulong Order)> _waiting = new();
    private readonly List<(PendingRead Read, (LogIndex Index, ulong Order) Wanted)> _stillWaiting = [];
    private ulong _number;

    // The last read index that a quorum confirmed, and the time of the request. Bounded-staleness reads measure the age
    // of the state from that time.
    private (Instant AskedAt, LogIndex Index) _confirmed = (Instant.DistantPast, LogIndex.Zero);

    internal GroupReads(
        GroupServices services,
        GroupSettings settings,
        RaftCore core,
        ApplyPipeline apply,
        Applier applier,
        LocalLog log,
        GroupMembers members,
        OutageWatch outage,
        SkippedEntrySet skipped,
        PublishedView view,
        GroupMeters meters,
        GroupInbox inbox
    )
    {
        (_services, _settings, _core, _apply, _applier, _log) = (services, settings, core, apply, applier, log);
        (_members, _outage, _skipped, _view, _meters, _inbox) = (members, outage, skipped, view, meters, inbox);
    }

    /// <summary>
    /// An upper bound on the index that was committed before this process started. Null until a quorum has confirmed a
    /// read.
    /// </summary>
    internal LogIndex? FirstConfirmed { get; private set; }

    /// <summary>The number of reads queued for the state machine.</summary>
    internal int Queued => _applier.ReadsQueued;

    /// <summary>The number of reads waiting for a quorum. Approximate on other threads.</summary>
    internal int Confirming => _confirming.Count;

    /// <summary>The number of reads waiting for an entry to be applied.</summary>
    internal int Waiting => _waiting.Count;

    /// <summary>The earliest time at which a read may expire.</summary>
    internal Instant NextDeadline { get; private set; } = Instant.Never;

    /// <summary>Waits until this node's state is as fresh as requested, then runs the query. Thread-safe.</summary>
    internal ValueTask<QueryResult> ReadAsync(
        ReadConsistency consistency,
        ReadOnlyMemory<byte>? query,
        TimeSpan timeout,
        CancellationToken cancellation,
        Action<IStateMachine>? visit = null,
        TimeSpan answerTime = default,
        Func<CancellationToken, ValueTask>? ask = null,
        bool isConfirmationOnly = false,
        bool isServed = false,
        bool isMeasured = true
    )
    {
        cancellation.ThrowIfCancellationRequested();
        if (_view.Now.IsWitness && !Planted.WitnessAnswersReads)
        {
            throw CreateWitnessError();
        }

        if (_inbox.WhyClosed is { } reason)
        {
            throw new ReadFailedException(RejectReason.Stopping, reason);
        }

        Instant now = _services.Clock.Now;
        bool isFresh =
            consistency.Kind == ReadConsistencyKind.Local
            || (consistency.Kind == ReadConsistencyKind.Lease && !isConfirmationOnly && IsFreshUnderLease(now))
            || Planted.StrongReadsServedLocally;
        if (
            isFresh
            && query is null
            && visit is null
            && ask is null
            && _applier.FindReadable(_view.Applied) is { } readable
        )
        {
            if (isMeasured)
            {
                _meters.RecordImmediateRead(consistency.Kind);
            }

            return new(new QueryResult(readable, consistency.Kind, default));
        }

        Instant deadline = now + (timeout > TimeSpan.Zero ? timeout : _settings.DefaultTimeout);
        var read = new PendingRead(consistency, query, deadline, cancellation)
        {
            Visit = visit,
            QueryTimeout = answerTime,
            Ask = ask,
            IsConfirmationOnly = isConfirmationOnly,
            IsServed = isServed,
        };
        if (isMeasured)
        {
            _meters.Begin(read);
        }

        ValueTask<QueryResult> task = read.Task;
        read.ListenToCancellation();
        if (isFresh)
        {
            _applier.Start(read, _view.Applied);
        }
        else if (TryEnqueue(read) is { } closeReason)
        {
            read.TryFail(new ReadFailedException(RejectReason.Stopping, closeReason));
        }

        return task;
    }

    /// <inheritdoc cref="ILockingStateMachine.UseOf"/>
    internal QueryUse UseOf(ReadOnlyMemory<byte>? query) => _applier.Queries.UseOf(query);

    /// <summary>
    /// Waits for the consistency of a SQL client's call, and then passes the call directly to the state machine.
    /// Thread-safe. The caller resumes on the thread that has the result, and so must not block.
    /// </summary>
    /// <param name="call">The consistency, and the authorized query.</param>
    /// <param name="use">The result of <see cref="UseOf"/>, which must not be <see cref="QueryUse.Ordinary"/>.</param>
    /// <param name="request">The deadline and the connection.</param>
    /// <param name="cancellation">Must be canceled at the deadline. A transaction's statement keeps running.</param>
    internal async ValueTask<QueryResult> ServeCallAsync(
        ReadCall call,
        QueryUse use,
        CallRequest request,
        CancellationToken cancellation
    )
    {
        TimeSpan timeout = request.Remaining > TimeSpan.Zero ? request.Remaining : _settings.DefaultTimeout;
        Instant deadline = _services.Clock.Now + timeout;
        ReadConsistency level = call.Consistency with { PrecedesLock = use == QueryUse.TakesLock };
        var fresh = new QueryResult(_view.Applied, level.Kind, default);
        long? begunAt = _meters.BeginCall();
        try
        {
            if (
                use != QueryUse.InTransaction
                || level.Kind != ReadConsistencyKind.Local
                || _inbox.WhyClosed is not null
            )
            {
                fresh = await ReadAsync(level, query: null, timeout, cancellation, isServed: true, isMeasured: false);
            }

            var context = new QueryContext(fresh.Applied) { Deadline = deadline, Disconnected = request.Disconnected };
            ReadOnlyMemory<byte> result;
            Task<ReadOnlyMemory<byte>>? running = null;
            try
            {
                running = _applier.Queries.StartCallAsync(call.Query!.Value, context, cancellation).AsTask();
                result = await running.WaitAsync(cancellation);
            }
            catch (OperationCanceledException) when (running is not null)
            {
                _ = ObserveAsync(running);
                throw;
            }
            catch (Exception exception) when (exception is not ReadFailedException)
            {
                // A group that stops doesn't wait for these calls. Another node can still serve them.
                Exception failure = _applier.Queries.ToReadFailure(exception);
                throw _inbox.WhyClosed is { } reason ? new ReadFailedException(RejectReason.Stopping, reason) : failure;
            }

            // The stop may have aborted the statement, whose result is then an error that no client would retry.
            if (use != QueryUse.InTransaction && _inbox.WhyClosed is { } stopReason)
            {
                throw new ReadFailedException(RejectReason.Stopping, stopReason);
            }

            _meters.EndCall(begunAt, fresh.Level, failure: null);
            return new QueryResult(context.Applied, fresh.Level, result);
        }
        catch (Exception failure)
        {
            _meters.EndCall(begunAt, fresh.Level, failure);
            throw;
        }
    }

    private async Task ObserveAsync(Task abandoned)
    {
        try
        {
            await abandoned;
        }
#pragma warning disable CA1031 // No caller is waiting, but an invariant violation must still fail the node.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            _ = _applier.Queries.ToReadFailure(exception);
        }
    }

    // A lone reader's thread would only wait, so it runs the turn itself. Concurrent readers leave the turn to another
    // thread, so that one round confirms many reads. A thread that serves a connection has its own gathering scope.
    private string? TryEnqueue(PendingRead read)
    {
        using (Confirming == 0 && !InlineWork.IsServing ? InlineWork.Gather() : default)
        {
            return _inbox.TryAdd(static inputs => inputs.Reads, read);
        }
    }

    // A read that must wait or fail is left to the next turn.
    private bool IsFreshUnderLease(Instant now) =>
        _view.Lease.FindReadIndex(now, _services.Peers.ShortestTimeout) is { } index
        && index <= _view.Applied
        && _view.Now is { Halted: null, Removed: null };

    private ReadFailedException CreateWitnessError() =>
        new(
            RejectReason.ApplyHalted,
            $"This node is a witness of {_settings.Group}: it votes, but has no state to read. "
                + "Send the read to another node."
        );

    /// <summary>Starts the newly arrived reads.</summary>
    internal void Begin(List<PendingRead> reads, Instant now)
    {
        if (_view.Lease.TakeUsed())
        {
            _core.ReportLeaseReads();
        }

        foreach (PendingRead read in reads)
        {
            switch (read.Consistency.Kind)
            {
                case ReadConsistencyKind.AtLeast:
                    WaitToApply(read, Planted.AtLeastIgnoresIndex ? LogIndex.Zero : read.Consistency.Index);
                    break;
                case ReadConsistencyKind.Bounded
                    when Planted.BoundedIgnoresAge
                        || (now - _confirmed.AskedAt <= read.Consistency.Age && _services.Clock.CountsSuspend):
                    WaitToApply(read, _confirmed.Index);
                    break;
                case ReadConsistencyKind.Lease when Planted.LeaseReadsUnconfirmed && _core.Role == Role.Leader:
                case ReadConsistencyKind.Linearizable when Planted.FollowersReadAlone && _core.Role != Role.Leader:
                    WaitToApply(read, _apply.Committed);
                    break;
                default:
                    Confirm(read, now);
                    break;
            }
        }
    }

    private void Confirm(PendingRead read, Instant now)
    {
        if (_members.RemovedReadError is { } removed)
        {
            read.TryFail(removed);
            return;
        }

        TimeSpan left = read.Deadline - now;
        if (left <= TimeSpan.Zero)
        {
            read.TryFail(new ReadFailedException(RejectReason.TimedOut, "The read timed out before it could start."));
            return;
        }

        // A lone read's commit overlaps its round trip. Concurrent reads share the commit that follows theirs.
        if (_confirming.Count == 0 && !read.IsConfirmationOnly)
        {
            _applier.PrepareRead(_apply.Applied);
        }

        var id = new ReadId(++_number);
        read.AskedAt = now;
        _confirming.Add(id, read);
        ReadLevel level = read.Consistency.Kind == ReadConsistencyKind.Lease ? ReadLevel.Lease : ReadLevel.Linearizable;
        bool takesLock = read.Consistency.PrecedesLock || UseOf(read.Query) == QueryUse.TakesLock;
        _core.RequestRead(id, level, left, ignoresFloor: takesLock, now);
    }

    /// <summary>Handles the core's result for a read that needed confirmation.</summary>
    /// <param name="result">The result.</param>
    /// <param name="now">
    /// The time of the current turn. Every call into the core must use this time, because a later time would be ahead
    /// of the core's next input.
    /// </param>
    internal void OnResult(in ReadResult result, Instant now)
    {
        if (!_confirming.Remove(result.Id, out PendingRead? read))
        {
            return;
        }

        switch (result.Outcome)
        {
            case ReadOutcome.Confirmed:
                read.Level =
                    result.Level == ReadLevel.Lease ? ReadConsistencyKind.Lease : ReadConsistencyKind.Linearizable;
                FirstConfirmed ??= result.Level == ReadLevel.Linearizable ? result.Index : null;
                if (read.AskedAt > _confirmed.AskedAt && result.Level == ReadLevel.Linearizable)
                {
                    _confirmed = (Planted.AgeCountsFromAnswer ? now : read.AskedAt, result.Index);
                }

                WaitToApply(
                    read,
                    Planted.ReadsTrustOwnCommit ? LogIndex.Min(_apply.Committed, result.Index) : result.Index
                );
                break;
            case ReadOutcome.NotLeader when now < read.Deadline && !read.IsEnded:
                // Nothing has been returned to the caller yet, so retrying is safe.
                Confirm(read, now);
                break;
            default:
                read.TryFail(CreateConfirmationError(result.Outcome, now));
                break;
        }
    }

    private Exception CreateConfirmationError(ReadOutcome outcome, Instant now) =>
        outcome switch
        {
            ReadOutcome.Overloaded => new OverloadedException(
                $"Too many reads are pending in {_settings.Group}. Retry later.",
                WriteIntake.RetryAfter
            ),
            ReadOutcome.NoLeader => new ReadFailedException(
                RejectReason.NoLeader,
                $"Timed out waiting for a leader of {_settings.Group}. {_outage.Explain(now)}"
            ),
            ReadOutcome.Stopped => new ReadFailedException(
                RejectReason.Stopping,
                $"The log of this node has failed, so {_settings.Group} can serve only local reads on this node."
            ),
            _ => new ReadFailedException(
                RejectReason.TimedOut,
                $"Timed out waiting for a quorum of {_settings.Group} to confirm the read."
            ),
        };

    private void WaitToApply(PendingRead read, LogIndex index)
    {
        if (_apply.Halted is { } halted)
        {
            read.TryFail(new ReadFailedException(RejectReason.ApplyHalted, halted.Message));
            return;
        }

        if (read.IsConfirmationOnly)
        {
            read.TryComplete(_apply.Applied, default);
            return;
        }

        if (index <= _apply.Applied || Planted.ReadsDontWaitForApply)
        {
            ServeUnlessLost(read, index);
            return;
        }

        if (_members.RemovedReadError is { } removed)
        {
            read.TryFail(removed);
            return;
        }

        read.WaitFor = index;
        _waiting.Enqueue(read, (index, ++_number));

        // Wake the applier, because the work of applying the entry may be queued on a thread that is busy with log I/O.
        _applier.Wake();
        NextDeadline = Instant.Earlier(
            NextDeadline,
            Instant.Earlier(read.Deadline, _services.Clock.Now + PendingRead.SweepInterval)
        );
    }

    /// <summary>Submits the reads whose entries are now applied.</summary>
    internal void Release()
    {
        while (
            _waiting.TryPeek(out PendingRead? read, out (LogIndex Index, ulong Order) wanted)
            && wanted.Index <= _apply.Applied
        )
        {
            _waiting.Dequeue();
            ServeUnlessLost(read, wanted.Index);
        }
    }

    // If the awaited entry was lost in a recovery from a lost quorum, serving the read would make the writer believe
    // that the state includes the write.
    private void ServeUnlessLost(PendingRead read, LogIndex index)
    {
        if (read.Consistency.Kind == ReadConsistencyKind.AtLeast && IndexGap.Holds(_skipped, index))
        {
            read.TryFail(
                new ReadFailedException(
                    RejectReason.Superseded,
                    $"Entry {index} of {_settings.Group} was lost when the cluster was recovered from a lost "
                        + "quorum. Read without waiting for that index, and check whether your write is present."
                )
            );
        }
        else if (_core.LogKind == LogKind.HeadersOnly && !Planted.WitnessAnswersReads)
        {
            // A node that joins as a witness may have accepted a read before learning that it is a witness. A witness
            // counts entries as applied without having their payloads.
            read.TryFail(CreateWitnessError());
        }
        else
        {
            _applier.StartAfterTurn(read, LogIndex.Max(_apply.Applied, _view.Applied));
        }
    }

    /// <summary>Fails the reads whose deadline has passed.</summary>
    internal void Expire(Instant now)
    {
        if (now < NextDeadline || Planted.ReadsNeverExpire)
        {
            return;
        }

        NextDeadline = Instant.Never;
        _stillWaiting.Clear();
        foreach ((PendingRead read, (LogIndex Index, ulong _) wanted) in _waiting.UnorderedItems)
        {
            if (read.IsEnded)
            {
                continue;
            }

            if (now < read.Deadline)
            {
                NextDeadline = Instant.Earlier(
                    NextDeadline,
                    Instant.Earlier(read.Deadline, now + PendingRead.SweepInterval)
                );
                _stillWaiting.Add((read, wanted));
            }
            else
            {
                read.TryFail(
                    new ReadFailedException(
                        RejectReason.TimedOut,
                        $"Timed out waiting for entry {wanted.Index} to be applied; {_core.Id} has applied up to entry "
                            + $"{_apply.Applied}.{(_log.IsDiskFull ? " Its disk is full." : "")}"
                    )
                );
            }
        }

        // Remove completed reads now: an index that is never reached would otherwise retain their queries forever.
        _waiting.Clear();
        _waiting.EnqueueRange(_stillWaiting);
        _stillWaiting.Clear();
    }

    /// <summary>Fails the reads that are waiting for a quorum.</summary>
    internal void EndConfirming(Exception exception)
    {
        foreach (PendingRead read in _confirming.Values)
        {
            read.TryFail(exception);
        }

        _confirming.Clear();
    }

    /// <summary>Fails the reads that are waiting for an entry to be applied.</summary>
    internal void EndWaiting(Exception exception)
    {
        while (_waiting.TryDequeue(out PendingRead? read, out _))
        {
            read.TryFail(exception);
        }
    }
}
