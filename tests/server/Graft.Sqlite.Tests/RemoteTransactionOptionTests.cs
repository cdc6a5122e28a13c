namespace Graft.Sqlite.Tests;

/// <summary>A remote transaction honours the limits and timeouts of its calls.</summary>
public sealed class RemoteTransactionOptionTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(1000, true)]
    [InlineData(4000, false)]
    public async Task A_result_above_the_limit_ends_the_transaction(int limit, bool isRejected)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        SqlRequest request = TestDatabase.Request("SELECT zeroblob(2000)");
        ReadOnlyMemory<byte>[] answers = await database.ApplyCommandsAsync(SqlCommandCodec.Encode(request));
        await using SqlTransaction transaction = await BeginAsync(answers[0]);

        SqlAnswer answer = await transaction.ExecuteAsync(request, limit, Token);

        Assert.Equal((isRejected, !isRejected), (answer.Refusal?.Code == ResultCode.TooBig, transaction.IsOpen));
    }

    [Fact]
    public async Task A_commit_that_exceeds_its_timeout_has_an_unknown_outcome()
    {
        await using SqlTransaction transaction = await BeginAsync(new byte[1]);

        await Assert.ThrowsAsync<UnknownOutcomeException>(() =>
            transaction.CommitAsync(new WriteOptions { Timeout = TimeSpan.FromMilliseconds(1) }, Token).AsTask()
        );
    }

    [Fact]
    public async Task A_commit_in_the_callers_session_succeeds()
    {
        await using SqlTransaction transaction = await BeginAsync(ReadOnlyMemory<byte>.Empty);

        await transaction.CommitAsync(new WriteOptions { Session = 1, Sequence = 1 }, Token);

        Assert.False(transaction.IsOpen);
    }

    // The node answers the linearizable call that begins the transaction with a name, every other call with
    // the given bytes, and never answers a write.
    private static ValueTask<SqlTransaction> BeginAsync(ReadOnlyMemory<byte> answer) =>
        SqlTransaction.BeginAsync(
            (_, level, _) =>
                new(
                    new QueryResult(
                        default,
                        level.Kind,
                        RemoteCall.EncodeAnswer(
                            level.Kind == ReadConsistencyKind.Linearizable ? "node id.its name"u8 : answer.Span
                        )
                    )
                ),
            static (_, cancellation) => new(new TaskCompletionSource<WriteResult>().Task.WaitAsync(cancellation)),
            cancellation: Token
        );
}
