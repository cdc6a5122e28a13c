using System.Text;
using static Graft.Sqlite.Tests.HostCluster;

namespace Graft.Sqlite.Tests;

public sealed class SizeLimitTests
{
    private const int Limit = 256 << 10;

    // Each row takes one page.
    private const string Endless =
        "SELECT hex(randomblob(1900)) FROM (WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT 1 FROM s) "
        + "SELECT i FROM s)";

    [Theory]
    [InlineData(false, 30)]
    [InlineData(true, 30)]
    [InlineData(true, 1)]
    public void A_full_database_accepts_deletions_and_then_inserts(bool capturesChanges, int rowsPerDeletion) =>
        Play(async cluster =>
        {
            SqliteDatabase shop = await OpenAsync(cluster);
            if (capturesChanges)
            {
                await shop.SetChangeRetentionAsync(
                    new ChangeRetention(TimeSpan.FromHours(1), 1 << 30),
                    default,
                    CancellationToken.None
                );
            }

            SqlFailure? full = null;
            for (int rows = 0; rows < 100 && full is null; rows++)
            {
                full = await WriteAsync(shop, Insert(1));
            }

            AssertFull(full);

            // A node publishes applied writes at the latest before a read.
            await ReadAsync(shop, "SELECT 1");
            Assert.InRange(shop.Machine.UsedBytes, Limit * 9 / 10, Limit);
            for (int left = 30; left > 0; left -= rowsPerDeletion)
            {
                Assert.Null(
                    await WriteAsync(
                        shop,
                        $"DELETE FROM t WHERE rowid IN (SELECT rowid FROM t LIMIT {rowsPerDeletion})"
                    )
                );
            }

            Assert.Null(await WriteAsync(shop, Insert(10)));
        });

    [Theory]
    [InlineData("", $"INSERT INTO t {Endless}")]
    [InlineData("", $"CREATE TABLE u AS {Endless}")]
    [InlineData("CREATE VIRTUAL TABLE u USING fts5(a)", $"INSERT INTO u {Endless}")]
    [InlineData("CREATE VIRTUAL TABLE u USING fts5(a)", $"INSERT INTO u {Endless} LIMIT 200")]
    [InlineData($"CREATE TRIGGER g AFTER DELETE ON t BEGIN INSERT INTO t {Endless}; END", "DELETE FROM t")]
    public void An_endless_write_stops_early(string schema, string sql) =>
        Play(async cluster =>
        {
            SqliteDatabase shop = await OpenAsync(cluster);
            Assert.Null(await WriteAsync(shop, $"{Insert(1)}; {schema}"));

            AssertFull(await WriteAsync(shop, sql));

            Assert.Equal("1", await ReadAsync(shop, "SELECT count(*) FROM t"));
            Assert.Null(await WriteAsync(shop, Insert(1)));
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_transaction_follows_the_current_limit(bool takesLock) =>
        Play(async cluster =>
        {
            SqliteDatabase shop = await OpenAsync(cluster);
            Assert.Null(await TransactAsync(shop, takesLock, Insert(10)));
            AssertFull(await TransactAsync(shop, takesLock, Insert(100)));
            AssertFull(await TransactAsync(shop, takesLock, $"INSERT INTO t {Endless}"));

            await shop.SetMaxSizeAsync(0, default, CancellationToken.None);

            Assert.Null(await TransactAsync(shop, takesLock, Insert(400)));
            Assert.Equal("410", await ReadAsync(shop, "SELECT count(*) FROM t"));
        });

    [Fact]
    public void An_exhausted_AUTOINCREMENT_is_not_blamed_on_the_limit_alone() =>
        Play(static async cluster =>
        {
            const string Next = "INSERT INTO u VALUES (NULL)";
            SqliteDatabase shop = await OpenAsync(cluster);
            Assert.Null(await WriteAsync(shop, $"CREATE TABLE u(id INTEGER PRIMARY KEY AUTOINCREMENT); {Next}"));
            AssertFull(await WriteAsync(shop, $"INSERT INTO t {Endless}"));
            Assert.Null(await WriteAsync(shop, "UPDATE sqlite_sequence SET seq=9223372036854775807"));

            SqlFailure?[] failures =
            [
                await WriteAsync(shop, Next),
                await TransactAsync(shop, takesLock: false, Next),
                await TransactAsync(shop, takesLock: true, Next),
            ];

            Assert.All(failures, static failure =>
            {
                Assert.Equal(ResultCode.Full, failure?.Code);
                Assert.Contains("AUTOINCREMENT", failure?.Message, StringComparison.Ordinal);
            });
        });

    [Fact]
    public void A_database_above_its_limit_accepts_what_does_not_grow_it_and_administration() =>
        Play(static async cluster =>
        {
            SqliteDatabase shop = await OpenAsync(cluster);
            await shop.SetMaxSizeAsync(0, default, CancellationToken.None);
            Assert.Null(await WriteAsync(shop, Insert(400)));
            await shop.SetMaxSizeAsync(Limit, default, CancellationToken.None);

            AssertFull(await WriteAsync(shop, Insert(1)));
            AssertFull(await TransactAsync(shop, takesLock: true, Insert(1)));
            await shop.SetChangeRetentionAsync(
                new ChangeRetention(TimeSpan.FromHours(1), 1 << 30),
                default,
                CancellationToken.None
            );
            Assert.Null(await WriteAsync(shop, "DELETE FROM t WHERE rowid > 200"));
            await shop.SetChangeRetentionAsync(null, default, CancellationToken.None);
            Assert.Null(await WriteAsync(shop, "UPDATE t SET a = lower(a)"));
            Assert.Null(await WriteAsync(shop, "VACUUM"));
            Assert.Equal(Limit, shop.Machine.State?.MaxBytes);
        });

    [Fact]
    public void A_load_must_fit_by_itself_and_keeps_the_state() =>
        Play(static async cluster =>
        {
            SqliteDatabase shop = await OpenAsync(cluster);
            SqliteDatabase source = await cluster.CreateAsync("source");
            Assert.Null(await WriteAsync(shop, Insert(50)));

            Assert.Null(await LoadAsync($"CREATE TABLE t(a); {Insert(45)}"));
            AssertFull(await LoadAsync(Insert(45)));
            AssertFull(await LoadAsync(Insert(300)));
            using var script = new MemoryStream(Encoding.UTF8.GetBytes(Insert(45)));
            AssertFull(
                (
                    await shop.RunAsync(
                        script,
                        SqlRequest.DefaultStepBudget,
                        TimeSpan.FromHours(1),
                        cancellation: CancellationToken.None
                    )
                )
                    .Answer
                    .FirstFailure
            );

            Assert.Null(await WriteAsync(shop, Insert(1)));
            Assert.Equal("46", await ReadAsync(shop, "SELECT count(*) FROM t"));
            Assert.Equal(new DatabaseState("shop", IsRetired: false, Limit), shop.Machine.State);

            async Task<SqlFailure?> LoadAsync(string sql)
            {
                Assert.Null(await WriteAsync(source, sql));
                await ReadAsync(source, "SELECT 1");
                using var file = new MemoryStream();
                await source.Machine.BackupAsync(file, vacuum: false, CancellationToken.None);
                file.Position = 0;
                return (await shop.LoadAsync(file, TimeSpan.FromHours(1), null, CancellationToken.None))
                    .Answer
                    .FirstFailure;
            }
        });

    private static string Insert(int rows) => $"INSERT INTO t {Endless} LIMIT {rows}";

    private static void AssertFull(SqlFailure? failure)
    {
        Assert.Equal(DatabaseErrors.Full(new DatabaseState("shop", IsRetired: false, Limit)), failure?.Message);
        Assert.Equal(ResultCode.Full, failure?.Code);
    }

    private static async Task<SqliteDatabase> OpenAsync(HostCluster cluster)
    {
        await cluster.StartAsync("a");
        SqliteDatabase shop = await cluster.CreateAsync("shop", Limit);
        Assert.Null(await WriteAsync(shop, "CREATE TABLE t(a)"));
        return shop;
    }

    private static async Task<SqlFailure?> TransactAsync(SqliteDatabase database, bool takesLock, string sql)
    {
        await using SqlTransaction transaction = await database.BeginAsync(
            new SqlTransactionOptions { TakesWriteLock = takesLock, IsOptimistic = !takesLock },
            default,
            CancellationToken.None
        );
        try
        {
            SqlAnswer answer = await transaction.ExecuteAsync(TestDatabase.Request(sql), CancellationToken.None);
            if (answer.FirstFailure is null)
            {
                await transaction.CommitAsync(cancellation: CancellationToken.None);
            }

            return answer.FirstFailure;
        }
        catch (TransactionRefusedException refused)
        {
            return refused.Failure;
        }
    }
}
