using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>An interactive transaction that is open on this node and committed by this node.</summary>
internal sealed class LocalTransaction(SqliteDatabase database, OpenTransaction open) : ITransactionHost
{
    public ulong Id => open.Id;

    public LogIndex BeganAt => open.BeganAt;

    public bool IsOpen => open.IsOpen;

    public SqlAnswer? CommitAnswer { get; private set; }

    public SqlFailure? WhyBroken => open.WhyBroken;

    public void SetLockTimeout(TimeSpan? timeout) => open.LockTimeout = timeout ?? open.Options.LockTimeout;

    public async ValueTask<SqlAnswer> ExecuteAsync(
        SqlRequest request,
        int answerBytesMax,
        CancellationToken cancellation
    ) => SqlAnswerCodec.Decode(await open.CallAsync(request, answerBytesMax, cancellation));

    public async ValueTask<IAsyncEnumerable<SqlAnswer>> StreamAsync(
        SqlRequest request,
        CancellationToken cancellation
    ) => (await open.StreamAsync(request, cancellation)).ReadAsync(CancellationToken.None);

    public async ValueTask<LogIndex?> CommitAsync(WriteOptions options, CancellationToken cancellation)
    {
        if (await open.PrepareAsync(cancellation) is not { } command)
        {
            return null;
        }

        if (SqlAnswerCodec.IsDone(command))
        {
            CommitAnswer = SqlAnswerCodec.Decode(command);
            return null;
        }

        SqlFailure? failure = null;
        bool isCommitted = false;
        try
        {
            (SqlAnswer result, LogIndex index) = await database.CommitAsync(
                command,
                open.Options,
                options,
                cancellation
            );
            failure = result.FirstFailure;
            isCommitted = failure is null;
            CommitAnswer = isCommitted ? result : null;
            return isCommitted ? index : throw TransactionRefusedException.Of(open.LockOutcome.Explain(failure!));
        }
        finally
        {
            open.Settle(failure, isCommitted);
        }
    }

    public ValueTask RollbackAsync() => open.EndAsync();
}
