#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.
using Graft.Tests;

namespace Graft.Sqlite.Tests;

/// <summary>A cluster with the write lock, the leader "a" and the followers "b" and "c".</summary>
internal static class LockCluster
{
    internal const string Read = "SELECT n FROM t WHERE id = 1";
    internal const string Add = "UPDATE t SET n = n + 1 WHERE id = 1";

    internal static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);
    internal static readonly TimeSpan Flush = TimeSpan.FromMilliseconds(20);
    internal static readonly SqlTransactionOptions Locking = new() { TakesWriteLock = true };
    internal static readonly SqlTransactionOptions Optimistic = new() { IsOptimistic = true };

    internal static void Play(
        Func<MemoryCluster, Func<string, SqliteDatabase>, Task> story,
        Action<MemoryCluster>? prepare = null,
        SqlRules? rules = null,
        IWriterObserver? observer = null
    ) =>
        ClusterTests.Play(
            async (world, at, _) =>
            {
                world.FlushTime = static _ => Flush;
                world.Configure = static (_, options) =>
                    (options.CommandBytesMax, options.SegmentBytes, options.LogCacheBytes) = (
                        600 << 10,
                        8 << 20,
                        8 << 20
                    );
                prepare?.Invoke(world);
                await world.StartThreeAsync();
                Dictionary<string, SqliteDatabase> nodes = world.Nodes.Keys.ToDictionary(static name => name, at);
                await at("a").SetClusterSettingAsync(ClusterSetting.WriteLock, Limit);
                await WriteAsync(
                    at("a"),
                    "CREATE TABLE t(id INTEGER PRIMARY KEY, n); INSERT INTO t VALUES (1, 0); "
                        + "CREATE TABLE item(id INTEGER PRIMARY KEY AUTOINCREMENT, body)"
                );
                await story(world, name => nodes[name]);
            },
            rules: rules,
            observer: observer
        );

    internal static WriteLockStatus StatusOf(SqliteDatabase node) => node.Machine.Transactions.WriteLock!.Status;

    /// <summary>Transfers leadership without waiting for the holder.</summary>
    internal static Task DeposeAsync(SqliteDatabase leader)
    {
        leader.Machine.Remote.Drain.Timeout = TimeSpan.Zero;
        return leader.Group.TransferLeadershipAsync();
    }

    internal static async Task AllAsync(int count, Func<int, Task> start)
    {
        foreach (Task task in Enumerable.Range(0, count).Select(start).ToArray())
        {
            await task;
        }
    }

    internal static ValueTask<SqlTransaction> BeginRemoteAsync(SqliteDatabase node, TimeSpan timeout) =>
        SqlTransaction.BeginAsync(
            (query, level, cancellation) => node.Group.QueryAsync(query, level, timeout, cancellation),
            (command, cancellation) => node.Group.WriteAsync(command, default, cancellation),
            Locking with
            {
                IsDeferred = true,
            }
        );

    /// <summary>Takes the lock while a write is in flight.</summary>
    internal static async Task<(SqlTransaction Holder, Task Writing)> BeginBehindAsync(
        MemoryCluster world,
        SqliteDatabase node,
        string write
    )
    {
        SqlTransaction first = await node.BeginAsync(Locking);
        Task<SqlTransaction> waiting = node.BeginAsync(Locking).AsTask();
        Task writing = WriteAsync(node, write);
        await world.World.DelayAsync(Flush);
        await first.RollbackAsync();
        return (await waiting, writing);
    }

    internal static async Task IncrementAsync(SqlTransaction transaction)
    {
        await RunAsync(transaction, $"UPDATE t SET n = {await RunAsync(transaction, Read)} + 1 WHERE id = 1");
        await RunAsync(transaction, "INSERT INTO item(body) VALUES (1)");
        await transaction.CommitAsync();
    }

    internal static async Task AssertConflictAsync(SqlTransaction transaction, string cause)
    {
        Exception conflict = await Assert.ThrowsAsync<TransactionConflictException>(() => IncrementAsync(transaction));
        Assert.Contains(cause, conflict.Message, StringComparison.Ordinal);
    }

    internal static async Task<string> RunAsync(SqlTransaction transaction, string sql)
    {
        SqlAnswer answer = await transaction.ExecuteAsync(TestDatabase.Request(sql));
        Assert.Null(answer.FirstFailure);
        return TestDatabase.Text(answer);
    }

    internal static async Task WriteAsync(SqliteDatabase node, string sql) =>
        Assert.Null((await node.ExecuteAsync(TestDatabase.Request(sql))).Answer.FirstFailure);

    internal static async Task<string> QueryAsync(SqliteDatabase node, string sql) =>
        TestDatabase.Text((await node.QueryAsync(new SqlQuery([new SqlStatement(sql)]))).Answer);
}
