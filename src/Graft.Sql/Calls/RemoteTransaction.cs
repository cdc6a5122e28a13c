using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>A transaction that is open on a remote node. The client commits it by submitting a write itself.</summary>
internal sealed class RemoteTransaction : ITransactionHost
{
    private readonly Func<ReadOnlyMemory<byte>, ReadConsistency, CancellationToken, ValueTask<QueryResult>> _query;
    private readonly Func<ReadOnlyMemory<byte>, CancellationToken, ValueTask<WriteResult>> _write;
    private readonly SqlTransactionOptions _options;
    private NodeId _node;
    private long _number;
    private bool _hasOnlyRead;

    private RemoteTransaction(
        Func<ReadOnlyMemory<byte>, ReadConsistency, CancellationToken, ValueTask<QueryResult>> query,
        Func<ReadOnlyMemory<byte>, CancellationToken, ValueTask<WriteResult>> write,
        SqlTransactionOptions options
    ) => (_query, _write, _options) = (query, write, options);

    public ulong Id { get; private set; }

    public LogIndex BeganAt { get; private set; }

    public bool IsOpen { get; private set; } = true;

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

        byte[] statements = SqlCommandCodec.Encode(request with { User = null });
        SqlAnswer answer = SqlAnswerCodec.Decode(await CallAsync(RemoteCallKind.Execute, statements, cancellation));
        if (answer.Refusal is { } refusal)
        {
            (IsOpen, WhyBroken) = (false, refusal);
        }

        return answer;
    }

    public async ValueTask<IAsyncEnumerable<SqlAnswer>> StreamAsync(SqlRequest request, CancellationToken cancellation)
    {
        byte[] statements = SqlCommandCodec.Encode(request with { User = null });
        var first = AnswerPart.Read(
            HasBegun || !IsOpen
                ? await CallAsync(RemoteCallKind.Stream, statements, cancellation)
                : await BeginAsync(statements, cancellation)
        );
        if (SqlAnswerCodec.IsRefused(first.Bytes.Span))
        {
            (IsOpen, WhyBroken) = (false, SqlAnswerCodec.Decode(first.Bytes).Refusal);
        }

        return new RemoteAnswer(_query, first).ReadAsync(CancellationToken.None);
    }

    public async ValueTask<LogIndex?> CommitAsync(WriteOptions options, CancellationToken cancellation)
    {
        if (IsOpen && _hasOnlyRead)
        {
            // A read-only transaction saw one consistent snapshot, so it succeeds whatever has happened to its node
            // since.
            IsOpen = false;
            _ = ReportOutcomeAsync(RolledBack());
            return null;
        }

        ReadOnlyMemory<byte> command =
            HasBegun || !IsOpen ? await CallAsync(RemoteCallKind.Prepare, default, cancellation) : default;
        IsOpen = false;
        if (command.IsEmpty)
        {
            return null;
        }

        WriteResult written = await WriteAsync(command, cancellation);
        SqlFailure? failure = SqlAnswerCodec.Decode(written.Answer).FirstFailure;

        // Let the node release the transaction and update its statistics. If this fails, the node releases it after a
        // timeout.
        _ = ReportOutcomeAsync(
            failure is null ? RemoteCall.EncodeAnswer([]) : RemoteCall.EncodeRefusal(failure, isOpen: false)
        );
        return failure is null ? written.Index : throw TransactionRefusedException.Of(failure);
    }

    public async ValueTask RollbackAsync()
    {
        if (IsOpen)
        {
            IsOpen = false;
            await (HasBegun ? ReportOutcomeAsync(RolledBack()) : Task.CompletedTask);
        }
    }

    // Begins on whichever node responds and runs the first statements there. If the response is lost, the next call
    // begins a new transaction, and this one is never committed.
    private async ValueTask<ReadOnlyMemory<byte>> BeginAsync(
        ReadOnlyMemory<byte> statements,
        CancellationToken cancellation
    )
    {
        var call = new RemoteCall(RemoteCallKind.Begin, 0, 0, 0, RemoteCall.EncodeOptions(_options, statements.Span));
        QueryResult begun = await _query(call.Encode(), ReadConsistency.Linearizable, cancellation);
        ReadOnlyMemory<byte> answer = RemoteCall.ReadAnswer(begun.Answer, out SqlFailure? failure, out _);
        if (failure is not null)
        {
            (IsOpen, WhyBroken) = (false, failure);
            throw TransactionRefusedException.Of(failure);
        }

        Id = BinaryPrimitives.ReadUInt64LittleEndian(answer.Span[sizeof(ulong)..]);
        (_node, BeganAt) = (new NodeId(BinaryPrimitives.ReadUInt64LittleEndian(answer.Span)), begun.Applied);
        _hasOnlyRead = RemoteCall.HasOnlyRead(begun.Answer);
        return answer[(2 * sizeof(ulong))..];
    }

    private static byte[] RolledBack() =>
        RemoteCall.EncodeRefusal(new SqlFailure(SqlFailure.OfRequest, ResultCode.Abort, ""), isOpen: false);

    private async ValueTask<WriteResult> WriteAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation)
    {
        try
        {
            return await _write(command, cancellation);
        }
        catch (RejectedException large) when (large.Reason == RejectReason.TooLarge)
        {
            return await SqlParts.SendAsync(command, (part, _) => _write(part, cancellation));
        }
    }

    // Ends the transaction without waiting for the node, which may be down.
    private void Break(string why)
    {
        IsOpen = false;
        WhyBroken = new SqlFailure(SqlFailure.OfRequest, ResultCode.BusySnapshot, $"{why}; run the transaction again");
        _ = ReportOutcomeAsync(RolledBack());
    }

    private async Task ReportOutcomeAsync(byte[] outcome)
    {
        try
        {
            var call = new RemoteCall(RemoteCallKind.End, _node.Value, Id, ++_number, outcome);
            await _query(call.Encode(), ReadConsistency.LocalAt(_node), CancellationToken.None);
        }
        catch (Exception unheard)
            when (unheard is GraftException or ObjectDisposedException or OperationCanceledException)
        {
            // The node rolls the transaction back when it times out.
        }
    }

    private async ValueTask<ReadOnlyMemory<byte>> CallAsync(
        RemoteCallKind kind,
        ReadOnlyMemory<byte> body,
        CancellationToken cancellation
    )
    {
        if (!IsOpen)
        {
            throw TransactionRefusedException.Of(WhyBroken ?? TransactionRefusedException.Ended);
        }

        // Assume a write until the response arrives: the statement keeps running even if the caller cancels the wait.
        _hasOnlyRead = false;
        var call = new RemoteCall(kind, _node.Value, Id, ++_number, body);
        QueryResult result;
        try
        {
            result = await _query(call.Encode(), ReadConsistency.LocalAt(_node), cancellation);
        }
        catch (ReadFailedException lost) when (lost.Reason == RejectReason.NotLeader)
        {
            // Nothing commits until this client submits the commit, so it is safe to report a rollback.
            Break("the node that had the transaction can't be reached");
            throw TransactionRefusedException.Of(WhyBroken!);
        }
        catch (Exception lost)
            when (kind is RemoteCallKind.Execute or RemoteCallKind.Stream
                && lost is not OperationCanceledException
                && lost is OverloadedException or not RejectedException
            )
        {
            // The statements may have run, since an earlier attempt of the call may have arrived. Abort, or a commit
            // would include statements that the caller saw fail.
            Break("the answer to a statement was lost");
            throw;
        }

        _hasOnlyRead = RemoteCall.HasOnlyRead(result.Answer);
        ReadOnlyMemory<byte> answer = RemoteCall.ReadAnswer(result.Answer, out SqlFailure? failure, out bool isOpen);
        if (failure is null)
        {
            return answer;
        }

        if (!isOpen)
        {
            (IsOpen, WhyBroken) = (false, failure);
        }

        throw TransactionRefusedException.Of(failure);
    }
}
