#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.
using Graft.Consensus;
using static Graft.Sqlite.Tests.LockCluster;

namespace Graft.Sqlite.Tests;

/// <summary>A read reports the log index of the state that it read.</summary>
[Trait("Tier", "All")]
public sealed class ReadIndexTests
{
    private const string Count = "SELECT count(*) FROM t";

    [Fact]
    public void A_stream_sees_no_write_after_its_index() =>
        ClusterTests.Play(
            static async (world, at) =>
            {
                await world.StartThreeAsync();
                SqlWritten before = await at("a").ExecuteAsync(TestDatabase.Request("CREATE TABLE t(n)"));

                SqlStream stream = await at("b").StreamAsync(new SqlQuery([new SqlStatement(Count)]));
                await WriteAsync(at("b"), "INSERT INTO t VALUES (1)");
                Assert.Equal("1", await QueryAsync(at("b"), Count));

                Assert.Equal(before.Index, stream.Applied);
                await foreach (SqlAnswer chunk in stream.Pieces)
                {
                    Assert.Equal("0", TestDatabase.Text(chunk));
                }
            }
        );

    [Fact]
    public void A_large_stream_that_nobody_reads_expires() =>
        ClusterTests.Play(
            static async (world, at) =>
            {
                await world.StartThreeAsync();
                await WriteAsync(at("a"), "CREATE TABLE t AS SELECT zeroblob(99) FROM json_each('[1,2,3,4,5,6,7,8]')");
                var query = new SqlQuery([new SqlStatement("SELECT * FROM t a, t b, t c, t d")])
                {
                    AnswerBytesMax = 1 << 30,
                };

                SqlStream stream = await at("a").StreamAsync(query);
                await world.World.DelayAsync(TimeSpan.FromSeconds(61));

                await Assert.ThrowsAsync<ReadFailedException>(async () => await stream.Pieces.ToListAsync());
            }
        );

    [Fact]
    public void A_remote_holder_reports_the_index_of_the_write_that_was_in_flight_at_the_grant() =>
        Play(
            static async (world, at) =>
            {
                GraftGroup group = at("a").Group;
                SqlTransaction first = await at("a").BeginAsync(Locking);
                Task<SqlTransaction> waiting = SqlTransaction
                    .BeginAsync(
                        (query, level, cancellation) => group.QueryAsync(query, level, Limit, cancellation),
                        (command, cancellation) => group.WriteAsync(command, default, cancellation),
                        Locking
                    )
                    .AsTask();
                Task<SqlWritten> writing = at("a").ExecuteAsync(TestDatabase.Request(Add)).AsTask();
                await world.World.DelayAsync(Flush);
                await first.RollbackAsync();
                SqlTransaction holder = await waiting;
                LogIndex began = holder.BeganAt;

                Assert.Equal("1", await RunAsync(holder, Read));

                Assert.True(began < (await writing).Index);
                Assert.Equal((await writing).Index, await holder.CommitAsync());
            }
        );

    [Fact]
    public void A_query_and_a_transaction_that_start_late_report_the_index_of_their_snapshot() =>
        ClusterTests.Play(
            static async (world, at) =>
            {
                await world.StartThreeAsync();
                SqlWritten written = await at("a").ExecuteAsync(TestDatabase.Request("CREATE TABLE t(n)"));
                await QueryAsync(at("a"), Count);
                byte[] query = SqlWire.Encode(new SqlQuery([new SqlStatement(Count)]));
                byte[][] calls =
                [
                    query,
                    new RemoteCall(RemoteCallKind.Read, 0, 0, 0, query).Encode(),
                    new RemoteCall(RemoteCallKind.Begin, 0, 0, 0, RemoteCall.EncodeOptions(new())).Encode(),
                ];

                foreach (byte[] call in calls)
                {
                    var context = new QueryContext(new LogIndex(1));
                    await ((ILockingStateMachine)at("a").Machine).QueryAsync(call, context, default);
                    Assert.Equal(written.Index, context.Applied);
                }
            }
        );
}
