using Graft.Consensus;
using Graft.Simulation.Disks;

namespace Graft.Sqlite.Tests;

public class StreamTests : BothModesTests
{
    private const string Numbers =
        "WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c) SELECT i, 'row ' || i AS t FROM c";

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_chunks_add_up_to_the_full_result(bool inline)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode, options =>
            options with
            {
                Inline = inline,
            }
        );
        var query = new SqlQuery([
            TestDatabase.Statement("SELECT 7"),
            TestDatabase.Statement($"{Numbers} LIMIT 50000; SELECT 8"),
            TestDatabase.Statement("SELECT * FROM missing"),
        ]);

        List<SqlAnswer> pieces = await TakeAsync(database, query);

        Assert.True(pieces.Count > 5, $"{pieces.Count} pieces");
        Assert.Equal(
            TestDatabase.Text(await database.QueryAsync(query)),
            string.Join('\n', pieces.Select(TestDatabase.Text))
        );
        Assert.All(pieces[1..], static piece =>
            Assert.Equal(["i", "t"], ((SqlRows)piece.Results[0]).Columns.Select(static column => column.Name))
        );
    }

    [Theory]
    [InlineData(20_000, int.MaxValue, "the query has more than 20000 rows")]
    [InlineData(int.MaxValue, 500_000, "the result would exceed 500000 bytes")]
    public async Task LimitsHoldForAllPiecesTogetherAsync(int rowsMax, int bytesMax, string refusal)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);

        List<SqlAnswer> pieces = await TakeAsync(
            database,
            new SqlQuery([TestDatabase.Statement(Numbers)]) { RowsMax = rowsMax, AnswerBytesMax = bytesMax }
        );

        Assert.StartsWith(refusal, pieces[^1].Refusal?.Message, StringComparison.Ordinal);
        Assert.All(pieces[..^1], static piece => Assert.Null(piece.Refusal));
        int rows = pieces.SelectMany(static piece => piece.Results).Sum(static result => ((SqlRows)result).Count);
        Assert.InRange(rows, 10_000, 25_000);
    }

    [Fact]
    public async Task An_endless_stream_applies_backpressure_and_ends_with_its_consumer()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode, static options =>
            options with
            {
                Inline = false,
                ReadersMax = 1,
            }
        );
        var query = new SqlQuery([TestDatabase.Statement(Numbers)])
        {
            RowsMax = int.MaxValue,
            AnswerBytesMax = int.MaxValue,
            TimeMax = TimeSpan.FromDays(1),
        };
        await foreach (SqlAnswer piece in database.Machine.StreamAsync(query, TestContext.Current.CancellationToken))
        {
            Assert.Equal(1, ((SqlRows)piece.Results[0])[0][0].Integer);
            break;
        }

        // The only reader is free again.
        Assert.Equal("1", await database.RowsAsync("SELECT 1"));
    }

    [Fact]
    public async Task Slow_stream_consumers_do_not_block_queries()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode, static options =>
            options with
            {
                Inline = false,
                ReadersMax = 4,
            }
        );
        var query = new SqlQuery([TestDatabase.Statement(Numbers)])
        {
            RowsMax = int.MaxValue,
            AnswerBytesMax = int.MaxValue,
            TimeMax = TimeSpan.FromDays(1),
        };
        IAsyncEnumerator<SqlAnswer>[] streams =
        [
            .. Enumerable
                .Range(0, 4)
                .Select(_ =>
                    database
                        .Machine.StreamAsync(query, TestContext.Current.CancellationToken)
                        .GetAsyncEnumerator(TestContext.Current.CancellationToken)
                ),
        ];
        Task<bool>[] begun = [.. streams.Select(static stream => stream.MoveNextAsync().AsTask())];
        await begun[0];
        await begun[1];

        Assert.Equal("1", await database.RowsAsync("SELECT 1"));

        // The queued streams eventually get a reader.
        for (int i = 0; i < streams.Length; i++)
        {
            Assert.True(await begun[i]);
            await streams[i].DisposeAsync();
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_slow_consumer_of_a_large_result_does_not_hold_a_reader()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode, static options =>
            options with
            {
                Inline = false,
                ReadersMax = 1,
                Time = new HastyClock(),
            }
        );
        var query = new SqlQuery([TestDatabase.Statement($"{Numbers} LIMIT 100000")])
        {
            RowsMax = int.MaxValue,
            AnswerBytesMax = int.MaxValue,
            TimeMax = TimeSpan.FromDays(1),
        };
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using IAsyncEnumerator<SqlAnswer> pieces = database
            .Machine.StreamAsync(query, cancellation)
            .GetAsyncEnumerator(cancellation);
        Assert.True(await pieces.MoveNextAsync());

        // The only reader is free, because the rest of the result was spooled to disk.
        Assert.Equal("1", await database.RowsAsync("SELECT 1"));

        int rows = ((SqlRows)pieces.Current.Results[0]).Count;
        while (await pieces.MoveNextAsync())
        {
            SqlRows next = (SqlRows)pieces.Current.Results[0];
            Assert.Equal(rows + 1, next[0][0].Integer);
            rows += next.Count;
        }

        Assert.Equal(100_000, rows);
    }

    /// <summary>Streams can start on any thread, including while the node is activating a loaded database.</summary>
    [Fact]
    public async Task AStreamThatBeginsWhileADatabaseIsReplacedWaitsForTheNewOneAsync()
    {
        var query = new SqlQuery([TestDatabase.Statement(LoadedDatabaseTests.Rows)]);
        var disk = new WatchedDisk(new SimulatedDisk(new SeededRandom(1)));
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements, options =>
            options with
            {
                Disk = disk,
            }
        );
        Task<List<SqlAnswer>>? stream = null;
        disk.BeforeRename = name => stream ??= name == "incoming.db" ? TakeAsync(database, query) : null;

        Assert.Null((await SnapshotTests.LoadAsync(database, LoadedDatabaseTests.Make(""))).Refusal);

        Assert.Equal(LoadedDatabaseTests.Kept, string.Join('\n', (await stream!).Select(TestDatabase.Text)));
    }

    /// <summary>A query may get a database's reader pool just before that database is replaced.</summary>
    [Fact]
    public async Task A_retired_pool_returns_a_reader_of_the_new_database()
    {
        var opened = new SqliteException(1, "opened by the new one");
        var next = new ReaderPool(() => throw opened, 1, TimeProvider.System, watches: false);
        var old = new ReaderPool(() => throw new NotSupportedException(), 1, TimeProvider.System, watches: false);
        old.Retire(next);

        SqliteException thrown = await Assert.ThrowsAsync<SqliteException>(async () =>
            await old.TakeAsync(default, isStream: true, TestContext.Current.CancellationToken)
        );

        Assert.Same(opened, thrown);
    }

    /// <summary>A clock that advances by 100 ms each time it is read.</summary>
    private sealed class HastyClock : TimeProvider
    {
        private long _tenths;

        public override long TimestampFrequency => 10;

        public override long GetTimestamp() => Interlocked.Increment(ref _tenths);
    }

    private static async Task<List<SqlAnswer>> TakeAsync(TestDatabase database, SqlQuery query)
    {
        List<SqlAnswer> pieces = [];
        await foreach (SqlAnswer piece in database.Machine.StreamAsync(query, TestContext.Current.CancellationToken))
        {
            pieces.Add(piece);
        }

        return pieces;
    }
}
