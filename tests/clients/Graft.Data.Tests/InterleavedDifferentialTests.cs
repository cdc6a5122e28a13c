using Graft.Consensus;
using Graft.Swarm;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace Graft.Data.Tests;

/// <summary>Interleaved connections get the results, rowids, errors, waits and time order of a SQLite file.</summary>
[Trait("Tier", "All")]
public sealed class InterleavedDifferentialTests : IDisposable
{
    private const string Busy = "error 5";
    private const string Conflict = "error 517";
    private const string Contents =
        "SELECT group_concat(id || ':' || n) FROM (SELECT * FROM plain UNION ALL SELECT * FROM counted "
        + "UNION ALL SELECT rowid, n FROM log UNION ALL SELECT * FROM sqlite_sequence)";

    // A writer holds the lock until its commit, so the rowids are in commit order.
    private const string CountTimes =
        "SELECT count(*) || ' times, ' || sum(at < earlier) || ' out of order' "
        + "FROM (SELECT at, lag(at) OVER (ORDER BY rowid) AS earlier FROM times)";

    private static readonly string[] Schema =
    [
        "CREATE TABLE plain(id INTEGER PRIMARY KEY, n UNIQUE)",
        "CREATE TABLE counted(id INTEGER PRIMARY KEY AUTOINCREMENT, n UNIQUE)",
        "CREATE TABLE log(n)",
        "CREATE TRIGGER logs AFTER INSERT ON plain BEGIN INSERT INTO log VALUES (new.id); END",
        "CREATE TABLE times(at DEFAULT (strftime('%Y-%m-%d %H:%M:%f', 'now')))",
        "CREATE TRIGGER inserted AFTER INSERT ON counted BEGIN INSERT INTO times(rowid) VALUES (NULL); END",
        "CREATE TRIGGER logged AFTER INSERT ON log BEGIN INSERT INTO times(rowid) VALUES (NULL); END",
    ];

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("graft-");
    private readonly ReexecutionAudit _audit = new();

    private static CancellationToken None => CancellationToken.None;

    public void Dispose() => _directory.Delete(recursive: true);

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, true)]
    [InlineData(3, false)]
    public void Statements_have_the_same_outcomes_as_in_SQLite(ulong seed, bool reachesLeader) =>
        DataWorld.Play(
            async world =>
            {
                world.FlushTime = TimeSpan.FromMilliseconds(2);
                if (!reachesLeader)
                {
                    world.Silence("a");
                }

                GraftDataSource source = world.Connect();
                string path = Path.Combine(_directory.FullName, "oracle.db");
                await using Pair first = new(await source.OpenConnectionAsync(None), path),
                    second = new(await source.OpenConnectionAsync(None), path),
                    third = new(await source.OpenConnectionAsync(None), path);
                foreach (string sql in Schema)
                {
                    Assert.Equal(first.Expect(sql), await first.SendAsync(sql));
                }

                Assert.InRange(await InterleaveAsync(world, [first, second, third], new SeededRandom(seed)), 10, 400);
                await using Pair reader = new(await source.OpenConnectionAsync(None), path);
                string times = reader.Expect("SELECT count(*) FROM times");
                Assert.Equal($"{times} times, 0 out of order", await reader.SendAsync(CountTimes));
                await world.DelayAsync(1000);
                Assert.Null(_audit.Miss);
                Assert.InRange(_audit.Entries, 10, int.MaxValue);
            },
            observer: _audit
        );

    // Returns the number of statements that had to wait. Only one waits at a time, because SQLite has no queue.
    private static async Task<int> InterleaveAsync(DataWorld world, Pair[] pairs, SeededRandom random)
    {
        (Pair Pair, string Sql, Task<string> Outcome)? waiting = null;
        int waits = 0;
        for (int step = 0; step < 400 || waiting is not null; step++)
        {
            await world.DelayAsync(1);
            Pair pair = pairs[random.Next(0, pairs.Length - 1)];
            string sql = Draw(random, pair.IsInTransaction);
            string expected = pair == waiting?.Pair ? Busy : pair.Expect(sql);
            if (expected != Busy)
            {
                Assert.Equal((step, sql, expected), (step, sql, await pair.SendAsync(sql)));
            }
            else if (waiting is null)
            {
                (waiting, waits) = ((pair, sql, pair.SendAsync(sql)), waits + 1);
                await world.DelayAsync(20);
            }

            if (waiting is var (waiter, blocked, outcome))
            {
                expected = waiter.Expect(blocked);
                string actual = expected != Busy || outcome.IsCompleted ? await outcome : Busy;
                Assert.Equal((step, blocked, expected), (step, blocked, actual));
                waiting = expected == Busy ? waiting : null;
            }
        }

        return waits;
    }

    private static string Draw(SeededRandom random, bool isInTransaction)
    {
        (string table, int n) = (random.Chance(500) ? "plain" : "counted", random.Next(0, 40));
        return random.Next(0, 13) switch
        {
            <= 1 => isInTransaction ? "COMMIT" : "BEGIN",
            2 => isInTransaction ? "ROLLBACK" : "BEGIN IMMEDIATE",
            <= 5 when !isInTransaction => random.Chance(700) ? "BEGIN" : "BEGIN IMMEDIATE",
            <= 6 => $"SELECT id FROM {table} WHERE n = {n}",
            7 => Contents,
            8 => $"INSERT INTO {table}(n) VALUES ({n}) RETURNING id",
            9 => $"INSERT OR IGNORE INTO {table}(n) VALUES ({n}), ({n + 1}), ({n + 2}) RETURNING id",
            10 => $"REPLACE INTO {table}(n) SELECT {n} RETURNING id",
            11 => $"UPDATE {table} SET n = n + 1 WHERE n = {n} RETURNING id",
            _ => $"DELETE FROM {table} WHERE id = (SELECT max(id) FROM {table}) RETURNING n",
        };
    }

    private sealed class Pair : IAsyncDisposable
    {
        private readonly GraftConnection _graft;
        private readonly SqliteConnection _file;
        private readonly List<(string Sql, string Outcome)> _reads = [];

        internal Pair(GraftConnection graft, string path)
        {
            (_graft, _file) = (graft, LocalSqlite.Open(path));
            Run("PRAGMA synchronous=OFF");
            Run("PRAGMA journal_mode=WAL");
        }

        internal bool IsInTransaction => raw.sqlite3_get_autocommit(_file.Handle) == 0;

        public async ValueTask DisposeAsync()
        {
            await _graft.DisposeAsync();
            await _file.DisposeAsync();
        }

        // SQLite fails a first write after any other commit, and Graft only if an earlier result has changed.
        internal string Expect(string sql)
        {
            if (!IsInTransaction)
            {
                _reads.Clear();
            }

            string outcome = Run(sql);
            if (sql.StartsWith("SELECT", StringComparison.Ordinal))
            {
                _reads.Add((sql, outcome));
            }
            else if (outcome == Conflict)
            {
                Run("ROLLBACK");
                if (_reads.TrueForAll(read => Run(read.Sql) == read.Outcome))
                {
                    Run("BEGIN");
                    return Run(sql);
                }
            }

            return outcome;
        }

        internal async Task<string> SendAsync(string sql)
        {
            try
            {
                return $"{await _graft.FetchAsync(sql, None)}";
            }
            catch (GraftSqlException failed)
            {
                string outcome = $"error {failed.SqliteExtendedErrorCode}";
                await (outcome == Conflict ? _graft.SendAsync("ROLLBACK", None) : Task.CompletedTask);
                return outcome;
            }
        }

        // Microsoft's commands would wait for the lock in real time.
        private string Run(string sql)
        {
            Assert.Equal(raw.SQLITE_OK, raw.sqlite3_prepare_v2(_file.Handle, sql, out sqlite3_stmt statement));
            using (statement)
            {
                int code = raw.sqlite3_step(statement);
                return code == raw.SQLITE_ROW ? $"{raw.sqlite3_column_text(statement, 0).utf8_to_string()}"
                    : code == raw.SQLITE_DONE ? ""
                    : $"error {raw.sqlite3_extended_errcode(_file.Handle)}";
            }
        }
    }
}
