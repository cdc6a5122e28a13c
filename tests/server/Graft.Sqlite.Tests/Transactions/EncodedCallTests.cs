#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.
using Graft.Consensus;
using static Graft.Sqlite.Tests.LockCluster;

namespace Graft.Sqlite.Tests;

/// <summary>The entry points that take encoded statements, and the steps that they complete without waiting.</summary>
public sealed class EncodedCallTests
{
    private const int ResultBytesMax = 1000;

    [Fact]
    public void A_lease_read_completes_at_once_unless_an_acknowledged_write_needs_a_commit() =>
        Play(
            async (_, at) =>
            {
                SqliteDatabase leader = at("a");
                await QueryAsync(leader, Read);

                ValueTask<SqlStream> before = leader.StreamAsync(Query(Read), ReadConsistency.Lease);
                bool wasImmediate = before.IsCompleted;
                string first = await TextAsync(await before);
                SqlWritten written = await leader.ExecuteAsync(TestDatabase.Request(Add));
                SqlStream after = await leader.StreamAsync(Query(Read), ReadConsistency.Lease);

                Assert.True(wasImmediate);
                Assert.Equal(("0", "1"), (first, await TextAsync(after)));
                Assert.True(after.Applied >= written.Index);
            }
        );

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    public void A_linearizable_read_waits_for_a_quorum_and_streams_a_large_result(string node) =>
        Play(
            async (_, at) =>
            {
                await QueryAsync(at(node), Read);

                ValueTask<SqlStream> reading = at(node).StreamAsync(Query("SELECT zeroblob(300000)"));
                bool wasImmediate = reading.IsCompleted;
                SqlStream read = await reading;
                List<SqlAnswer> chunks = await read.Pieces.ToListAsync();

                Assert.False(wasImmediate);
                Assert.IsNotType<WholeAnswer>(read.Pieces);
                Assert.Equal(300_000, Assert.IsType<SqlRows>(chunks[0].Results[0])[0][0].Bytes.Length);
            }
        );

    [Fact]
    public void Only_a_free_lock_is_granted_without_a_turn() =>
        Play(
            async (world, at) =>
            {
                IWriteLock writeLock = at("a").Machine.Transactions.WriteLock!;
                await QueryAsync(at("a"), Read);
                await world.World.DelayAsync(Flush);

                Task<LockRequest?> first = AcquireAsync(1);
                Task<LockRequest?> second = AcquireAsync(2);
                (bool, bool) wereImmediate = (first.IsCompleted, second.IsCompleted);
                Task writing = WriteAsync(at("a"), Add);
                await world.World.DelayAsync(10 * Flush);
                bool hasOvertaken = second.IsCompleted || writing.IsCompleted;
                writeLock.Release((await first)!);
                writeLock.Release((await second)!);
                await writing;

                Assert.Equal((true, false), wereImmediate);
                Assert.False(hasOvertaken);

                Task<LockRequest?> AcquireAsync(ulong token) =>
                    writeLock.AcquireAsync(token, Limit, static () => default, isServed: false, Instant.Never, default);
            }
        );

    [Fact]
    public void A_holder_without_writes_in_flight_forks_only_to_keep_what_it_has_read() =>
        Play(
            async (_, at) =>
            {
                SqliteDatabase leader = at("a");

                SqlTransaction writer = await leader.BeginAsync(Locking);
                await RunAsync(writer, Add);
                await writer.CommitAsync();
                int forksOfWriter = leader.Machine.ForkCount;
                await using SqlTransaction reader = await leader.BeginAsync(Locking);
                string before = await RunAsync(reader, Read);
                await WriteAsync(leader, Add);

                Assert.Equal(0, forksOfWriter);
                Assert.Equal(("1", "1"), (before, await RunAsync(reader, Read)));
                Assert.Equal("2", await QueryAsync(leader, Read));
            }
        );

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    public void A_transaction_survives_a_malformed_call_and_commits_the_others(string node) =>
        Play(
            async (_, at) =>
            {
                await using SqlTransaction transaction = await at(node).BeginAsync(Locking with { IsServed = true });
                OpenTransaction open = at(node).Machine.Transactions.Find(transaction.Id)!;

                await open.CallAsync(Call(Add), TimeSpan.Zero, default);
                await Assert.ThrowsAsync<SqlFormatException>(async () =>
                    await open.CallAsync(Call(Add)[..^1], TimeSpan.Zero, default)
                );
                EncodedRead own = await open.RunAsync(Call(Read), TimeSpan.Zero, default);
                EncodedWrite committed = await at(node).CommitAsync(open, default, default);

                Assert.Equal("1", Text(own.Result));
                Assert.True(committed.Index > own.Applied);
                Assert.Equal("1", await QueryAsync(at("c"), Read));
            }
        );

    [Fact]
    public void A_command_converts_to_the_same_call_as_its_request()
    {
        var request = new SqlRequest([new SqlStatement(Add)])
        {
            User = "ann",
            BindStrictly = true,
            TimeLimit = TimeSpan.FromMinutes(2),
            AnswerBytesMax = ResultBytesMax,
        };

        byte[] command = SqlCommandCodec.Encode(request);
        (byte[] call, TimeSpan timeLimit) = SqlCommandCodec.ToCall(command, ResultBytesMax);

        Assert.Equal(SqlCommandCodec.EncodeCall(request), call);
        Assert.Equal(request.TimeLimit, timeLimit);
    }

    private static SqlQuery Query(string sql) => new([new SqlStatement(sql)]);

    private static byte[] Call(string sql) => SqlCommandCodec.EncodeCall(TestDatabase.Request(sql));

    private static string Text(ReadOnlyMemory<byte> result) => TestDatabase.Text(SqlWire.DecodeAnswer(result));

    private static async Task<string> TextAsync(SqlStream stream) =>
        TestDatabase.Text(await stream.Pieces.SingleAsync());
}
