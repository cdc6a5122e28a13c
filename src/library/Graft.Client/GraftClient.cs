using Graft.Consensus;
using Graft.Network;

namespace Graft.Client;

/// <summary>
/// A client for one group of a cluster. It discovers and follows the leader, and retries when that is safe.
/// Thread-safe.
/// </summary>
/// <remarks>
/// A write has one of three outcomes: the write succeeds and returns a result; the write is rejected and has no effect;
/// or the outcome is unknown, and <see cref="ResolveAsync"/> determines it. Every call completes within its timeout. A
/// timeout that is negative or above <see cref="TimeoutMax"/> throws an <see cref="ArgumentOutOfRangeException"/>, and
/// a call on a disposed client throws an <see cref="ObjectDisposedException"/>. In both cases nothing is sent.
/// </remarks>
public sealed class GraftClient : IAsyncDisposable
{
    /// <summary>The maximum timeout of a call: one day.</summary>
    public static readonly TimeSpan TimeoutMax = TimeSpan.FromDays(1);

    // The maximum size of a write request, excluding the command.
    private const int HeaderBytesMax = 64;

    private static readonly TimeSpan SynchronousCloseTimeout = TimeSpan.FromSeconds(1);

    private readonly ClientOptions _options;
    private readonly TimeProvider _time;
    private readonly Nodes _nodes;
    private readonly LeaderCalls _leader;
    private readonly ReadCalls _reads;
    private readonly PerCallMode<ClientSession> _sessions;
    private int _hasWritten;

    /// <summary>Creates a client. No connection is opened until the first call.</summary>
    /// <param name="options">The client's options.</param>
    /// <param name="seams">The client's dependencies, or null for the real network and clock.</param>
    /// <exception cref="ArgumentException">An option is out of range. The message names the option.</exception>
    public GraftClient(ClientOptions options, ClientSeams? seams = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        seams ??= ClientSeams.OfMachine();
        seams = seams with { Time = ClientTime.Of(seams.Time) };
        (_options, _time) = (options, seams.Time);
        _nodes = new Nodes(options, seams);
        _leader = new LeaderCalls(options, _time, _nodes);
        _reads = new ReadCalls(options, _nodes, _leader);
        _sessions = new(() => new ClientSession(options, _time, _nodes, _leader));
        Roster = new Roster(
            (method, body, timeout, cancellation) => SendOnceAsync(method, body, timeout, cancellation),
            _time
        );
    }

    /// <summary>
    /// Gets the membership client, which lists the members as the leader sees them, and plans and applies membership
    /// changes. Membership calls go through this client, with the same timeouts.
    /// </summary>
    public Roster Roster { get; }

    /// <summary>Gets the ID of the cluster. Zero until a node has responded, unless the options specify one.</summary>
    public ClusterId Cluster => _nodes.Cluster;

    /// <summary>Gets the ID of the group. For a named database, it is zero until a node has responded.</summary>
    public GroupId Group => _nodes.Group.Id;

    /// <inheritdoc cref="GroupBinding.IsDropped"/>
    internal bool IsDropped => _nodes.Group.IsDropped;

    /// <inheritdoc cref="Nodes.IsReplaced"/>
    internal bool IsReplaced => _nodes.IsReplaced;

    /// <summary>
    /// Replicates a command and returns the state machine's result. The command is applied at most once, even if the
    /// client has to resend the request.
    /// </summary>
    /// <remarks>A client has at most 1,024 writes in flight. Further writes wait, within their timeout.</remarks>
    /// <param name="command">
    /// The command, which must not be modified until the call completes. A command larger than the nodes'
    /// <c>NodeOptions.CommandBytesMax</c> is rejected.
    /// </param>
    /// <param name="timeout">
    /// The timeout for the whole call, at most <see cref="TimeoutMax"/>, or zero for the default.
    /// </param>
    /// <param name="cancellation">Cancels the wait, but not the command.</param>
    /// <returns>The result and the command's log index.</returns>
    /// <exception cref="RejectedException">
    /// The command had no effect and never will. An <see cref="OverloadedException"/> indicates when to retry.
    /// </exception>
    /// <exception cref="UnknownOutcomeException">
    /// The command may or may not take effect. Use <see cref="ResolveAsync"/> to find out.
    /// </exception>
    /// <exception cref="OperationCanceledException">
    /// The wait was canceled, and the command's outcome is unknown. With
    /// <see cref="ClientOptions.SettlesCancelledWrites"/>, the command had no effect and never will.
    /// </exception>
    public async ValueTask<WriteResult> WriteAsync(
        ReadOnlyMemory<byte> command,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        Deadline deadline = Begin(timeout, cancellation);
        if (command.Length > WireLimits.CallBodyBytesMax - HeaderBytesMax)
        {
            throw new RejectedException(
                RejectReason.TooLarge,
                $"The command is {command.Length} bytes, which exceeds the limit of "
                    + $"{WireLimits.CallBodyBytesMax - HeaderBytesMax} bytes. Split it into smaller commands."
            );
        }

        // Many clients write only once, so the first write uses a single-write session, which saves the request that
        // opens a session. A regular session is opened for the second write.
        if (
            Interlocked.Exchange(ref _hasWritten, 1) == 0
            && await NameSingleAsync(deadline, cancellation) is { } single
        )
        {
            try
            {
                return await WriteAsync(single, command, deadline, cancellation);
            }
            catch (RejectedException full) when (full.Reason == RejectReason.SessionExpired && !deadline.IsOver)
            {
                // A rejection means that the write had no effect, so retry with a regular session. Either the group has
                // reached the limit of single-write sessions, or our estimate of the group's session clock was wrong.
            }
        }

        ClientSession session = _sessions.Current;
        while (true)
        {
            WriteOptions numbered = await session.NumberAsync(deadline, cancellation);
            bool isUnresolved = false;
            try
            {
                return await WriteAsync(numbered, command, deadline, cancellation);
            }
            catch (RejectedException expired) when (expired.Reason == RejectReason.SessionExpired && !deadline.IsOver)
            {
                // A rejection means that the write had no effect, so retry in a new session.
                session.Forget(numbered.Session);
            }
            catch (UnknownOutcomeException)
            {
                isUnresolved = true;
                throw;
            }
            finally
            {
                session.Release(numbered, isUnresolved);
            }
        }
    }

    /// <summary>
    /// Resolves a write whose outcome is unknown. The result is final: a write that has not been applied yet is fenced,
    /// and will never be applied.
    /// </summary>
    /// <param name="write">
    /// The value of <see cref="UnknownOutcomeException.Write"/>. A client can resolve only writes that have a session
    /// sequence number.
    /// </param>
    /// <param name="timeout">The timeout for the whole call, or zero for the default.</param>
    /// <param name="cancellation">
    /// Cancels the wait. The write may have been settled anyway; call again to find out.
    /// </param>
    /// <returns>The write's result, if the write was applied.</returns>
    /// <exception cref="RejectedException">The write did not take effect and never will.</exception>
    /// <exception cref="UnknownOutcomeException">
    /// The outcome could not be determined in time, so retry. If the session has expired or the write has no sequence
    /// number, the outcome can never be determined.
    /// </exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public async ValueTask<WriteResult> ResolveAsync(
        WriteId write,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        Deadline deadline = Begin(timeout, cancellation);
        if (write.Session == 0)
        {
            throw new UnknownOutcomeException(
                "The outcome of the write cannot be determined, because the write has no session sequence number.",
                write
            );
        }

        var name = new WriteOptions { Session = write.Session, Sequence = write.Sequence };
        try
        {
            WriteResult result = await SendAsync(WriteForm.Fence, name, default, deadline, cancellation);
            ReleaseResolved(name);
            return result;
        }
        catch (RejectedException fenced) when (fenced.Reason == RejectReason.Fenced || Planted.UnansweredMeansNever)
        {
            ReleaseResolved(name);
            if (WriteOrigin.Of(Cluster, Group).IsForeignSingle(write.Session))
            {
                throw UnknownOutcomeException.OfOtherOrigin(write);
            }

            throw;
        }
        catch (RejectedException expired) when (expired.Reason == RejectReason.SessionExpired)
        {
            throw UnknownOutcomeException.OfExpiredSession(write);
        }
        catch (RejectedException rejected)
        {
            // Only the fence request was rejected. The write's outcome is still unknown.
            throw new UnknownOutcomeException(
                "The outcome of the write is still unknown, because the request to resolve it failed. "
                    + $"{rejected.Message}",
                write
            );
        }
    }

    /// <summary>
    /// Queries the state machine on any node that responds, once that node's state meets the requested consistency. A
    /// query never changes the state.
    /// </summary>
    /// <param name="query">The query.</param>
    /// <param name="consistency">The read consistency. Linearizable by default.</param>
    /// <param name="timeout">The timeout for the whole call, or zero for the default.</param>
    /// <param name="cancellation">Cancels the query.</param>
    /// <exception cref="ReadFailedException">No node could reach the requested consistency in time.</exception>
    /// <exception cref="QueryFailedException">The state machine rejected the query.</exception>
    /// <exception cref="RejectedException">
    /// The group rejected the request, or only nodes of another cluster responded. An <see cref="OverloadedException"/>
    /// indicates when to retry.
    /// </exception>
    /// <exception cref="OperationCanceledException">The call was canceled.</exception>
    public ValueTask<QueryResult> QueryAsync(
        ReadOnlyMemory<byte> query,
        ReadConsistency consistency = default,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    ) => _reads.ReadAsync(new ReadCall(consistency, query), Begin(timeout, cancellation), cancellation);

    /// <summary>Like <see cref="QueryAsync"/>, for an encoded <c>RemoteCall</c> of a SQL client.</summary>
    internal ValueTask<QueryResult> CallSqlAsync(
        ReadOnlyMemory<byte> call,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellation
    ) => _reads.ReadAsync(new ReadCall(consistency, call) { IsSql = true }, Begin(timeout, cancellation), cancellation);

    /// <summary>
    /// Waits until the group has a leader that is confirmed by a quorum, and a node has applied everything committed by
    /// then.
    /// </summary>
    /// <param name="timeout">The timeout for the whole call, or zero for the default.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="ReadFailedException">The group did not become ready in time.</exception>
    /// <exception cref="RejectedException">
    /// Only nodes of another cluster responded, or the last node tried is overloaded
    /// (<see cref="OverloadedException"/>).
    /// </exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public async ValueTask WaitUntilReadyAsync(TimeSpan timeout = default, CancellationToken cancellation = default)
    {
        CallerContext.Leave();
        await _reads.ReadAsync(
            new ReadCall(ReadConsistency.Linearizable, null),
            Begin(timeout, cancellation),
            cancellation
        );
    }

    /// <summary>
    /// Returns the group's leader, members and addresses as known to a responding node. The result is a hint, and is
    /// not confirmed by a quorum.
    /// </summary>
    /// <param name="timeout">The timeout for the whole call, or zero for the default.</param>
    /// <param name="cancellation">Cancels the call.</param>
    /// <exception cref="ReadFailedException">No node responded in time.</exception>
    /// <exception cref="RejectedException">Only nodes of another cluster responded.</exception>
    /// <exception cref="OperationCanceledException">The call was canceled.</exception>
    public async ValueTask<GroupInfo> DescribeAsync(
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        Deadline deadline = Begin(timeout, cancellation);
        BackOff pause = _nodes.NewBackOff();
        while (!deadline.IsOver && !_nodes.IsDisposed)
        {
            if ((await _leader.DiscoverAsync(deadline, cancellation))?.Info is { } info)
            {
                return info;
            }

            _leader.ThrowIfForeign();
            if (_leader.IsOutageTooLong(deadline))
            {
                break;
            }

            await deadline.PauseAsync(_nodes.NextDelay(pause), cancellation);
        }

        throw new ReadFailedException(
            RejectReason.TimedOut,
            $"Timed out waiting for a node to describe {_nodes.Group}. {_leader.Why}"
        )
        {
            LastError = _leader.Why,
        };
    }

    /// <summary>Returns the error of each node whose last connection attempt failed.</summary>
    internal IOException[] ListConnectErrors() => _nodes.Failures();

    /// <summary>
    /// Changes the membership. The client does not retry a request that may have taken effect, so after an unknown
    /// outcome, check the current membership with <see cref="DescribeAsync"/>.
    /// </summary>
    /// <param name="change">The change to make.</param>
    /// <param name="expected">
    /// The index of the configuration that the change is based on. The change is rejected if the configuration has
    /// changed since.
    /// </param>
    /// <param name="timeout">
    /// The timeout for the whole call, including a learner's catch-up, or zero for the default.
    /// </param>
    /// <param name="cancellation">Cancels the wait, but not the change.</param>
    /// <returns>The index of the new configuration, which is committed and not joint.</returns>
    /// <exception cref="MembershipRefusedException">
    /// The change was not started. The code and message give the reason.
    /// </exception>
    /// <exception cref="RejectedException">
    /// No leader accepted the change in time. The change was not started.
    /// </exception>
    /// <exception cref="UnknownOutcomeException">The change may have been started.</exception>
    /// <exception cref="OperationCanceledException">The wait was canceled. The change's outcome is unknown.</exception>
    public async ValueTask<LogIndex> ChangeMembersAsync(
        MembershipChange change,
        LogIndex? expected = null,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(change);
        return (await Roster.ChangeAsync(new MembersRequest(change, expected), timeout, cancellation)).Index;
    }

    /// <summary>
    /// Transfers leadership. As with a membership change, the client does not retry a request that may have taken
    /// effect.
    /// </summary>
    /// <param name="target">The new leader, or null to let the current leader choose.</param>
    /// <param name="timeout">The timeout for the whole call, or zero for the default.</param>
    /// <param name="cancellation">Cancels the wait, but not the transfer.</param>
    /// <exception cref="RejectedException">
    /// The transfer was not started, or failed (<see cref="RejectReason.TransferFailed"/>). The message gives the
    /// reason. The target may still become leader later.
    /// </exception>
    /// <exception cref="UnknownOutcomeException">The transfer may have been started.</exception>
    /// <exception cref="OperationCanceledException">
    /// The wait was canceled. The transfer's outcome is unknown.
    /// </exception>
    public async ValueTask TransferLeadershipAsync(
        NodeId? target = null,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        WriteResult result = await SendOnceAsync(
            CallMethod.Transfer,
            new TransferCall(target).Encode(),
            timeout,
            cancellation
        );
        if (!TransferReply.TryRead(result.Answer.Span, out TransferResult transfer))
        {
            throw new UnknownOutcomeException(
                $"The leader's response is not a leadership transfer result {StableText.UnknownFormat}.",
                default
            );
        }

        if (transfer.Outcome != TransferOutcome.Succeeded)
        {
            string reason = transfer.Outcome switch
            {
                TransferOutcome.TimedOut => "it timed out. Check that the target is running and up to date",
                TransferOutcome.AnotherLeads => "another node became the leader",
                TransferOutcome.NobodyLeads => "the leader stepped down, and no new leader is known yet",
                _ => "the leader stopped before it learned the result. Check which node leads now",
            };
            throw new RejectedException(
                RejectReason.TransferFailed,
                $"The leadership transfer to {transfer.Target} did not complete: {reason}."
            );
        }
    }

    /// <summary>
    /// Makes all nodes skip an entry at which they have halted, such as an entry that crashes the process when applied.
    /// </summary>
    /// <param name="entry">The entry's index.</param>
    /// <param name="timeout">
    /// The timeout for the whole call, at most <see cref="TimeoutMax"/>, or zero for the default.
    /// </param>
    /// <param name="cancellation">Cancels the wait, but not the skip.</param>
    /// <returns>The log index of the skip command.</returns>
    /// <exception cref="RejectedException">
    /// The entry was not skipped. With <see cref="RejectReason.SkipRefused"/>, the leader is not halted at that entry,
    /// or another node got past the entry.
    /// </exception>
    /// <exception cref="UnknownOutcomeException">The entry may still be skipped. Retrying is safe.</exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public async Task<LogIndex> SkipAsync(
        LogIndex entry,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        return (
            await SendOnceAsync(
                CallMethod.Write,
                new WriteCall(WriteForm.SkipEntry, default, new SkipCommand(entry).Encode()).Encode(),
                timeout,
                cancellation
            )
        ).Index;
    }

    /// <summary>
    /// Closes the session and all connections. Pending calls fail as they do on a lost connection. Repeated calls do
    /// nothing.
    /// </summary>
    /// <remarks>
    /// The session is left open while a write's outcome is unknown, so that the write can still be resolved, even
    /// through another client, until the session expires.
    /// </remarks>
    public async ValueTask DisposeAsync()
    {
        CallerContext.Leave();
        if (_nodes.IsDisposed)
        {
            return;
        }

        _nodes.IsDisposed = true;
        TimeSpan timeout = BlockingContext.IsCurrent ? SynchronousCloseTimeout : Timeout.InfiniteTimeSpan;
        try
        {
            await CloseAsync().WaitAsync(timeout, _time, CancellationToken.None);
        }
        catch (TimeoutException)
        {
            // Closing the sockets of asynchronous calls needs the thread pool, and continues in the background.
        }
    }

    private async Task CloseAsync()
    {
        await _sessions.ForBothAsync(static session => session.DisposeAsync());
        await _nodes.DisposeAsync();
    }

    // A session ignores the writes of other sessions.
    private void ReleaseResolved(in WriteOptions write)
    {
        _sessions.Synchronous.Release(write, isUnresolved: false);
        _sessions.Asynchronous.Release(write, isUnresolved: false);
    }

    // Assigns the ID of a single-write session, or returns null if a regular session is needed. The session must
    // outlive all attempts, or the last attempts would be rejected.
    private async ValueTask<WriteOptions?> NameSingleAsync(Deadline deadline, CancellationToken cancellation)
    {
        TimeSpan lifetime =
            _options.SessionLifetime < SingleWrite.LifetimeMax / 2
                ? _options.SessionLifetime
                : SingleWrite.LifetimeMax / 2;
        if (lifetime / 2 < deadline.Left)
        {
            return null;
        }

        if (!_nodes.HasLearned)
        {
            await _leader.DiscoverAsync(deadline, cancellation);
        }

        return _nodes.CreateSingleWriteId(lifetime);
    }

    private async ValueTask<WriteResult> WriteAsync(
        WriteOptions numbered,
        ReadOnlyMemory<byte> command,
        Deadline deadline,
        CancellationToken cancellation
    )
    {
        try
        {
            return await SendAsync(WriteForm.Command, numbered, command, deadline, cancellation);
        }
        catch (OperationCanceledException) when (_options.SettlesCancelledWrites)
        {
            return await SettleAsync(numbered, cancellation);
        }
    }

    // Fences a canceled write, so that the write can't be applied later. Returns the result if the write was already
    // applied.
    private async ValueTask<WriteResult> SettleAsync(WriteOptions numbered, CancellationToken cancellation)
    {
        try
        {
            var deadline = new Deadline(_time, _options.AttemptTimeout);
            return await SendAsync(WriteForm.Fence, numbered, default, deadline, CancellationToken.None);
        }
        catch (RejectedException fenced) when (fenced.Reason == RejectReason.Fenced)
        {
            throw new OperationCanceledException("The write was canceled. Nothing was applied.", fenced, cancellation);
        }
        catch (RejectedException rejected)
        {
            throw new UnknownOutcomeException(
                "The write was canceled, but the outcome is unknown, because the request to resolve it failed. "
                    + $"{rejected.Message}",
                new WriteId(default, numbered.Session, numbered.Sequence)
            );
        }
    }

    private ValueTask<WriteResult> SendAsync(
        WriteForm form,
        WriteOptions numbered,
        ReadOnlyMemory<byte> command,
        Deadline deadline,
        CancellationToken cancellation
    ) =>
        _leader.SendAsync(
            CallMethod.Write,
            isDirect =>
                new WriteCall(
                    form,
                    (Planted.AttemptsUnnumbered ? default : numbered) with
                    {
                        IsLocalOnly = isDirect,
                    },
                    command
                ).Encode(),
            new WriteId(default, numbered.Session, numbered.Sequence),
            _options.AttemptTimeout,
            deadline,
            cancellation
        );

    /// <summary>Sends a call to the leader, and doesn't repeat it once it may have taken effect.</summary>
    internal ValueTask<WriteResult> SendOnceAsync(
        ushort method,
        byte[] body,
        TimeSpan timeout,
        CancellationToken cancellation
    ) => _leader.SendAsync(method, _ => body, default, TimeoutMax, Begin(timeout, cancellation), cancellation);

    private Deadline Begin(TimeSpan timeout, CancellationToken cancellation)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(timeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(timeout, TimeoutMax);
        ObjectDisposedException.ThrowIf(_nodes.IsDisposed, this);
        cancellation.ThrowIfCancellationRequested();
        return new Deadline(_time, timeout > TimeSpan.Zero ? timeout : _options.DefaultTimeout);
    }
}
