#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.
using Graft.Consensus;
using Graft.Tests;

namespace Graft.Sqlite.Tests;

/// <summary>Tests interactive transactions on full nodes, on virtual time.</summary>
public sealed class OpenTransactionTests
{
    private const string Schema =
        "CREATE TABLE parent(id INTEGER PRIMARY KEY, name); CREATE TABLE child(id INTEGER PRIMARY KEY, parent "
        + "REFERENCES parent(id))";

    [Fact]
    public void Others_see_a_transaction_once_it_is_committed() =>
        Play(
            static async (world, at) =>
            {
                await ExecuteAsync(at("b"), Schema);
                await using SqlTransaction transaction = await at("b").BeginAsync();
                await ExecuteAsync(at("a"), "INSERT INTO parent(name) VALUES ('later')");

                Assert.Equal("1", await TextAsync(transaction, "INSERT INTO child(parent) VALUES (NULL) RETURNING id"));
                Assert.Equal(
                    "1|0",
                    await TextAsync(
                        transaction,
                        "SELECT (SELECT count(*) FROM child), (SELECT count(*) FROM parent WHERE name='early')"
                    )
                );
                Assert.Equal("0", await TextAsync(at("b"), "SELECT count(*) FROM child"));
                LogIndex committed = await transaction.CommitAsync();

                Assert.True(committed > transaction.BeganAt);
                Assert.Equal("1", await TextAsync(at("c"), "SELECT count(*) FROM child"));
                Assert.Equal(1, at("b").Machine.OpenTransactions.Committed);
                Assert.Equal(
                    "the transaction has ended",
                    (
                        await Assert.ThrowsAsync<TransactionRefusedException>(async () =>
                            await transaction.CommitAsync()
                        )
                    ).Message
                );
            }
        );

    [Fact]
    [Trait("Tier", "All")]
    public void A_concurrent_change_to_read_rows_conflicts_and_is_retried() =>
        Play(
            static async (world, at) =>
            {
                await ExecuteAsync(at("a"), $"{Schema}; INSERT INTO parent VALUES (1, 10)");
                SqliteDatabase database = at("b");
                await using SqlTransaction transaction = await database.BeginAsync(LockCluster.Optimistic);
                await TextAsync(transaction, "SELECT name FROM parent");
                await ExecuteAsync(at("a"), "UPDATE parent SET name=20");
                await TextAsync(transaction, "UPDATE parent SET name=11");

                await Assert.ThrowsAsync<TransactionConflictException>(async () => await transaction.CommitAsync());
                Assert.Equal("20", await TextAsync(database, "SELECT name FROM parent"));
                Assert.Equal("parent", Assert.Single(database.Machine.OpenTransactions.ConflictsByTable).Key);

                int runs = 0;
                long found = await database.InTransactionAsync(async again =>
                {
                    long name = long.Parse(
                        await TextAsync(again, "SELECT name FROM parent"),
                        System.Globalization.CultureInfo.InvariantCulture
                    );
                    if (++runs == 1)
                    {
                        await ExecuteAsync(at("c"), "UPDATE parent SET name=30");
                    }

                    await TextAsync(again, $"UPDATE parent SET name={name + 1}");
                    return name;
                });
                Assert.Equal((2, 30), (runs, found));
                Assert.Equal("31", await TextAsync(at("a"), "SELECT name FROM parent"));
            }
        );

    [Fact]
    public void InTransactionAsync_rolls_back_after_a_failed_statement_unless_the_function_commits() =>
        Play(
            static async (_, at) =>
            {
                const string Count = "SELECT count(*) FROM parent";
                await ExecuteAsync(at("a"), Schema);

                // The large result puts the failure into a chunk that the function never reads.
                SqlRequest request = TestDatabase.Items(
                    "INSERT INTO parent VALUES (1, 10); INSERT INTO child VALUES (1, 2); SELECT zeroblob(3000000)"
                );
                foreach (string node in (string[])["a", "b"])
                {
                    await AssertRollsBackAsync(at(node), each => each.ExecuteAsync(request));
                    await AssertRollsBackAsync(at(node), each => each.StreamAsync(request));
                }

                Assert.Equal("0", await TextAsync(at("a"), Count));
                await at("b")
                    .InTransactionAsync(async each =>
                    {
                        await each.ExecuteAsync(request);
                        return await each.CommitAsync();
                    });
                Assert.Equal("1", await TextAsync(at("a"), Count));

                static async Task AssertRollsBackAsync<T>(
                    SqliteDatabase database,
                    Func<SqlTransaction, ValueTask<T>> fail
                )
                {
                    TransactionRefusedException refused = await Assert.ThrowsAsync<TransactionRefusedException>(
                        async () =>
                            await database.InTransactionAsync(async each =>
                            {
                                await fail(each);
                                return await TextAsync(each, Count);
                            })
                    );
                    Assert.Equal((1, ResultCode.ConstraintForeignKey), (refused.Failure.Item, refused.Failure.Code));
                }
            }
        );

    [Fact]
    [Trait("Tier", "All")]
    public void Twenty_concurrent_inserts_commit_on_the_first_try() =>
        Play(
            static async (world, at) =>
            {
                await ExecuteAsync(at("a"), Schema);
                SqliteDatabase database = at("b");
                int committed = 0;
                var all = new List<Task>();
                for (int client = 0; client < 20; client++)
                {
                    all.Add(InsertAsync(client));
                }

                foreach (Task one in all)
                {
                    await one;
                }

                Assert.InRange(committed, 19, 20);
                Assert.Equal(
                    $"{committed}|3|3",
                    await TextAsync(
                        at("c"),
                        "SELECT count(*), min(n), max(n) FROM (SELECT count(c.id) AS n FROM parent p LEFT "
                            + "JOIN child c ON "
                            + "c.parent=p.id GROUP BY p.id)"
                    )
                );

                async Task InsertAsync(int client)
                {
                    await using SqlTransaction transaction = await database.BeginAsync(LockCluster.Optimistic);
                    string id = await TextAsync(
                        transaction,
                        $"INSERT INTO parent(name) VALUES ({client}) RETURNING id"
                    );
                    for (int child = 0; child < 3; child++)
                    {
                        await Task.Delay(TimeSpan.FromMilliseconds(1), world.World.Time, CancellationToken.None);
                        await TextAsync(transaction, $"INSERT INTO child(parent) VALUES ({id})");
                    }

                    Assert.Equal("3", await TextAsync(transaction, $"SELECT count(*) FROM child WHERE parent={id}"));
                    try
                    {
                        await transaction.CommitAsync();
                        committed++;
                    }
                    catch (TransactionConflictException)
                    {
                        // A conflict shows up as a lower commit count.
                    }
                }
            }
        );

    [Fact]
    public void The_pages_that_an_open_transaction_retains_are_reported() =>
        Play(
            static async (_, at) =>
            {
                SqliteDatabase database = at("a");
                await ExecuteAsync(database, Schema);
                SqlTransaction transaction = await database.BeginAsync(LockCluster.Optimistic);
                Assert.Equal("0", await TextAsync(transaction, "SELECT count(*) FROM parent"));

                for (int i = 0; i < 3; i++)
                {
                    await ExecuteAsync(database, "INSERT INTO parent(name) VALUES (randomblob(50000))");
                    await TextAsync(database, "SELECT count(*) FROM parent");
                }

                Assert.InRange(database.Machine.OpenTransactions.SavedBytes, 100_000, 300_000);
                await transaction.RollbackAsync();
                Assert.Equal(0, database.Machine.OpenTransactions.SavedBytes);
            }
        );

    [Fact]
    [Trait("Tier", "All")]
    public void Abandoned_transactions_are_cleaned_up_after_their_deadline() =>
        Play(
            static async (world, at) =>
            {
                await ExecuteAsync(at("a"), Schema);
                SqliteDatabase database = at("a");
                SqlTransaction last = null!;
                for (int wave = 0; wave < 2; wave++)
                {
                    for (int i = 0; i < 500; i++)
                    {
                        last = await database.BeginAsync(LockCluster.Optimistic);
                        await TextAsync(last, "INSERT INTO parent(name) VALUES (randomblob(5000))");
                    }

                    Assert.Equal(500, database.Machine.OpenTransactions.Open);
                    await Assert.ThrowsAsync<OverloadedException>(async () => await database.BeginAsync());
                    await Task.Delay(TimeSpan.FromSeconds(32), world.World.Time, CancellationToken.None);
                }

                await Task.Delay(TimeSpan.FromSeconds(32), world.World.Time, CancellationToken.None);
                TransactionCounts counts = database.Machine.OpenTransactions;
                Assert.Equal(
                    (0, 0, 1000, 0),
                    (counts.Open, counts.SavedBytes, counts.Expired, database.Machine.ForkCount)
                );
                Assert.Equal(
                    "the transaction was rolled back: it was idle for 30 s",
                    (
                        await Assert.ThrowsAsync<TransactionRefusedException>(async () => await last.CommitAsync())
                    ).Message
                );
                Assert.Equal("0", await TextAsync(database, "SELECT count(*) FROM parent"));
            }
        );

    [Fact]
    [Trait("Tier", "All")]
    public void The_fork_pool_follows_recent_demand() =>
        Play(
            static async (world, at) =>
            {
                await ExecuteAsync(at("a"), Schema);
                SqliteDatabase database = at("a");
                for (int wave = 0; wave < 3; wave++)
                {
                    var open = new List<SqlTransaction>();
                    for (int i = 0; i < 40; i++)
                    {
                        open.Add(await database.BeginAsync());
                        await TextAsync(open[^1], "SELECT count(*) FROM parent");
                    }

                    foreach (SqlTransaction transaction in open)
                    {
                        await transaction.CommitAsync();
                    }

                    Assert.Equal(40, database.Machine.ForkCount);
                }

                await Task.Delay(TimeSpan.FromSeconds(3), world.World.Time, CancellationToken.None);
                Assert.Equal(16, database.Machine.ForkCount);
            }
        );

    [Fact]
    public async Task A_transaction_ends_with_a_conflict_when_the_database_is_replaced()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Schema);
        byte[] image = await database.ImageAsync();
        OpenTransaction transaction = await database.Machine.Transactions.BeginAsync(new SqlTransactionOptions());
        SqlRequest request = TestDatabase.Request("SELECT count(*) FROM parent");
        await transaction.CallAsync(request, 1000, CancellationToken.None);

        await database.RestoreAsync(image, 1000);

        await Assert.ThrowsAsync<TransactionConflictException>(async () =>
            await transaction.CallAsync(TestDatabase.Request("SELECT * FROM child"), 1000, default)
        );
        Assert.False(transaction.IsOpen);
        OpenTransaction next = await database.Machine.Transactions.BeginAsync(new SqlTransactionOptions());
        Assert.Equal("0", TestDatabase.Text(SqlWire.DecodeAnswer(await next.CallAsync(request, 1000, default))));
    }

    [Fact]
    public async Task A_vacuum_aborts_a_transaction_that_only_reads_as_documented()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Schema);
        OpenTransaction transaction = await database.Machine.Transactions.BeginAsync(new SqlTransactionOptions());
        SqlRequest request = TestDatabase.Request("SELECT count(*) FROM parent");
        await transaction.CallAsync(request, 1000, CancellationToken.None);

        Assert.Null((await database.ExecuteAsync("VACUUM")).FirstFailure);

        await Assert.ThrowsAsync<TransactionConflictException>(async () =>
            await transaction.CallAsync(TestDatabase.Request("SELECT * FROM child"), 1000, default)
        );
    }

    [Fact]
    public async Task A_transaction_keeps_its_state_when_one_of_a_replaced_database_ends()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Schema);
        byte[] image = await database.ImageAsync();
        OpenTransaction old = await database.Machine.Transactions.BeginAsync(new SqlTransactionOptions());
        await database.RestoreAsync(image, 1000);
        OpenTransaction next = await database.Machine.Transactions.BeginAsync(new SqlTransactionOptions());

        await old.EndAsync();
        await database.ExecuteAsync("INSERT INTO parent(name) VALUES ('later')");
        await database.Machine.CheckpointAsync();

        SqlRequest request = TestDatabase.Request("SELECT count(*) FROM parent");
        Assert.Equal("0", TestDatabase.Text(SqlWire.DecodeAnswer(await next.CallAsync(request, 1000, default))));
    }

    [Fact]
    public async Task A_node_whose_clock_is_a_day_behind_the_log_commits_its_transactions()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Schema);
        OpenTransaction transaction = await database.Machine.Transactions.BeginAsync(new SqlTransactionOptions());
        SqlRequest request = TestDatabase.Request("INSERT INTO parent(name) VALUES (datetime())");
        await transaction.CallAsync(request, 1000, CancellationToken.None);

        byte[]? command = await transaction.PrepareAsync(CancellationToken.None);
        ReadOnlyMemory<byte>[] answers = await database.ApplyCommandsAsync(command!);
        await database.CommitAsync();

        Assert.Null(SqlWire.DecodeAnswer(answers[0]).FirstFailure);
        string names = await database.RowsAsync("SELECT name FROM parent");
        Assert.StartsWith("'2026-01-02 ", names, StringComparison.Ordinal);
    }

    [Fact]
    public void A_transaction_commits_across_a_leader_failure() =>
        Play(
            static async (world, at) =>
            {
                await ExecuteAsync(at("a"), Schema);
                string leader = world.Nodes.Single(static node => node.Value.Group().IsLeader).Key;
                string other = world.Nodes.Keys.First(name => name != leader);
                await using SqlTransaction transaction = await at(other).BeginAsync(LockCluster.Optimistic);
                await TextAsync(transaction, "INSERT INTO parent(name) VALUES (1)");
                await world.StopAsync(leader);

                await transaction.CommitAsync();

                Assert.Equal("1", await TextAsync(at(other), "SELECT count(*) FROM parent"));
            }
        );

    [Fact]
    public void A_commit_whose_answer_is_lost_takes_effect_once() =>
        Play(
            static async (world, at) =>
            {
                await ExecuteAsync(at("a"), Schema);
                world.FlushTime = static _ => TimeSpan.FromMilliseconds(20);
                string leader = world.Nodes.Single(static node => node.Value.Group().IsLeader).Key;
                string[] others = [.. world.Nodes.Keys.Where(name => name != leader)];
                await using SqlTransaction transaction = await at(leader).BeginAsync();
                await TextAsync(transaction, "INSERT INTO parent(name) VALUES (1)");

                Task<LogIndex> committing = transaction
                    .CommitAsync(new WriteOptions { Timeout = TimeSpan.FromMinutes(1) })
                    .AsTask();
                await Task.Delay(TimeSpan.FromMilliseconds(45), world.World.Time, CancellationToken.None);
                Array.ForEach(others, other => world.Network.Cut(leader, other));
                await Task.Delay(TimeSpan.FromSeconds(20), world.World.Time, CancellationToken.None);
                Array.ForEach(others, other => world.Network.Heal(leader, other));
                await committing;

                Assert.Equal("1", await TextAsync(at(others[0]), "SELECT count(*) FROM parent"));
            }
        );

    /// <summary>Simulates a remote client whose calls are each delivered twice.</summary>
    [Fact]
    public void A_remote_statement_runs_once_despite_duplicate_delivery() =>
        Play(
            static async (world, at) =>
            {
                await ExecuteAsync(at("a"), Schema);
                GraftGroup group = at("b").Group;
                await using SqlTransaction transaction = await SqlTransaction.BeginAsync(
                    async (query, consistency, cancellation) =>
                    {
                        await group.QueryAsync(query, consistency, default, cancellation);
                        return await group.QueryAsync(query, consistency, default, cancellation);
                    },
                    (command, cancellation) => group.WriteAsync(command, default, cancellation)
                );

                Assert.Equal("1", await TextAsync(transaction, "INSERT INTO parent(name) VALUES (1) RETURNING id"));
                Assert.Equal("1", await TextAsync(transaction, "SELECT count(*) FROM parent"));
                Assert.StartsWith(
                    "error 1: no such table",
                    await TextAsync(transaction, "SELECT * FROM missing"),
                    StringComparison.Ordinal
                );
                await transaction.CommitAsync();

                Assert.Equal("1", await TextAsync(at("c"), "SELECT count(*) FROM parent"));

                // The transaction opened by the duplicate begin was never used.
                Assert.Equal(
                    (1, 1),
                    (at("b").Machine.OpenTransactions.Open, at("b").Machine.OpenTransactions.Committed)
                );
                await using SqlTransaction stray = await SqlTransaction.BeginAsync(
                    (query, consistency, cancellation) =>
                        at(consistency.Kind == ReadConsistencyKind.Local ? "c" : "b")
                            .Group.QueryAsync(query, consistency, default, cancellation),
                    (command, cancellation) => group.WriteAsync(command, default, cancellation)
                );

                // Same outcome as when the transaction's node is down. The caller may retry.
                Assert.Contains(
                    "is unreachable",
                    (
                        await Assert.ThrowsAsync<TransactionConflictException>(async () => await stray.CommitAsync())
                    ).Message,
                    StringComparison.Ordinal
                );
            }
        );

    [Fact]
    public void A_remote_deferred_transaction_begins_at_its_first_statement() =>
        Play(
            static async (world, at) =>
            {
                await ExecuteAsync(at("a"), Schema);
                GraftGroup group = at("b").Group;
                int calls = 0;
                SqlTransaction unused = await BeginAsync();
                await unused.CommitAsync();
                await (await BeginAsync()).RollbackAsync();
                Assert.Equal(0, calls);

                SqlTransaction transaction = await BeginAsync();
                await ExecuteAsync(at("a"), "INSERT INTO parent VALUES (7, 7)");
                SqlStream read = await transaction.StreamAsync(TestDatabase.Request("SELECT id FROM parent"));
                await foreach (SqlAnswer piece in read.Pieces)
                {
                    Assert.Equal("7", TestDatabase.Text(piece));
                }

                Assert.Equal((1, transaction.BeganAt), (calls, read.Applied));
                Assert.Equal("8", await TextAsync(transaction, "INSERT INTO parent(name) VALUES (1) RETURNING id"));
                Assert.True(await transaction.CommitAsync() > transaction.BeganAt);
                Assert.Equal("2", await TextAsync(at("c"), "SELECT count(*) FROM parent"));

                ValueTask<SqlTransaction> BeginAsync() =>
                    SqlTransaction.BeginAsync(
                        (query, consistency, cancellation) =>
                        {
                            calls++;
                            return group.QueryAsync(query, consistency, default, cancellation);
                        },
                        (command, cancellation) => group.WriteAsync(command, default, cancellation),
                        new SqlTransactionOptions { IsDeferred = true }
                    );
            }
        );

    [Fact]
    public void A_remote_read_only_transaction_commits_even_if_its_node_is_down() =>
        Play(
            static async (world, at) =>
            {
                await ExecuteAsync(at("a"), Schema);
                GraftGroup group = at("b").Group;
                (bool isGone, bool isGivenUp) = (false, false);
                SqlTransaction reading = await BeginAsync();
                Assert.Equal("0", await TextAsync(reading, "SELECT count(*) FROM parent"));
                SqlTransaction writing = await BeginAsync();
                Assert.Equal("0", await TextAsync(writing, "SELECT count(*) FROM parent"));
                Assert.Equal("1", await TextAsync(writing, "INSERT INTO parent(name) VALUES (1) RETURNING id"));
                Assert.Equal("1", await TextAsync(writing, "SELECT count(*) FROM parent"));
                isGone = true;

                Assert.Equal(reading.BeganAt, await reading.CommitAsync());
                await Assert.ThrowsAsync<TransactionConflictException>(async () => await writing.CommitAsync());

                isGone = false;
                Assert.Equal("0", await TextAsync(at("a"), "SELECT count(*) FROM parent"));
                reading = await BeginAsync();
                await TextAsync(reading, "SELECT count(*) FROM parent");
                isGivenUp = true;
                await Assert.ThrowsAsync<OperationCanceledException>(async () =>
                    await TextAsync(reading, "INSERT INTO parent(name) VALUES (2)")
                );
                isGivenUp = false;
                await reading.CommitAsync();
                Assert.Equal("1", await TextAsync(at("a"), "SELECT count(*) FROM parent"));

                reading = await BeginAsync();
                await TextAsync(reading, "SELECT count(*) FROM parent");
                int open = at("b").Machine.OpenTransactions.Open;
                await reading.CommitAsync();
                await Task.Delay(TimeSpan.FromSeconds(1), world.World.Time, CancellationToken.None);
                Assert.Equal(open - 1, at("b").Machine.OpenTransactions.Open);

                ValueTask<SqlTransaction> BeginAsync() =>
                    SqlTransaction.BeginAsync(
                        async (query, consistency, cancellation) =>
                        {
                            QueryResult answer = isGone
                                ? throw new ReadFailedException(RejectReason.NotLeader, "It's gone.")
                                : await group.QueryAsync(query, consistency, default, cancellation);
                            return isGivenUp ? throw new OperationCanceledException() : answer;
                        },
                        (command, cancellation) => group.WriteAsync(command, default, cancellation),
                        new SqlTransactionOptions { IsDeferred = true }
                    );
            }
        );

    /// <summary>The caller saw the statement fail and may try to commit the rest.</summary>
    [Fact]
    public void A_statement_whose_answer_is_lost_is_never_committed() =>
        Play(
            static async (world, at) =>
            {
                await ExecuteAsync(at("a"), Schema);
                GraftGroup group = at("b").Group;
                bool isLost = false;
                await using SqlTransaction transaction = await SqlTransaction.BeginAsync(
                    async (query, consistency, cancellation) =>
                    {
                        QueryResult answer = await group.QueryAsync(query, consistency, default, cancellation);
                        return isLost ? throw new ReadFailedException(RejectReason.TimedOut, "No answer.") : answer;
                    },
                    (command, cancellation) => group.WriteAsync(command, default, cancellation)
                );
                await TextAsync(transaction, "INSERT INTO parent VALUES (1, 1)");
                isLost = true;
                await Assert.ThrowsAsync<ReadFailedException>(async () =>
                    await TextAsync(transaction, "INSERT INTO parent VALUES (2, 2)")
                );
                isLost = false;

                await Assert.ThrowsAsync<TransactionConflictException>(async () => await transaction.CommitAsync());
                Assert.Equal("0", await TextAsync(at("a"), "SELECT count(*) FROM parent"));
            }
        );

    [Fact]
    public void Temporary_objects_end_with_their_transaction_which_needs_no_log_entry() =>
        Play(
            static async (world, at) =>
            {
                await ExecuteAsync(at("a"), $"{Schema}; INSERT INTO parent VALUES (1, 10)");
                foreach (bool commits in (bool[])[true, false])
                {
                    await using SqlTransaction first = await at("b").BeginAsync();
                    await TextAsync(first, "CREATE TEMP TABLE mine(id INTEGER PRIMARY KEY AUTOINCREMENT, name)");
                    await TextAsync(first, "INSERT INTO mine(name) SELECT name FROM parent");
                    await ExecuteAsync(at("a"), "UPDATE parent SET name=name+1");
                    Assert.Equal(commits ? "1|10" : "1|11", await TextAsync(first, "SELECT * FROM mine"));
                    if (commits)
                    {
                        // A replay would read the changed row, and conflict.
                        await first.CommitAsync();
                    }

                    await first.DisposeAsync();
                    await using SqlTransaction next = await at("b").BeginAsync();
                    Assert.Equal("0", await TextAsync(next, "SELECT count(*) FROM sqlite_temp_master"));
                    Assert.Contains(
                        "lasts only",
                        await TextAsync(next, "SELECT * FROM mine"),
                        StringComparison.Ordinal
                    );
                    await TextAsync(next, "INSERT INTO child VALUES (NULL, 1)");
                    await next.CommitAsync();
                }
            }
        );

    private static void Play(Func<MemoryCluster, Func<string, SqliteDatabase>, Task> story) =>
        ClusterTests.Play(
            async (world, at) =>
            {
                await world.StartThreeAsync();
                await story(world, at);
            }
        );

    private static async Task ExecuteAsync(SqliteDatabase database, string sql) =>
        Assert.Null((await database.ExecuteAsync(TestDatabase.Request(sql))).Answer.FirstFailure);

    private static async Task<string> TextAsync(SqlTransaction transaction, string sql) =>
        TestDatabase.Text(await transaction.ExecuteAsync(TestDatabase.Request(sql)));

    private static async Task<string> TextAsync(SqliteDatabase database, string sql) =>
        TestDatabase.Text(
            (
                await database.QueryAsync(
                    new SqlQuery([new SqlStatement(sql)]),
                    default,
                    default,
                    CancellationToken.None
                )
            ).Answer
        );
}
