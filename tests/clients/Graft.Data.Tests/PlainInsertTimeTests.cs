#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.
using Graft.Server;
using Graft.Sqlite;

namespace Graft.Data.Tests;

[Trait("Tier", "All")]
public sealed class PlainInsertTimeTests
{
    [Theory]
    [InlineData("")]
    [InlineData("RETURNING at")]
    public void An_insert_that_avoids_reserved_rowids_gets_its_time_after_the_wait_for_the_lock(string suffix) =>
        DataWorld.Play(async world =>
        {
            SqliteDatabase database = world.DatabaseAt("a");
            await database.ExecuteAsync(Request("CREATE TABLE t(id INTEGER PRIMARY KEY, at); CREATE TABLE u(at)"));
            await using SqlTransaction optimistic = await database.BeginAsync(new() { IsOptimistic = true });
            await optimistic.ExecuteAsync(Request("INSERT INTO t(at) VALUES (0)"));
            await using SqlTransaction holder = await database.BeginAsync(new() { TakesWriteLock = true });

            ValueTask<SqlWritten> plain = new RowIdConflictGuard(database, new UnconfirmedResults()).ExecuteAsync(
                Request($"INSERT INTO t(at) VALUES (julianday()) {suffix}"),
                timeout: default,
                static _ => throw new InvalidOperationException("The insert didn't run as a transaction."),
                CancellationToken.None
            );
            await world.DelayAsync(100);
            await holder.ExecuteAsync(Request("INSERT INTO u VALUES (julianday())"));
            await world.DelayAsync(100);
            await holder.CommitAsync();
            await plain;
            await optimistic.CommitAsync();

            SqlRead read = await database.QueryAsync(new SqlQuery([new("SELECT sum(t.at > u.at) FROM t, u")]));
            Assert.Equal(1, Assert.IsType<SqlRows>(read.Answer.Results[0])[0][0].Integer);
        });

    private static SqlRequest Request(string sql) => new([new SqlStatement(sql)]);
}
