using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// A transaction that is open on a remote node. To commit, the client submits an ordinary write: a
/// <see cref="CommitReference"/> if the node has offered that, and otherwise the commit command.
/// </summary>
internal sealed class RemoteTransaction : ITransactionHost
{
    private static readonly TimeSpan TimeoutMax = TimeSpan.FromDays(1);

    private static readonly SqlFailure TooLargeForNode = new(
        SqlFailure.OfRequest,
        ResultCode.TooBig,
        "the transaction exceeds 16 MiB, which is the limit on nodes of release 0.6.0; upgrade the nodes first, or "
            + "split the transaction. Nothing was applied"
    );

    private readonly Func<ReadOnlyMemory<byte>, ReadConsistency, CancellationToken, ValueTask<QueryResult>> _query;
    private readonly Func<ReadOnlyMemory<byte>, CancellationToken, ValueTask<WriteResult>> _write;
    private readonly SqlTransactionOptions _options;
    private NodeId _node;
    private long _number;
    private bool _hasOnlyRead;
    private bool _isReferable;
    private bool _isCut;
    private LockOutcome _lockOutcome;

    private RemoteTransaction(
        Func<ReadOnlyMemory<byte>, ReadConsistency, CancellationToken, ValueTask<QueryResult>> query,
        Func<ReadOnlyMemory<byte>, CancellationToken, ValueTask<WriteResult>> write,
        SqlTransactionOptions options
    ) => (_query, _write, _options) = (query, write, options);

    public ulong Id { get; private set; }

    public LogIndex BeganAt { get; private set; }

    public bool IsOpen { get; private set; } = true;

    public SqlAnswer? CommitAnswer { get; private set; }

    public SqlFailure? WhyBroken { get; private set; }

    private bool HasBegun => Id != 0;

    internal static async ValueTask<SqlTransaction> BeginAsync(
        Func<ReadOnlyMemory<byte>, ReadConsistency, CancellationToken, ValueTask<QueryResult>> query,
        Func<ReadOnlyMemory<byte>, CancellationToken, ValueTask<WriteResult>> write,
        SqlTransactionOptions options,
        CancellationToken cancellation
    )
    {
        var transaction = new RemoteTransaction(query, write, options);
        if (!options.IsDeferred)
        {
            await transaction.BeginAsync(default, cancellation);
        }

        return new SqlTransaction(transaction);
    }

    public void SetLockTimeout(TimeSpan? timeout) =>
        throw new NotSupportedException("A remote transaction waits for the write lock until its call's deadline.");

    public async ValueTask<SqlAnswer> ExecuteAsync(
        SqlRequest request,
        int answerBytesMax,
        CancellationToken cancellation
    )
    {
        if (!HasBegun && IsOpen)
        {
            await BeginAsync(default, cancellation);
        }

        ReadOnlyMemory<byte> encoded = await CallAsync(RemoteCallKind.Execute, Encode(request), cancellation);
        SqlAnswer answer = SqlAnswerCodec.Decode(encoded);
        if (answer.Refusal is { } refusal)
        {
            (IsOpen, WhyBroken) = (false, refusal);
        }
        else if (encoded.Length > answerBytesMax)
        {
            // Enforce the caller's limit here. The node applies only its own limit, because released clients send a
            // limit that isn't meant to be enforced.
            IsOpen = false;
            WhyBroken = new SqlFailure(
                SqlFailure.OfRequest,
                ResultCode.TooBig,
                $"the result is larger than {answerBytesMax} bytes, so the transaction was rolled back; "
                    + "select less data, or raise the result size limit"
            );
            _ = ReportOutcomeAsync(RolledBack());
            return answer with { Results = [], Refusal = WhyBroken };
        }

        return answer;
    }

    public ValueTask<IAsyncEnumerable<SqlAnswer>> StreamAsync(SqlRequest request, CancellationToken cancellation)
    {
        byte[] statements = Encode(request);
        return HasBegun || !IsOpen
            ? CallAsync(RemoteCallKind.Stream, statements, static (self, part) => self.ReadAsync(part), cancellation)
            : BeginStreamAsync(statements, cancellation);
    }

    private async ValueTask<IAsyncEnumerable<SqlAnswer>> BeginStreamAsync(
        byte[] statements,
        CancellationToken cancellation
    )
    {
        if (statements.Length <= RemoteCall.BodyBytesMax)
        {
            return ReadAsync(await BeginAsync(statements, cancellation));
        }

        await BeginAsync(default, cancellation);
        return ReadAsync(await CallAsync(RemoteCallKind.Stream, statements, cancellation));
    }

    private IAsyncEnumerable<SqlAnswer> ReadAsync(ReadOnlyMemory<byte> firstPart)
    {
        var first = AnswerPart.Read(firstPart);
        if (SqlAnswerCodec.IsRefused(first.Bytes.Span))
        {
            (IsOpen, WhyBroken) = (false, SqlAnswerCodec.Decode(first.Bytes).Refusal);
        }

        return RemoteAnswer.ReadAsync(_query, first);
    }

    private static byte[] Encode(SqlRequest request) =>
        SqlCommandCodec.Encode(request.User is null ? request : request with { User = null });

    public async ValueTask<LogIndex?> CommitAsync(WriteOptions options, CancellationToken cancellation)
    {
        if (options.Timeout <= TimeSpan.Zero)
        {
            return await CommitAsync(cancellation);
        }

        TimeSpan limit = options.Timeout < TimeoutMax ? options.Timeout : TimeoutMax;
#pragma warning disable RS0030 // The caller supplies only delegates, so there is no injected clock to use.
        using var timeout = new CancellationTokenSource(limit, TimeProvider.System);
#pragma warning restore RS0030
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
        try
        {
            return await CommitAsync(either.Token);
        }
        catch (OperationCanceledException)
            when (!cancellation.IsCancellationRequested && timeout.IsCancellationRequested)
        {
            // The transaction is open until the commit is submitted.
            if (!IsOpen)
            {
                throw new UnknownOutcomeException(
                    "Timed out waiting for the commit, which may still take effect.",
                    default
                );
            }

            Abort("the commit timed out before it was sent");
            throw new RejectedException(
                RejectReason.TimedOut,
                "The commit timed out before it was sent. Nothing was applied."
            );
        }
    }

    private async ValueTask<LogIndex?> CommitAsync(CancellationToken cancellation)
    {
        if (IsOpen && _hasOnlyRead)
        {
            // A transaction that only read saw one consistent snapshot, so the commit succeeds even if the node has
            // failed since.
            IsOpen = false;
            _ = ReportOutcomeAsync(RolledBack());
            return null;
        }

        if (IsOpen && _isReferable && await CommitByReferenceAsync(cancellation) is { } index)
        {
            return index;
        }

        ReadOnlyMemory<byte> command = HasBegun || !IsOpen ? await FetchCommandAsync(cancellation) : default;
        IsOpen = false;
        if (command.IsEmpty)
        {
            return null;
        }

        if (SqlAnswerCodec.IsDone(command.Span))
        {
            CommitAnswer = SqlAnswerCodec.Decode(command);
            return null;
        }

        WriteResult written;
        try
        {
            written = await WriteAsync(command, cancellation);
        }
        catch (RejectedException)
        {
            // The commit may not have reached the leader's queue, where it would have released the write lock.
            _ = ReportOutcomeAsync(RolledBack());
            throw;
        }

        SqlAnswer answer = SqlAnswerCodec.Decode(written.Answer);
        SqlFailure? failure = answer.FirstFailure;
        CommitAnswer = failure is null ? answer : null;

        // Let the node release the transaction and update statistics. If this call fails, the node releases the
        // transaction after a timeout.
        _ = ReportOutcomeAsync(
            failure is null ? Committed(written.Index) : RemoteCall.EncodeRefusal(failure, isOpen: false)
        );
        return failure is null ? written.Index : throw TransactionRefusedException.Of(_lockOutcome.Explain(failure));
    }

    private async ValueTask<ReadOnlyMemory<byte>> FetchCommandAsync(CancellationToken cancellation)
    {
        byte[]? command = null;
        int offset = 0;
        do
        {
            // The node prepares the commit once for each number.
            _number -= command is null ? 0 : 1;
            ReadOnlyMemory<byte> answer = await CallAsync(
                RemoteCallKind.Prepare,
                RemoteCall.EncodeOffset(offset),
                cancellation
            );
            if (!_isCut)
            {
                return answer;
            }

            var reader = new SqlByteReader(answer);
            int size = (int)reader.ReadNumber("the size of a commit", 1, CommandParts.BytesMax);
            reader.Rest.CopyTo((command ??= new byte[size]).AsMemory(offset));
            offset += reader.Rest.Length;
        } while (offset < command.Length);

        return command;
    }

    // Returns null if the reference had no effect. The transaction is then still open.
    private async ValueTask<LogIndex?> CommitByReferenceAsync(CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        IsOpen = false;
        SqlAnswer? answer = null;
        WriteResult written = default;
        try
        {
            written = await _write(new CommitReference(Id, ++_number).Encode(), cancellation);
            answer = SqlAnswerCodec.Decode(written.Answer);
        }
        catch (RejectedException exception) when (exception.Reason == RejectReason.TooLarge)
        {
            // A node of release 0.6.0 reports in this way that the command must be sent in parts.
        }
        catch (Exception exception) when (exception is GraftException or OperationCanceledException)
        {
            // Free the write lock. That doesn't affect a commit that the node has already submitted.
            _ = ReportOutcomeAsync(RolledBack());
            throw;
        }

        if (answer is null || CommitReference.IsUnknown(answer.FirstFailure))
        {
            // The node may have prepared the commit, and returns the same command for the same number.
            (IsOpen, _number) = (true, _number - 1);
            return null;
        }

        if (answer.FirstFailure is { } failure)
        {
            throw TransactionRefusedException.Of(_options.UsesWriteLock ? LockOutcome.Held.Explain(failure) : failure);
        }

        CommitAnswer = answer;
        return written.Index;
    }

    public async ValueTask RollbackAsync()
    {
        if (IsOpen)
        {
            IsOpen = false;
            await (HasBegun ? ReportOutcomeAsync(RolledBack()) : Task.CompletedTask);
        }
    }

    // Begins the transaction on whichever node responds and runs the first statements there. If the response is lost,
    // the next call begins a new transaction, and the first one is never committed.
    private async ValueTask<ReadOnlyMemory<byte>> BeginAsync(
        ReadOnlyMemory<byte> statements,
        CancellationToken cancellation
    )
    {
        var call = new RemoteCall(RemoteCallKind.Begin, 0, 0, 0, RemoteCall.EncodeOptions(_options, statements.Span));
        ReadConsistency level = _options.Consistency with
        {
            PrefersLeader = _options.TakesWriteLock && !_options.IsReadOnly,
        };
        QueryResult begun = await _query(call.Encode(), level, cancellation);
        ReadOnlyMemory<byte> answer = RemoteCall.ReadAnswer(begun.Answer, out SqlFailure? failure, out bool isOpen);
        if (failure is not null && isOpen)
        {
            throw new TransactionRefusedException(failure) { IsLockTimeout = true };
        }

        if (failure is not null)
        {
            (IsOpen, WhyBroken) = (false, failure);
            throw TransactionRefusedException.Of(failure);
        }

        Id = BinaryPrimitives.ReadUInt64LittleEndian(answer.Span[sizeof(ulong)..]);
        (_node, BeganAt) = (new NodeId(BinaryPrimitives.ReadUInt64LittleEndian(answer.Span)), begun.Applied);
        ReadStatus(begun.Answer);

        // Committing an empty BEGIN IMMEDIATE only releases the lock, and must not fail if the node is gone.
        _hasOnlyRead |= statements.IsEmpty && _options.TakesWriteLock;
        return answer[(2 * sizeof(ulong))..];
    }

    private static byte[] Committed(LogIndex index)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, index.Value);
        return RemoteCall.EncodeAnswer(bytes);
    }

    private static byte[] RolledBack() =>
        RemoteCall.EncodeRefusal(new SqlFailure(SqlFailure.OfRequest, ResultCode.Abort, ""), isOpen: false);

    private async ValueTask<WriteResult> WriteAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation)
    {
        try
        {
            return await _write(command, cancellation);
        }
        catch (RejectedException exception) when (exception.Reason == RejectReason.TooLarge)
        {
            return await SqlParts.SendAsync(command, (part, _) => _write(part, cancellation));
        }
    }

    private void ReadStatus(ReadOnlyMemory<byte> response)
    {
        (_hasOnlyRead, _isReferable) = (RemoteCall.HasOnlyRead(response), RemoteCall.IsReferable(response));
        _isCut = RemoteCall.IsCut(response);
        if (RemoteCall.IsRolledBack(response))
        {
            IsOpen = false;
            WhyBroken = new SqlFailure(0, ResultCode.Abort, "a statement's error rolled back the transaction");
        }
    }

    // Ends the transaction without waiting for the node, which may be down.
    private void Abort(string reason)
    {
        IsOpen = false;
        WhyBroken = new SqlFailure(
            SqlFailure.OfRequest,
            ResultCode.BusySnapshot,
            $"{reason}; run the transaction again"
        );
        _ = ReportOutcomeAsync(RolledBack());
    }

    private async Task ReportOutcomeAsync(byte[] outcome)
    {
        try
        {
            var call = new RemoteCall(RemoteCallKind.End, _node.Value, Id, ++_number, outcome);
            await _query(call.Encode(), ReadConsistency.LocalAt(_node), CancellationToken.None);
        }
        catch (Exception exception)
            when (exception is GraftException or ObjectDisposedException or OperationCanceledException)
        {
            // The node rolls back the transaction after the idle timeout anyway.
        }
    }

    private async ValueTask<T> CallInPiecesAsync<T>(
        RemoteCallKind kind,
        ReadOnlyMemory<byte> rest,
        Func<RemoteTransaction, ReadOnlyMemory<byte>, T> decode,
        CancellationToken cancellation
    )
    {
        try
        {
            for (; rest.Length > RemoteCall.PieceBytes; rest = rest[RemoteCall.PieceBytes..])
            {
                await CallAsync(RemoteCallKind.Piece, rest[..RemoteCall.PieceBytes], cancellation);
            }

            return await CallAsync(kind, rest, decode, cancellation);
        }
        catch (Exception exception)
            when (IsOpen && (rest.Length > RemoteCall.PieceBytes || exception is not TransactionRefusedException))
        {
            // The node may still have the pieces, and would join them with the next statements.
            Abort("a large statement may have been only partly sent");
            throw;
        }
    }

    private ValueTask<ReadOnlyMemory<byte>> CallAsync(
        RemoteCallKind kind,
        ReadOnlyMemory<byte> body,
        CancellationToken cancellation
    ) => CallAsync(kind, body, static (_, payload) => payload, cancellation);

    private async ValueTask<T> CallAsync<T>(
        RemoteCallKind kind,
        ReadOnlyMemory<byte> body,
        Func<RemoteTransaction, ReadOnlyMemory<byte>, T> decode,
        CancellationToken cancellation
    )
    {
        if (!IsOpen)
        {
            throw TransactionRefusedException.Of(WhyBroken ?? TransactionRefusedException.Ended);
        }

        if (body.Length > RemoteCall.BodyBytesMax)
        {
            return await CallInPiecesAsync(kind, body, decode, cancellation);
        }

        // Assume a write until the response arrives: the statement keeps running even if the caller cancels the wait.
        (_hasOnlyRead, _isReferable) = (false, false);
        var call = new RemoteCall(kind, _node.Value, Id, ++_number, body);
        QueryResult result;
        try
        {
            result = await _query(call.Encode(), ReadConsistency.LocalAt(_node), cancellation);
        }
        catch (ReadFailedException exception) when (exception.Reason == RejectReason.NotLeader)
        {
            // Nothing is committed until this client submits the commit, so reporting a rollback is safe.
            Abort("the node that holds the transaction is unreachable");
            throw TransactionRefusedException.Of(WhyBroken!);
        }
        catch (GraftException exception)
            when ((kind, exception) is (RemoteCallKind.Prepare, RejectedException { Reason: RejectReason.TooLarge })
                || (
                    kind is RemoteCallKind.Piece
                    && exception.Message.Contains(RemoteCall.UnknownKind, StringComparison.Ordinal)
                )
            )
        {
            // Only a node of release 0.6.0 rejects pieces, or can't return a large commit.
            (IsOpen, WhyBroken) = (false, TooLargeForNode);
            _ = ReportOutcomeAsync(RolledBack());
            throw TransactionRefusedException.Of(TooLargeForNode);
        }
        catch (Exception exception)
            when (kind is RemoteCallKind.Execute or RemoteCallKind.Stream
                && exception is not OperationCanceledException
                && exception is OverloadedException or not RejectedException
            )
        {
            // The statements may have run, since an earlier attempt of the call may have arrived. Abort, or a commit
            // would include statements that the caller saw fail.
            Abort("the response to a statement was lost");
            throw;
        }

        ReadStatus(result.Answer);
        _lockOutcome = RemoteCall.LockOutcomeOf(result.Answer);
        ReadOnlyMemory<byte> answer = RemoteCall.ReadAnswer(result.Answer, out SqlFailure? failure, out bool isOpen);
        if (failure is null)
        {
            // Only the write lock moves a transaction to a later snapshot.
            BeganAt = _options.UsesWriteLock ? LogIndex.Max(BeganAt, result.Applied) : BeganAt;
            return decode(this, answer);
        }

        if (!isOpen)
        {
            (IsOpen, WhyBroken) = (false, failure);
        }

        throw TransactionRefusedException.Of(failure);
    }
}
