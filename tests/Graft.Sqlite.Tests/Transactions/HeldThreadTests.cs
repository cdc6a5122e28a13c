namespace Graft.Sqlite.Tests;

/// <summary>
/// A call in an interactive transaction gives the same result on the caller's thread as on a worker thread.
/// </summary>
public sealed class HeldThreadTests
{
    private const string Read = "SELECT length(a) FROM t ORDER BY rowid";
    private const string Grow = "UPDATE t SET a = replace(a, 'a', ?)";

    private static readonly SqlTransactionOptions Holding = new() { MayHoldThread = static () => true };

    [Fact]
    public async Task A_compiled_statement_and_the_commit_wait_for_no_other_thread()
    {
        await using TestDatabase database = await OpenAsync();
        OpenTransaction transaction = await database.Machine.Transactions.BeginAsync(
            Holding,
            TestContext.Current.CancellationToken
        );
        await CallAsync(transaction, Grow, "b");

        // The thread that compiled the statement may not have returned to its queue yet.
        bool wasAnsweredAtOnce = false;
        for (int attempt = 0; attempt < 10_000 && !wasAnsweredAtOnce; attempt++)
        {
            Task<string> again = CallAsync(transaction, Grow, "b");
            wasAnsweredAtOnce = again.IsCompleted;
            await again;
        }

        ValueTask<byte[]?> command = transaction.PrepareAsync(CancellationToken.None);

        Assert.True(wasAnsweredAtOnce && command.IsCompleted);
        Assert.NotNull(await command);
    }

    [Fact]
    public async Task A_value_that_grows_while_a_compiled_statement_runs_is_committed_whole()
    {
        await using TestDatabase database = await OpenAsync();
        OpenTransaction transaction = await database.Machine.Transactions.BeginAsync(
            Holding,
            TestContext.Current.CancellationToken
        );

        string[] lengths = new string[3];
        for (int round = 0; round < lengths.Length; round++)
        {
            await CallAsync(transaction, Grow, new string('a', 30));
            lengths[round] = await CallAsync(transaction, Read);
        }

        await CommitAsync(database, transaction);

        Assert.Equal(["30", "900", "27000"], lengths);
        Assert.Equal("27000", await database.RowsAsync(Read));
    }

    [Fact]
    public async Task A_statement_that_was_compiled_for_an_earlier_transaction_sees_a_changed_schema()
    {
        await using TestDatabase database = await OpenAsync();
        OpenTransaction first = await database.Machine.Transactions.BeginAsync(
            Holding,
            TestContext.Current.CancellationToken
        );
        string before = await CallAsync(first, "SELECT * FROM t");
        await first.EndAsync();
        await database.ExecuteAsync("ALTER TABLE t ADD COLUMN b DEFAULT 7");

        OpenTransaction second = await database.Machine.Transactions.BeginAsync(
            Holding,
            TestContext.Current.CancellationToken
        );
        string after = await CallAsync(second, "SELECT * FROM t");

        Assert.Equal(await database.RowsAsync("SELECT a FROM t"), before);
        Assert.Equal(await database.RowsAsync("SELECT a, b FROM t"), after);
    }

    private static async Task<TestDatabase> OpenAsync()
    {
        TestDatabase database = await TestDatabase.OpenAsync(static options => options with { Inline = false });
        await database.ExecuteAsync("CREATE TABLE t(a); INSERT INTO t VALUES ('a')");
        return database;
    }

    private static async Task<string> CallAsync(OpenTransaction transaction, string sql, params string[] values)
    {
        SqlRequest request = TestDatabase.Request(sql, [.. values.Select(SqlValue.FromText)]);
        SqlAnswer answer = SqlWire.DecodeAnswer(await transaction.CallAsync(request, 1000, CancellationToken.None));
        Assert.Null(answer.FirstFailure);
        return TestDatabase.Text(answer);
    }

    private static async Task CommitAsync(TestDatabase database, OpenTransaction transaction)
    {
        byte[]? command = await transaction.PrepareAsync(CancellationToken.None);
        ReadOnlyMemory<byte>[] answers = await database.ApplyCommandsAsync(command!);
        await database.CommitAsync();
        Assert.Null(SqlWire.DecodeAnswer(answers[0]).FirstFailure);
    }
}
