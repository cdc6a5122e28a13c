using System.Security.Cryptography;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Graft.Consensus;
using Graft.Network;
using Grpc.Core;

namespace Graft.Grpc;

/// <summary>
/// A gRPC client for a Graft group. It fails over between nodes and retries where that is safe. Thread-safe.
/// </summary>
/// <remarks>
/// <para>
/// Each call waits, up to its timeout, for a node that can serve it. A write has three possible outcomes: it returns a
/// result, it is rejected and has no effect, or its outcome is unknown and can be determined with
/// <see cref="ResolveAsync"/>.
/// </para>
/// <para>An application needs only one client, which uses one connection per node and one session.</para>
/// </remarks>
public sealed class GraftGrpcClient : IDisposable
{
    private static readonly TimeSpan TimeoutMax = TimeSpan.FromDays(1);
    private static readonly TimeSpan WindowPollInterval = TimeSpan.FromMilliseconds(1);

    private readonly GraftGrpcClientOptions _options;
    private readonly TimeProvider _time;
    private readonly NodeChannels _nodes;
    private readonly WriteSession _session = new();

    // Limits concurrent writes to the number that a session remembers. Further writes wait.
#pragma warning disable CA2213 // Writes that Dispose aborts release their permits afterwards.
    private readonly SemaphoreSlim _writePermits = new(WriteSession.SpanMax);
#pragma warning restore CA2213

    /// <summary>Creates a client. It does not connect until the first call.</summary>
    /// <param name="options">The nodes and timeouts. Later changes to the options have no effect.</param>
    /// <param name="time">The clock for all timeouts. The default is the system clock.</param>
    /// <exception cref="ArgumentException">An option is out of range. The message names it.</exception>
    public GraftGrpcClient(GraftGrpcClientOptions options, TimeProvider? time = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        (_options, _time) = (options, time ?? TimeProvider.System);
        _nodes = new NodeChannels(options, (uint)RandomNumberGenerator.GetInt32(int.MaxValue));
    }

    /// <summary>
    /// Replicates a command and returns the state machine's result. The command takes effect once, even if it has to be
    /// resent.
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
    /// <exception cref="OperationCanceledException">The wait was cancelled. The outcome is unknown.</exception>
    public async ValueTask<WriteResult> WriteAsync(
        ReadOnlyMemory<byte> command,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        RetryDeadline patience = Begin(timeout);
        if (!await _writePermits.WaitAsync(patience.Left, cancellation))
        {
            throw new RejectedException(
                RejectReason.TimedOut,
                $"{WriteSession.SpanMax} writes of this client were under way all the time."
            );
        }

        try
        {
            while (true)
            {
                WriteOptions numbered = await NumberAsync(patience, cancellation);
                try
                {
                    return await WriteAsync(numbered, command, patience, cancellation);
                }
                catch (RejectedException expired)
                    when (expired.Reason == RejectReason.SessionExpired && !patience.IsExpired)
                {
                    // No attempt took effect under this number, or the outcome would be unknown. So the write can be
                    // retried in a new session.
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
    /// Determines the outcome of a write whose outcome was unknown, and makes it final: if the write has not taken
    /// effect by then, it never will.
    /// </summary>
    /// <param name="write">The id from <see cref="UnknownOutcomeException.Write"/>.</param>
    /// <param name="timeout">The timeout for the whole call, or zero for the default.</param>
    /// <param name="cancellation">
    /// Cancels the call. The outcome may have been made final anyway; call again to learn it.
    /// </param>
    /// <returns>The write's result, if it took effect.</returns>
    /// <exception cref="RejectedException">The write had no effect and never will.</exception>
    /// <exception cref="UnknownOutcomeException">
    /// The outcome could not be determined, either in time (call again) or at all because the session has expired.
    /// </exception>
    /// <exception cref="OperationCanceledException">The call was cancelled.</exception>
    public async ValueTask<WriteResult> ResolveAsync(
        WriteId write,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        RetryDeadline patience = Begin(timeout);
        var request = new V1.ResolveRequest
        {
            Session = write.Session,
            Number = write.Sequence,
            Group = _options.Group.Value,
        };
        V1.ResolveResponse response;
        try
        {
            response = await CallWithRetryAsync(
                (node, call) => node.Group.ResolveAsync(request, call),
                write,
                patience,
                cancellation
            );
        }
        catch (GraftException unasked) when (unasked is not UnknownOutcomeException)
        {
            // Only the status query was rejected. The write's outcome is still unknown.
            throw new UnknownOutcomeException(
                $"The group couldn't be asked what became of it. {unasked.Message}",
                write
            );
        }

        _session.Answered(write.Session, write.Sequence);
        return response.Done
            ? new WriteResult(new LogIndex(response.Index), response.Answer.Memory)
            : throw new RejectedException(RejectReason.Fenced, $"{write} had no effect, and never will.");
    }

    /// <summary>
    /// Queries the state machine of any available node, once its state satisfies the requested consistency.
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
    /// <exception cref="OperationCanceledException">The call was cancelled.</exception>
    public async ValueTask<QueryResult> QueryAsync(
        ReadOnlyMemory<byte> query,
        ReadConsistency consistency = default,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        var request = new V1.ReadRequest
        {
            Query = UnsafeByteOperations.UnsafeWrap(query),
            Consistency = (V1.Consistency)((int)consistency.Kind + 1),
            AtLeast = consistency.Index.Value,
            Group = _options.Group.Value,
        };
        if (consistency.Kind == ReadConsistencyKind.Bounded)
        {
            request.MaxAge = Duration.FromTimeSpan(consistency.Age);
        }

        RetryDeadline patience = Begin(timeout);
        try
        {
            V1.ReadResponse response = await CallWithRetryAsync(
                (node, call) => node.Group.ReadAsync(request, call.WithDeadline(DeadlineOfRead(patience))),
                default,
                patience,
                cancellation
            );
            return new QueryResult(
                new LogIndex(response.Index),
                (ReadConsistencyKind)((int)response.Consistency - 1),
                response.Answer.Memory
            );
        }
        catch (RejectedException passing)
            when (passing is not OverloadedException && WriteAttempt.IsPassing(passing.Reason))
        {
            throw new ReadFailedException(passing.Reason, passing.Message);
        }
        catch (UnknownOutcomeException unanswered)
        {
            // The call is read-only, so there is no outcome to be in doubt about.
            throw new ReadFailedException(RejectReason.TimedOut, unanswered.Message);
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

    private async ValueTask<WriteOptions> NumberAsync(RetryDeadline patience, CancellationToken cancellation)
    {
        RejectedException? last = null;
        while (!patience.IsExpired)
        {
            if (_session.TryNumber(default, out WriteOptions numbered))
            {
                return numbered;
            }

            if (_session.Id != 0)
            {
                // The sequence window is full: one old write can still be pending after a thousand later ones have
                // completed. Wait for it.
                await Task.Delay(WindowPollInterval, _time, cancellation);
                continue;
            }

            try
            {
                await _session.OpenAsync(OpenAsync, patience.Left, _time, cancellation);
            }
            catch (RejectedException passing) when (WriteAttempt.IsPassing(passing.Reason))
            {
                last = passing;
            }
        }

        throw last ?? new RejectedException(RejectReason.TimedOut, "No session with the group was opened in time.");
    }

    // All waiting writes share this call, so it has its own timeout.
    private async Task<ulong?> OpenAsync()
    {
        var request = new V1.OpenSessionRequest
        {
            Lifetime = Duration.FromTimeSpan(_options.SessionLifetime),
            Group = _options.Group.Value,
        };
        try
        {
            V1.OpenSessionResponse opened = await CallWithRetryAsync(
                (node, call) => node.Group.OpenSessionAsync(request, call),
                default,
                Begin(_options.AttemptTimeout),
                CancellationToken.None
            );
            return opened.Session;
        }
        catch (UnknownOutcomeException unanswered)
        {
            // If a session was opened without our knowing, it simply expires.
            throw new RejectedException(RejectReason.TimedOut, unanswered.Message);
        }
    }

    private async ValueTask<WriteResult> WriteAsync(
        WriteOptions numbered,
        ReadOnlyMemory<byte> command,
        RetryDeadline patience,
        CancellationToken cancellation
    )
    {
        var request = new V1.WriteRequest
        {
            Command = UnsafeByteOperations.UnsafeWrap(command),
            Session = numbered.Session,
            Number = numbered.Sequence,
            AnsweredBelow = numbered.AnsweredBelow,
            Group = _options.Group.Value,
        };
        var name = new WriteId(default, numbered.Session, numbered.Sequence);
        var fate = new WriteFate("Nobody has been asked.");
        bool isUnresolved = false;
        try
        {
            do
            {
                NodeChannel node = _nodes.Current;
                WriteAttempt attempt;
                try
                {
                    V1.WriteResponse response = await node.Group.WriteAsync(request, OptionsOf(patience, cancellation));
                    return new WriteResult(new LogIndex(response.Index), response.Answer.Memory);
                }
                catch (RpcException failure)
                {
                    cancellation.ThrowIfCancellationRequested();
                    attempt = ToAttempt(CallEnd.Read(failure, node, name));
                }
                catch (ObjectDisposedException) when (fate.MayBeDone)
                {
                    // This attempt was not sent, but an earlier one was in flight when the client was disposed.
                    throw fate.GiveUp(_options.Group, name);
                }

                if (fate.Judge(attempt, name) is { } end)
                {
                    throw end;
                }

                if (attempt.Reason != RejectReason.Overloaded)
                {
                    _nodes.FailOver(node);
                }
            } while (await patience.PauseAsync(fate.Last.RetryAfter, cancellation));

            throw fate.GiveUp(_options.Group, name);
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

    private static WriteAttempt ToAttempt(GraftException end) =>
        end switch
        {
            // A retry would get the same response.
            UnknownOutcomeException { IsAnswerLost: true } or UnknownOutcomeException { IsForgotten: true } =>
                throw end,
            RejectedException rejected => WriteAttempt.Refused(rejected),
            _ => WriteAttempt.Abandoned(end.Message),
        };

    // Calls with retries and failover. Only for requests that are safe to repeat whatever their outcome.
    private async ValueTask<T> CallWithRetryAsync<T>(
        Func<NodeChannel, CallOptions, AsyncUnaryCall<T>> ask,
        WriteId write,
        RetryDeadline patience,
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
                return await ask(node, OptionsOf(patience, cancellation));
            }
            catch (RpcException failure)
            {
                cancellation.ThrowIfCancellationRequested();
                last = CallEnd.Read(failure, node, write);
            }

            bool mayHelp = last switch
            {
                RejectedException rejected => WriteAttempt.IsPassing(rejected.Reason),
                ReadFailedException unread => unread.Reason != RejectReason.Superseded,
                UnknownOutcomeException unknown => !unknown.IsAnswerLost && !unknown.IsForgotten,
                _ => false,
            };
            if (!mayHelp)
            {
                throw last;
            }

            retryAfter = (last as OverloadedException)?.RetryAfter ?? TimeSpan.Zero;
            if (last is not OverloadedException)
            {
                _nodes.FailOver(node);
            }
        } while (await patience.PauseAsync(retryAfter, cancellation));

        throw last;
    }

    // A query may take long, so give it half of the remaining time and keep the other half for other nodes.
    private DateTime DeadlineOfRead(RetryDeadline patience)
    {
        TimeSpan half = patience.Left / 2;
        return patience.DeadlineOfAttempt(half > _options.AttemptTimeout ? half : _options.AttemptTimeout);
    }

    private CallOptions OptionsOf(RetryDeadline patience, CancellationToken cancellation) =>
        new(deadline: patience.DeadlineOfAttempt(_options.AttemptTimeout), cancellationToken: cancellation);
}
