using System.Security.Cryptography;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Graft.Consensus;
using Graft.Network;
using Grpc.Core;

namespace Graft.Grpc;

/// <summary>
/// A gRPC client for a Graft group, which fails over between nodes and retries where that is safe. Thread-safe.
/// </summary>
/// <remarks>
/// <para>
/// Each call waits until a node can serve it, up to the timeout. A write either returns a result, is rejected with no
/// effect, or has an unknown outcome, which <see cref="ResolveAsync"/> can determine.
/// </para>
/// <para>An application needs only one client, which uses one gRPC channel per node and one session at a time.</para>
/// </remarks>
public sealed class GraftGrpcClient : IDisposable
{
    private static readonly TimeSpan TimeoutMax = TimeSpan.FromDays(1);
    private static readonly TimeSpan WindowPollInterval = TimeSpan.FromMilliseconds(1);

    private readonly GraftGrpcClientOptions _options;
    private readonly TimeProvider _time;
    private readonly NodeChannels _nodes;
    private readonly WriteSession _session = new();
    private TimeSpan _openTimeout;

    // Limits concurrent writes to the number of results that the cluster keeps per session. Further writes wait.
#pragma warning disable CA2213 // Writes that Dispose aborts release their permits afterwards.
    private readonly SemaphoreSlim _writePermits = new(WriteSession.SpanMax);
#pragma warning restore CA2213

    /// <summary>Creates a client, which does not connect until the first call.</summary>
    /// <param name="options">
    /// The nodes and timeouts. The client keeps a reference, so do not modify the options afterwards.
    /// </param>
    /// <param name="time">The clock for all timeouts. The default is the system clock.</param>
    /// <exception cref="ArgumentException">An option is out of range. The message names the option.</exception>
    public GraftGrpcClient(GraftGrpcClientOptions options, TimeProvider? time = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        (_options, _time) = (options.Copy(), time ?? TimeProvider.System);
        _nodes = new NodeChannels(_options, (uint)RandomNumberGenerator.GetInt32(int.MaxValue));
    }

    /// <summary>
    /// Replicates a command and returns the state machine's result. The command is applied only once, even if it has to
    /// be resent.
    /// </summary>
    /// <param name="command">The command. The client references this memory until the call completes.</param>
    /// <param name="timeout">The timeout for the whole call, at most one day, or zero for the default.</param>
    /// <param name="cancellation">Cancels the wait, but not the command.</param>
    /// <returns>The result and the command's log index.</returns>
    /// <exception cref="RejectedException">
    /// The command had no effect and never will. An <see cref="OverloadedException"/> indicates when to retry.
    /// </exception>
    /// <exception cref="UnknownOutcomeException">
    /// The command may or may not take effect. Call <see cref="ResolveAsync"/> to find out.
    /// </exception>
    /// <exception cref="OperationCanceledException">The wait was canceled. The outcome is unknown.</exception>
    public async ValueTask<WriteResult> WriteAsync(
        ReadOnlyMemory<byte> command,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        RetryDeadline retry = Begin(timeout);
        if (!await _writePermits.WaitAsync(retry.Left, cancellation))
        {
            throw new RejectedException(
                RejectReason.TimedOut,
                "Timed out waiting to send the write, because this client is at its limit of "
                    + $"{WriteSession.SpanMax} writes in flight."
            );
        }

        try
        {
            while (true)
            {
                WriteOptions numbered = await NumberAsync(retry, cancellation);
                try
                {
                    return await WriteAsync(numbered, command, retry, cancellation);
                }
                catch (RejectedException expired)
                    when (expired.Reason == RejectReason.SessionExpired && !retry.IsExpired)
                {
                    // No attempt was applied under this sequence number; otherwise the outcome would be unknown. The
                    // write can therefore be retried in a new session.
                    _session.Forget(numbered.Session);
                }
            }
        }
        finally
        {
            _writePermits.Release();
        }
    }

    /// <summary>
    /// Resolves a write whose outcome was unknown. The outcome is final: a write that has not been applied by then
    /// never will be.
    /// </summary>
    /// <param name="write">The ID from <see cref="UnknownOutcomeException.Write"/>.</param>
    /// <param name="timeout">The timeout for the whole call, or zero for the default.</param>
    /// <param name="cancellation">
    /// Cancels the call. The outcome may have been made final anyway; call again to find out.
    /// </param>
    /// <returns>The result of the applied write.</returns>
    /// <exception cref="RejectedException">The write had no effect and never will.</exception>
    /// <exception cref="UnknownOutcomeException">
    /// The outcome could not be determined in time (call again), or can no longer be determined because the session has
    /// expired.
    /// </exception>
    /// <exception cref="OperationCanceledException">The call was canceled.</exception>
    public async ValueTask<WriteResult> ResolveAsync(
        WriteId write,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        RetryDeadline retry = Begin(timeout);
        var request = new V1.ResolveRequest { Session = write.Session, Number = write.Sequence };
        V1.ResolveResponse response;
        try
        {
            request.Group = await FindGroupAsync(retry, cancellation);
            response = await CallWithRetryAsync(
                (node, call) => node.Group.ResolveAsync(request, call),
                write,
                retry,
                cancellation
            );
        }
        catch (GraftException exception) when (exception is not UnknownOutcomeException)
        {
            // Only the status query was rejected. The write's outcome is still unknown.
            throw new UnknownOutcomeException(
                $"Failed to query the group for the outcome of the write. {exception.Message}",
                write
            );
        }

        _session.Answered(write.Session, write.Sequence);
        return response.Done
            ? new WriteResult(new LogIndex(response.Index), response.Answer.Memory)
            : throw new RejectedException(RejectReason.Fenced, $"{write} was not applied and never will be.");
    }

    /// <summary>
    /// Queries the state machine of any available node, once the state satisfies the requested consistency.
    /// </summary>
    /// <param name="query">The query.</param>
    /// <param name="consistency">The consistency level. The default is linearizable.</param>
    /// <param name="timeout">The timeout for the whole call, or zero for the default.</param>
    /// <param name="cancellation">Cancels the call.</param>
    /// <exception cref="ReadFailedException">No node reached the requested consistency in time.</exception>
    /// <exception cref="QueryFailedException">The state machine rejected the query.</exception>
    /// <exception cref="RejectedException">
    /// The group rejected the call. An <see cref="OverloadedException"/> indicates when to retry.
    /// </exception>
    /// <exception cref="OperationCanceledException">The call was canceled.</exception>
    public async ValueTask<QueryResult> QueryAsync(
        ReadOnlyMemory<byte> query,
        ReadConsistency consistency = default,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        var request = new V1.ReadRequest
        {
            Query = UnsafeByteOperations.UnsafeWrap(query),
            Consistency = (V1.Consistency)((int)consistency.Kind + 1),
            AtLeast = consistency.Index.Value,
        };
        if (consistency.Kind == ReadConsistencyKind.Bounded)
        {
            request.MaxAge = Duration.FromTimeSpan(consistency.Age);
        }

        RetryDeadline retry = Begin(timeout);
        try
        {
            request.Group = await FindGroupAsync(retry, cancellation);
            V1.ReadResponse response = await new HedgedRead(_nodes, retry, _options.AttemptTimeout, _time).RunAsync(
                request,
                cancellation
            );
            return new QueryResult(
                new LogIndex(response.Index),
                (ReadConsistencyKind)((int)response.Consistency - 1),
                response.Answer.Memory
            );
        }
        catch (RejectedException transient)
            when (transient is not OverloadedException && WriteAttempt.IsPassing(transient.Reason))
        {
            throw new ReadFailedException(transient.Reason, transient.Message);
        }
        catch (UnknownOutcomeException exception)
        {
            // The call is read-only, so report a failed read instead of an unknown outcome.
            throw new ReadFailedException(RejectReason.TimedOut, exception.Message);
        }
    }

    /// <summary>Closes all connections. Pending calls fail as if the connections had been lost.</summary>
    public void Dispose() => _nodes.Dispose();

    private RetryDeadline Begin(TimeSpan timeout)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(timeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(timeout, TimeoutMax);
        TimeSpan allowed = timeout > TimeSpan.Zero ? timeout : _options.DefaultTimeout;
        return new RetryDeadline(_time, allowed, (ulong)_time.GetTimestamp());
    }

    private async ValueTask<WriteOptions> NumberAsync(RetryDeadline retry, CancellationToken cancellation)
    {
        RejectedException? last = null;
        while (!retry.IsExpired)
        {
            if (_session.TryNumber(default, out WriteOptions numbered))
            {
                return numbered;
            }

            if (_session.Id != 0)
            {
                // The sequence window is full: one old write can still be pending after a thousand later ones have
                // completed. Wait for the old write.
                await Task.Delay(WindowPollInterval, _time, cancellation);
                continue;
            }

            try
            {
                await _session.OpenAsync(OpenAsync, retry.Left, _time, cancellation);
            }
            catch (RejectedException transient) when (WriteAttempt.IsPassing(transient.Reason))
            {
                last = transient;
            }
        }

        throw last ?? new RejectedException(RejectReason.TimedOut, "Timed out opening a session with the group.");
    }

    // All waiting writes share this call, so the call uses its own timeout.
    private async Task<ulong?> OpenAsync()
    {
        var request = new V1.OpenSessionRequest { Lifetime = Duration.FromTimeSpan(_options.SessionLifetime) };
        TimeSpan timeout = _openTimeout > TimeSpan.Zero ? _openTimeout : _options.AttemptTimeout;
        RetryDeadline retry = Begin(timeout);
        try
        {
            request.Group = await FindGroupAsync(retry, CancellationToken.None);
            V1.OpenSessionResponse opened = await CallWithRetryAsync(
                (node, call) =>
                    node.Group.OpenSessionAsync(request, call.WithDeadline(retry.DeadlineOfAttempt(timeout))),
                default,
                retry,
                CancellationToken.None
            );
            _openTimeout = TimeSpan.Zero;
            return opened.Session;
        }
        catch (UnknownOutcomeException exception)
        {
            _openTimeout = AttemptTimeouts.After(timeout, timeout - retry.Left);

            // If the session was opened but the response was lost, the unused session simply expires.
            throw new RejectedException(RejectReason.TimedOut, exception.Message);
        }
    }

    private async ValueTask<WriteResult> WriteAsync(
        WriteOptions numbered,
        ReadOnlyMemory<byte> command,
        RetryDeadline retry,
        CancellationToken cancellation
    )
    {
        var request = new V1.WriteRequest
        {
            Command = UnsafeByteOperations.UnsafeWrap(command),
            Session = numbered.Session,
            Number = numbered.Sequence,
            AnsweredBelow = numbered.AnsweredBelow,
            Group = _nodes.Group.Id.Value,
        };
        var writeId = new WriteId(default, numbered.Session, numbered.Sequence);
        var fate = new WriteFate("The write was not sent to any node.");
        bool isUnresolved = false;
        try
        {
            do
            {
                NodeChannel node = _nodes.Current;
                WriteAttempt attempt;
                try
                {
                    V1.WriteResponse response = await node.Group.WriteAsync(request, OptionsOf(retry, cancellation));
                    return new WriteResult(new LogIndex(response.Index), response.Answer.Memory);
                }
                catch (RpcException failure) when (CallEnd.MayHaveLostResponse(failure, request.CalculateSize()))
                {
                    // A retry would exceed the same limit.
                    throw new UnknownOutcomeException(
                        $"{node.Name}: {failure.Status.Detail} The write may have been applied. Raise the message "
                            + "size limits of the gRPC channel or server.",
                        writeId
                    );
                }
                catch (RpcException failure)
                {
                    cancellation.ThrowIfCancellationRequested();
                    attempt = ToAttempt(CallEnd.Read(failure, node, writeId));
                }
                catch (ObjectDisposedException) when (fate.MayBeDone)
                {
                    // This attempt was not sent, but an earlier one was in flight when the client was disposed.
                    throw fate.GiveUp(_nodes.Group.Id, writeId);
                }

                if (fate.Judge(attempt, writeId) is { } end)
                {
                    throw end;
                }

                if (attempt.Reason != RejectReason.Overloaded)
                {
                    _nodes.FailOver(node);
                }
            } while (await retry.PauseAsync(fate.Last.RetryAfter, cancellation));

            throw fate.GiveUp(_nodes.Group.Id, writeId);
        }
        catch (UnknownOutcomeException)
        {
            isUnresolved = true;
            throw;
        }
        finally
        {
            if (isUnresolved)
            {
                _session.LeaveUnresolved(numbered.Session, numbered.Sequence);
            }
            else
            {
                _session.Answered(numbered.Session, numbered.Sequence);
            }
        }
    }

    private async ValueTask<ulong> FindGroupAsync(RetryDeadline retry, CancellationToken cancellation)
    {
        if (!_nodes.Group.IsResolved)
        {
            AsyncUnaryCall<V1.GetStatusResponse>? last = null;
            await CallWithRetryAsync(
                (node, call) => last = node.Group.GetStatusAsync(new V1.GetStatusRequest(), call),
                default,
                retry,
                cancellation
            );
            _nodes.Group.Resolve(await last!.ResponseHeadersAsync);
        }

        return _nodes.Group.Id.Value;
    }

    private static WriteAttempt ToAttempt(GraftException end) =>
        end switch
        {
            // A retry would get the same response.
            UnknownOutcomeException { IsAnswerLost: true } or UnknownOutcomeException { IsForgotten: true } =>
                throw end,
            RejectedException rejected => WriteAttempt.Refused(rejected),
            _ => WriteAttempt.Abandoned(end.Message),
        };

    // Calls with retries and failover. Only for requests that are safe to repeat regardless of their outcome.
    private async ValueTask<T> CallWithRetryAsync<T>(
        Func<NodeChannel, CallOptions, AsyncUnaryCall<T>> send,
        WriteId write,
        RetryDeadline retry,
        CancellationToken cancellation
    )
    {
        GraftException last;
        TimeSpan retryAfter;
        do
        {
            NodeChannel node = _nodes.Current;
            try
            {
                return await send(node, OptionsOf(retry, cancellation));
            }
            catch (RpcException failure)
            {
                cancellation.ThrowIfCancellationRequested();
                last = CallEnd.Read(failure, node, write);
            }

            if (!CallEnd.IsRetryable(last))
            {
                throw last;
            }

            retryAfter = (last as OverloadedException)?.RetryAfter ?? TimeSpan.Zero;
            if (last is not OverloadedException)
            {
                _nodes.FailOver(node);
            }
        } while (await retry.PauseAsync(retryAfter, cancellation));

        throw last;
    }

    private CallOptions OptionsOf(RetryDeadline retry, CancellationToken cancellation) =>
        new(deadline: retry.BeginAttempt(_options.AttemptTimeout), cancellationToken: cancellation);
}
