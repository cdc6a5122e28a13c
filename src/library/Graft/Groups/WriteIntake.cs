using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Accepts commands for a group's log from any thread, and limits their total size until they are appended.
/// </summary>
internal sealed class WriteIntake : IResumingGroup
{
    /// <summary>The retry delay suggested to a caller that was rejected because of overload.</summary>
    internal static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(50);

    private readonly GroupServices _services;
    private readonly GroupSettings _settings;
    private readonly PublishedView _view;
    private readonly BatchWindow _window;
    private readonly GroupMeters _meters;
    private readonly GroupInbox _inbox;

    // Null if the state machine accepts arbitrary bytes.
    private readonly ICommandGate? _commands;
    private readonly PendingWritePool _pool;
    private readonly List<PendingWrite> _prompt = [];
    private long _queuedBytes;
    private bool _isDraining;

    internal WriteIntake(
        GroupServices services,
        GroupSettings settings,
        PublishedView view,
        BatchWindow window,
        GroupMeters meters,
        GroupInbox inbox,
        ICommandGate? commands,
        WriteOrigin origin
    )
    {
        _pool = new PendingWritePool { Origin = origin.Value };
        (_services, _settings, _view, _window, _meters, _inbox, _commands) = (
            services,
            settings,
            view,
            window,
            meters,
            inbox,
            commands
        );
    }

    internal WriteOrigin Origin => new(_pool.Origin);

    /// <summary>The total size of the commands that have not been appended to a log yet.</summary>
    internal long QueuedBytes => Interlocked.Read(ref _queuedBytes);

    /// <summary>
    /// Whether writes have arrived since the last turn began, and nothing else will trigger the next turn.
    /// </summary>
    internal bool WantsTurn => !_window.IsTurnExpectedSoon && _inbox.HasWrites;

    bool IResumingGroup.IsWaitingForResumer { get; set; }

    /// <summary>Accepts a command for the log.</summary>
    /// <remarks>
    /// The group takes ownership of the command's bytes. They may still be written to the log after a cancellation, so
    /// the caller must not modify them even then.
    /// </remarks>
    /// <exception cref="RejectedException">The command could not be queued, and had no effect.</exception>
    internal ValueTask<WriteResult> WriteAsync(
        WriteForm form,
        ReadOnlyMemory<byte> command,
        in WriteOptions options,
        CancellationToken cancellation,
        byte hops = 0
    )
    {
        // Commands may be waiting for a contract, so their limits must not keep it out.
        bool isContract = form is ContractCommand.Form or ContractCommand.LeaderForm;
        if (!isContract || command.Length > _settings.ContractBytesMax)
        {
            ThrowIfTooLarge(command);
        }

        // Check before counting the bytes, because nothing would subtract them again.
        cancellation.ThrowIfCancellationRequested();
        _inbox.ThrowIfClosed();
        if (Volatile.Read(ref _isDraining) && hops == 0)
        {
            throw new RejectedException(RejectReason.Stopping, "This node is stopping.");
        }

        TimeSpan timeout = options.Timeout > TimeSpan.Zero ? options.Timeout : _settings.DefaultTimeout;
        if (LacksVoters && AwaitsVoters(form, command, options))
        {
            return WriteOnceFormedAsync(form, command, options, _services.Clock.Now + timeout, hops, cancellation);
        }

        if (Interlocked.Add(ref _queuedBytes, command.Length + 1) > _settings.QueuedBytesMax && !isContract)
        {
            Interlocked.Add(ref _queuedBytes, -(command.Length + 1));
            ReportOverload();
            throw new OverloadedException(
                $"The write queue of {_settings.Group} is full (limit: {_settings.QueuedBytesMax} bytes).",
                RetryAfter
            );
        }

        PendingWrite write = _pool.Rent();
        Instant now = _services.Clock.Now;
        write.Begin(form, command, options, now + timeout, hops);
        if (options.RequestDigest != 0 && _commands is not IComparingGate { ComparesRequests: true })
        {
            // The leader may be too old to parse a forwarded digest.
            write.Options = options with { RequestDigest = 0 };
        }

        write.NeedsValidation =
            form == WriteForm.Command
            && _commands is not null
            && (_commands is IMarkingGate gate ? !gate.IsMarked(command.Span) : _view.Now.Role != Role.Leader);
        _meters.Begin(write);
        ValueTask<WriteResult> task = write.Task;
        write.ListenTo(cancellation);
        Offer(write, now);
        return task;
    }

    private void ThrowIfTooLarge(ReadOnlyMemory<byte> command)
    {
        if (command.Length > _settings.CommandBytesMax)
        {
            throw new RejectedException(
                RejectReason.TooLarge,
                $"The command is {command.Length} bytes, but the limit for {_settings.Group} is "
                    + $"{_settings.CommandBytesMax} bytes. Split it into smaller commands."
            );
        }
    }

    /// <summary>Whether a new cluster is still waiting for a majority of its expected voters.</summary>
    internal bool LacksVoters => _settings.Formation?.Admits(_view.Now.Membership) == false;

    // A client's session waits like its commands. The nodes need their own sessions for the setup.
    private bool AwaitsVoters(WriteForm form, ReadOnlyMemory<byte> command, in WriteOptions options) =>
        form == WriteForm.OpenSession
            ? options.Sequence != 0 && options.Sequence != Origin.Nodes
            : form == WriteForm.Command && (_commands as ISetupGate)?.IsSetup(command) != true;

    private async ValueTask<WriteResult> WriteOnceFormedAsync(
        WriteForm form,
        ReadOnlyMemory<byte> command,
        WriteOptions options,
        Instant deadline,
        byte hops,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();
        while (LacksVoters)
        {
            // Give up early enough for a remote caller to receive the reason.
            _inbox.ThrowIfClosed();
            if (options.IsNeverHeld || _services.Clock.Now + (2 * RetryAfter) >= deadline)
            {
                throw new RejectedException(RejectReason.NoQuorum, _settings.Formation!.Explain(_settings.Group));
            }

            await Task.Delay(RetryAfter, _services.Clock.Time, cancellation);
        }

        options = options with { Timeout = WaitTime.Clamp(deadline - _services.Clock.Now) };
        return await WriteAsync(form, command, options, cancellation, hops);
    }

    private void Offer(PendingWrite write, Instant now)
    {
        CallerResumer? resumer = _services.Resumer;

        // The second write of a pair starts the turn, so that one batch has both.
        bool awaitsSecond = write.Options is { Pair: not null, IsSecond: false };
        if (!TryEnqueue(write) || awaitsSecond || resumer?.TryCollect(write, this, now) == true || !NeedsTurn())
        {
            return;
        }

        // No turn is due and the caller's thread would only wait, so run the group's turn on this thread.
        using (InlineWork.Gather())
        {
            _inbox.Schedule();
        }

        resumer?.ExcludeSubmission(now);
    }

    /// <summary>Completes a write whose entry was applied. Must be followed by <see cref="ResumeCallers"/>.</summary>
    internal void Complete(PendingWrite write, in WriteResult result)
    {
        if (write.CompleteThrough(_services.Resumer, result))
        {
            _prompt.Add(write);
        }
    }

    /// <summary>Resumes the prompt callers of the writes that were completed.</summary>
    /// <param name="work">The applied entries.</param>
    internal void ResumeCallers(ApplyWork work)
    {
        if (_prompt.Count == 0)
        {
            _window.StopAwaitingCallers(work.Last);
            return;
        }

        _window.RecordApply(_services.Clock.Now - _services.Clock.At(work.BegunAt));
        _services.Resumer!.ResumeTogether(_prompt, this);
        _prompt.Clear();
    }

    void IResumingGroup.EndResuming()
    {
        _window.StopAwaitingCallers();
        _inbox.Schedule();
    }

    /// <summary>Creates a write without a caller, which the leader puts into its queue itself.</summary>
    internal PendingWrite CreateInternal(byte[] command, Instant now)
    {
        Interlocked.Add(ref _queuedBytes, command.Length + 1);
        PendingWrite write = _pool.Rent();
        write.Begin(WriteForm.Command, command, default, now + _settings.DefaultTimeout, hops: 0);
        write.NeedsValidation = false;
        write.Release();
        return write;
    }

    /// <summary>Submits an internal write without waiting for the result.</summary>
    internal void Submit(WriteForm form, byte[] command, WriteOptions options) =>
        _services.Scheduler.Start(() => _ = SubmitAsync(form, command, options));

    private async Task SubmitAsync(WriteForm form, byte[] command, WriteOptions options)
    {
        try
        {
            await WriteAsync(form, command, options, CancellationToken.None);
        }
        catch (GraftException)
        {
            // Safe to ignore: the need for this write will arise again.
        }
    }

    /// <summary>
    /// Validates a command created by another process, if this node is the leader and will propose the command, or if
    /// the gate requires its marker.
    /// </summary>
    /// <returns>The bytes to propose.</returns>
    /// <exception cref="RejectedException">The state machine cannot read the command.</exception>
    internal ReadOnlyMemory<byte> Admit(ReadOnlyMemory<byte> command) =>
        _commands is { } known
        && command.Length <= _settings.CommandBytesMax
        && (_view.Now.Role == Role.Leader || known is IMarkingGate { RequiresMarker: true })
            ? known.Admit(command)
            : command;

    /// <summary>Returns the digest of a numbered command's request, or zero if it isn't compared.</summary>
    /// <remarks>A node never reuses its own numbers, so a write without a key needs no digest.</remarks>
    internal ulong DigestOf(PendingWrite write) =>
        Origin.IsOfNodes(write.Options.Session) || _commands is not IComparingGate { ComparesRequests: true } gate ? 0
        : write.Options.RequestDigest != 0 ? write.Options.RequestDigest
        : gate.DigestOf(write.Command);

    /// <inheritdoc cref="IMarkingGate.Unmark"/>
    internal ReadOnlyMemory<byte> Unmark(ReadOnlyMemory<byte> command) =>
        _commands is IMarkingGate gate ? gate.Unmark(command) : command;

    /// <summary>
    /// Validates a command that arrived before this node became leader. Called just before proposing the command.
    /// </summary>
    /// <returns>The rejection, or null if the command may be appended.</returns>
    internal RejectedException? ValidateBeforeProposal(PendingWrite write)
    {
        if (!write.NeedsValidation)
        {
            return null;
        }

        try
        {
            ReadOnlyMemory<byte> admitted = _commands!.Admit(write.Command);
            ThrowIfTooLarge(admitted);
            ReleaseBytes(write.Command.Length - admitted.Length);
            (write.Command, write.NeedsValidation) = (admitted, false);
            return null;
        }
        catch (RejectedException rejection)
        {
            return rejection;
        }
#pragma warning disable CA1031 // The gate may be application code, and must not fail the group's turn.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            return new RejectedException(
                RejectReason.Malformed,
                $"The state machine failed to validate the command. {failure.Message}"
            );
        }
    }

    /// <summary>Requeues a write that was being forwarded, because this node has since become leader.</summary>
    /// <param name="write">The write.</param>
    /// <param name="options">The options, including the sequence number that the write was sent with, if any.</param>
    /// <param name="isInDoubt">Whether another node may have received the write.</param>
    internal void Resubmit(PendingWrite write, in WriteOptions options, bool isInDoubt)
    {
        (write.Options, write.IsInDoubt) = (options, isInDoubt);
        if (TryEnqueue(write) && NeedsTurn())
        {
            _inbox.Schedule();
        }
    }

    private bool TryEnqueue(PendingWrite write)
    {
        if (_inbox.TryAddQuietly(write) is { } ended)
        {
            Refuse(write, new RejectedException(RejectReason.Stopping, ended));
            return false;
        }

        return true;
    }

    private bool NeedsTurn()
    {
        // While a batch is in flight, committing that batch triggers the next turn. With the barrier, either we see
        // that the batch has finished, or the turn that finishes the batch (which clears the flag first) sees this
        // write.
        Interlocked.MemoryBarrier();
        return !_window.IsTurnExpectedSoon;
    }

    /// <summary>Stops accepting writes from local callers.</summary>
    internal void BeginDraining() => Volatile.Write(ref _isDraining, true);

    /// <summary>Fails a write that never reached the log.</summary>
    internal void Refuse(PendingWrite write, Exception exception)
    {
        Fail(write, exception);
        Drop(write);
    }

    /// <summary>
    /// Fails a write. A rejection becomes an unknown outcome if an earlier attempt may have succeeded.
    /// </summary>
    internal static void Fail(PendingWrite write, Exception exception)
    {
        // This attempt's result is not conclusive if another node may have received an earlier attempt, unless a fence
        // or another request has used up the sequence number.
        bool isOfAttempt =
            exception
            is SessionExpiredException
                or RejectedException { Reason: not (RejectReason.Fenced or RejectReason.KeyReused) };
        write.TryFail(
            write.IsInDoubt && isOfAttempt && !Planted.DoubtForgotten
                ? new UnknownOutcomeException(
                    $"{exception.Message} An earlier attempt may have been committed, so the outcome is unknown.",
                    write.Id
                )
                : exception
        );
    }

    /// <summary>Releases a command that never reached this group's log.</summary>
    internal void Drop(PendingWrite write)
    {
        ReleaseBytes(Planted.QueuedBytesLeak ? 0 : write.Command.Length + 1);
        write.Release();
    }

    /// <summary>Subtracts the size of commands that have left the queue.</summary>
    internal void ReleaseBytes(int bytes) => Interlocked.Add(ref _queuedBytes, -bytes);

    /// <summary>
    /// Reports to metrics and the host's log that writes are being rejected because of overload. Thread-safe.
    /// </summary>
    internal void ReportOverload()
    {
        _meters.Node.Overloads.Count(_meters.Tag);
        _services.Events?.Overloaded(_settings.Group, QueuedBytes);
    }
}
