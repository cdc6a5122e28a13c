namespace Graft.Sqlite.Tests;

/// <summary>The least that a front end must do to keep a <see cref="ConnectionState"/>.</summary>
internal sealed class StateClient(SqliteDatabase database)
{
    private SqlTransaction? _transaction;
    private bool _isFirstCall;

    internal SqliteDatabase Database { get; set; } = database;

    internal ConnectionState State { get; set; } = ConnectionState.Initial;

    /// <summary>Whether transactions use the protocol of remote clients.</summary>
    internal bool IsRemote { get; set; }

    /// <summary>Whether transactions take the write lock, and so run on the leader's executor.</summary>
    internal bool TakesWriteLock { get; set; }

    /// <inheritdoc cref="SqlTransactionOptions.ForeignKeysOff"/>
    internal bool BeginsWithoutForeignKeys { get; set; }

    /// <summary>The account whose permissions apply to transactions; null for full access.</summary>
    internal string? User { get; set; }

    internal bool InTransaction => _transaction is not null;

    /// <summary>Runs a scenario on one node.</summary>
    internal static void Play(string schema, Func<StateClient, Task> scenario, IWriterObserver? observer = null) =>
        ClusterTests.Play(
            async (world, at) =>
            {
                world.Configure = AllowParts;
                await world.StartAsync("a");
                await new StateClient(at("a")).SucceedAsync(schema);
                await scenario(new StateClient(at("a")));
            },
            observer: observer
        );

    /// <summary>Raises the limits of a simulated node, so that it accepts the parts of a large command.</summary>
    internal static Action<string, NodeOptions> AllowParts { get; } =
        static (_, node) =>
            (node.SegmentBytes, node.LogCacheBytes, node.CommandBytesMax) = (8 << 20, 16 << 20, 1 << 20);

    internal async Task SucceedAsync(params string[] texts)
    {
        foreach (string sql in texts)
        {
            Assert.Equal("", await RunAsync(sql));
        }
    }

    /// <summary>Returns the first error, or else the rows of the last statement.</summary>
    internal async Task<string> RunAsync(string sql)
    {
        string text;
        try
        {
            SqlAnswer? answer = await SendAsync(sql);
            if (_transaction is not null && answer?.Connection is { } returned)
            {
                answer = answer with { Connection = returned with { IsUnchanged = false } };
            }

            State = answer is null ? State : State.After(answer);
            text = (answer?.FirstFailure ?? answer?.Results[^1]) is { } result and not SqlChange
                ? TestDatabase.Text(result)
                : "";
        }
        catch (TransactionRefusedException refused)
        {
            text = TestDatabase.Text(refused.Failure);
        }

        if (_transaction is { IsOpen: false })
        {
            (State, _transaction) = (State.AfterTransaction(_transaction.CommitAnswer), null);
        }

        return text;
    }

    private async Task<SqlAnswer?> SendAsync(string sql)
    {
        SqlStatement[] statements = [new(sql)];
        switch (sql)
        {
            case "BEGIN":
                _isFirstCall = true;
                var options = new SqlTransactionOptions
                {
                    TakesWriteLock = TakesWriteLock,
                    IsOptimistic = !TakesWriteLock,
                    User = User,
                    ForeignKeysOff = BeginsWithoutForeignKeys,
                };
                _transaction = await (
                    IsRemote
                        ? SqlTransaction.BeginAsync(
                            (query, level, token) => Database.Group.QueryAsync(query, level, default, token),
                            (command, token) => Database.Group.WriteAsync(command, default, token),
                            options,
                            CancellationToken.None
                        )
                        : Database.BeginAsync(options, cancellation: CancellationToken.None)
                );
                return null;
            case "COMMIT":
                await _transaction!.CommitAsync(cancellation: CancellationToken.None);
                return null;
            case "ROLLBACK":
                await _transaction!.RollbackAsync();
                return null;
            case var _ when _transaction is not null:
                (ConnectionState? sent, _isFirstCall) = (_isFirstCall ? State : null, false);
                return await _transaction.ExecuteAsync(
                    new SqlRequest(statements) { Connection = sent },
                    cancellation: CancellationToken.None
                );
            case var _ when sql.StartsWith("SELECT", StringComparison.Ordinal):
                return (
                    await Database.QueryAsync(
                        new SqlQuery(statements) { Connection = State.For(statements) },
                        cancellation: CancellationToken.None
                    )
                ).Answer;
            default:
                return (
                    await Database.ExecuteAsync(
                        new SqlRequest(statements) { Connection = State.For(statements) },
                        cancellation: CancellationToken.None
                    )
                ).Answer;
        }
    }
}
