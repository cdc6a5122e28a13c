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

    public async ValueTask<IAsyncEnumerable<SqlAnswer>> StreamAsync(SqlRequest request, CancellationToken cancellation)
    {
        EncodedRead read = await open.RunAsync(request, cancellation);
        return read.Stream?.ReadAsync(CancellationToken.None) ?? new WholeAnswer(SqlAnswerCodec.Decode(read.Result));
    }

    public async ValueTask<LogIndex?> CommitAsync(WriteOptions options, CancellationToken cancellation)
    {
        EncodedWrite written = await database.CommitAsync(open, options, cancellation);
        CommitAnswer = written.Result.IsEmpty ? null : SqlAnswerCodec.Decode(written.Result);
        return written.Index == LogIndex.Zero ? null : written.Index;
    }

    public ValueTask RollbackAsync() => open.EndAsync();
}
