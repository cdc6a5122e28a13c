namespace Graft.Run.Files;

/// <summary>Sends an application's transactions to the log. Thread-safe.</summary>
/// <param name="writer">The group that runs a <see cref="PageStateMachine"/>.</param>
/// <param name="time">The clock.</param>
internal sealed class PageLog(IPageWriter writer, TimeProvider time)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(20);

    private readonly Lock _gate = new();
    private readonly SpaceRequests _space = new(time);

    // The number of commands that may still change the tree. Each run has a log of its own.
    private int _undecided;

    internal IPageWriter Writer => writer;

    /// <inheritdoc cref="PageRun.FreeSpace"/>
    internal Func<SpaceShortage, ValueTask<bool>>? FreeSpace { get; set; }

    /// <summary>Begins a run, which fences off further commands from earlier runs on any node.</summary>
    /// <param name="cancellation">Canceled when this node loses leadership.</param>
    /// <returns>The run. The application may now be started on files created by <see cref="PageSource"/>.</returns>
    /// <inheritdoc cref="GraftGroup.WriteAsync" path="/exception"/>
    internal async ValueTask<PageRun> BeginRunAsync(CancellationToken cancellation)
    {
        WriteResult begun = await writer.WriteAsync(PageCommand.BeginRun, cancellation);
        return new PageRun(new PageLog(writer, time), begun.Index.Value, cancellation);
    }

    /// <summary>Migrates the replicas to the tree, unless they have been migrated. A run may be in progress.</summary>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>The outcome. <see cref="PageOutcome.RunIsOver"/> means that the outcome is unknown.</returns>
    internal ValueTask<(PageOutcome Outcome, string Reason)> SwitchAsync(CancellationToken cancellation) =>
        SendAsync(PageCommand.Switch, cancellation);

    /// <summary>Sends a command, retrying transient rejections until there is an outcome.</summary>
    internal async ValueTask<(PageOutcome Outcome, string Reason)> SendAsync(
        ReadOnlyMemory<byte> command,
        CancellationToken cancellation
    )
    {
        BatchOutcome sent = await SendBatchAsync(command, commit: null, cancellation);
        return (sent.Outcome, sent.Reason);
    }

    /// <summary>Like <see cref="SendAsync"/>, and may send a transaction right behind the command.</summary>
    /// <remarks>
    /// The transaction must not be applied if the command is refused. If no other command of the run is undecided, the
    /// replica has the state that the command will meet, so the command can be validated before it is sent. The start
    /// or end of a run may still come first, but the transaction is then refused too.
    /// </remarks>
    internal async ValueTask<BatchOutcome> SendBatchAsync(
        ReadOnlyMemory<byte> command,
        WaitingCommit? commit,
        CancellationToken cancellation
    )
    {
        for (bool isRetry = false; ; isRetry = true)
        {
            int freed = _space.Count;
            BatchOutcome outcome = await SendWithoutFreeingAsync(command, isRetry ? null : commit, cancellation);
            if (isRetry && outcome.Outcome == PageOutcome.Done)
            {
                _space.OnAccepted();
            }

            // Commands that were in flight together need the space only once.
            if (
                !outcome.IsDiskFull
                || FreeSpace is not { } free
                || (
                    freed == _space.Count
                    && !await _space.RequestAsync(free, ShortageOf(outcome, command), cancellation)
                )
            )
            {
                return outcome;
            }
        }
    }

    /// <summary>Like <see cref="SendBatchAsync"/>, but never calls <see cref="FreeSpace"/>.</summary>
    internal async ValueTask<BatchOutcome> SendWithoutFreeingAsync(
        ReadOnlyMemory<byte> command,
        WaitingCommit? commit,
        CancellationToken cancellation
    )
    {
        (Task<WriteResult>? first, Task<WriteResult>? second) = (null, null);
        lock (_gate)
        {
            if (++_undecided == 1 && commit?.MayFollow(command) == true)
            {
                (first, second) = writer.WritePair(command, commit.Command, cancellation);
            }
        }

        commit?.Outcome = second is null ? null : await ReadSecondAsync(second);
        BatchOutcome outcome = await RetryAsync(command, first, cancellation);

        // A command with an unknown outcome may still be applied.
        bool isKnown = outcome.Outcome != PageOutcome.RunIsOver && commit?.Outcome?.Outcome != PageOutcome.RunIsOver;
        lock (_gate)
        {
            _undecided -= isKnown ? 1 : 0;
        }

        return outcome;
    }

    private static SpaceShortage ShortageOf(in BatchOutcome rejected, ReadOnlyMemory<byte> command) =>
        new(rejected.ExcessBytes, TreeBatchReader.IsBatch(command.Span) ? TreeBatchReader.LengthOf(command.Span) : 0);

    // Returns null if the command is not in the log.
    private static async Task<BatchOutcome?> ReadSecondAsync(Task<WriteResult> written)
    {
        try
        {
            return Read(await written);
        }
        catch (RejectedException)
        {
            return null;
        }
        catch (Exception exception)
            when (exception is GraftException or ApplyHaltedException or OperationCanceledException)
        {
            return new BatchOutcome(PageOutcome.RunIsOver, 0, exception.Message, 0);
        }
    }

    private async ValueTask<BatchOutcome> RetryAsync(
        ReadOnlyMemory<byte> command,
        Task<WriteResult>? attempt,
        CancellationToken cancellation
    )
    {
        for (; ; attempt = null)
        {
            TimeSpan pause = RetryPause;
            try
            {
                return Read(attempt is null ? await writer.WriteAsync(command, cancellation) : await attempt);
            }
            catch (OverloadedException overloaded)
            {
                pause = overloaded.RetryAfter;
            }
            catch (RejectedException rejection)
                when (rejection.Reason is RejectReason.DiskFull or RejectReason.TooLarge)
            {
                return new BatchOutcome(PageOutcome.Refused, 0, rejection.Message, 0)
                {
                    IsDiskFull = rejection.Reason == RejectReason.DiskFull,
                    ExcessBytes = rejection.ExcessBytes,
                };
            }
            catch (RejectedException rejection) when (rejection.Reason == RejectReason.NotLeader && writer.IsLeader)
            {
                // A leadership transfer is in progress and may yet fail. The command is not in the log, so retry.
            }
            catch (Exception exception)
                when (exception is GraftException or ApplyHaltedException or OperationCanceledException)
            {
                return new BatchOutcome(PageOutcome.RunIsOver, 0, exception.Message, 0);
            }

            try
            {
                await Task.Delay(pause, time, cancellation);
            }
            catch (OperationCanceledException exception)
            {
                return new BatchOutcome(PageOutcome.RunIsOver, 0, exception.Message, 0);
            }
        }
    }

    /// <summary>Ends a run through whichever node is the leader.</summary>
    internal async ValueTask<PageOutcome> EndRunAsync(ulong run, CancellationToken cancellation)
    {
        ReadOnlyMemory<byte> command = PageCommand.EndRun(run);
        try
        {
            while (true)
            {
                TimeSpan pause = RetryPause;
                try
                {
                    return Read(await writer.ForwardAsync(command, cancellation)).Outcome;
                }
                catch (OverloadedException overloaded)
                {
                    pause = overloaded.RetryAfter;
                }
                catch (UnknownOutcomeException)
                {
                    // EndRun is idempotent, so retry.
                }
                catch (RejectedException rejection)
                    when (rejection.Reason
                            is RejectReason.NotLeader
                                or RejectReason.NoLeader
                                or RejectReason.NoQuorum
                                or RejectReason.TimedOut
                                or RejectReason.Superseded
                                or RejectReason.DiskFull
                    )
                {
                    // The cluster has no leader yet, or cannot accept writes. Retry.
                }

                await Task.Delay(pause, time, cancellation);
            }
        }
        catch (Exception exception) when (exception is GraftException or OperationCanceledException)
        {
            return PageOutcome.RunIsOver;
        }
    }

    private static BatchOutcome Read(WriteResult written)
    {
        var result = PageAnswer.Read(written.Answer.Span);
        return new BatchOutcome(
            result.Verdict switch
            {
                PageVerdict.Done => PageOutcome.Done,
                PageVerdict.RunIsOver => PageOutcome.RunIsOver,
                _ => PageOutcome.Refused,
            },
            result.Position,
            result.Reason,
            written.Index.Value
        );
    }
}
