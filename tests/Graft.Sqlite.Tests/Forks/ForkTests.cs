using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Storage;
using Graft.Testing;

namespace Graft.Sqlite.Tests;

[Trait(TestReplication.Trait, TestReplication.None)]
public sealed class ForkTests
{
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(3, false)]
    [InlineData(4, true)]
    [InlineData(5, true)]
    [InlineData(6, true)]
    public void A_fork_reads_and_writes_as_a_plain_copy_of_its_commit_does(ulong seed, bool isInMemory)
    {
        var random = new SeededRandom(seed);
        using var database = new ForkedDatabase(isInMemory ? new MemoryDisk() : null);
        var open = new List<OpenFork>();
        for (int step = 0; step < TestTier.Size(quick: 60, all: 150); step++)
        {
            switch (random.Next(0, 9))
            {
                case 0 when open.Count < 8:
                    open.Add(new OpenFork(database));
                    break;
                case 1 or 2 when open.Count > 0:
                    open[random.Next(0, open.Count - 1)].WriteAndRollBack(random);
                    break;
                case 3 when open.Count > 0:
                    OpenFork renewed = open[random.Next(0, open.Count - 1)];
                    if (random.Chance(500))
                    {
                        renewed.Rest();
                        database.Commit(Draw(random));
                        database.Checkpoint("TRUNCATE");
                    }

                    renewed.Renew(database);
                    break;
                case 4 when open.Count > 0:
                    int ended = random.Next(0, open.Count - 1);
                    open[ended].Dispose();
                    open.RemoveAt(ended);
                    break;
                case 5:
                    database.Checkpoint(random.Chance(500) ? "PASSIVE" : "TRUNCATE");
                    break;
                case 6 when random.Chance(300):
                    database.Writer.Connection.Execute("VACUUM");
                    break;
                default:
                    database.Commit(Draw(random));
                    break;
            }

            if (open.Count > 0)
            {
                open[step % open.Count].Compare();
            }
        }

        open.ForEach(static each => each.Compare());
        open.ForEach(static each => each.Dispose());

        Assert.Equal("ok", database.Writer.Connection.Scalar("PRAGMA integrity_check"));
        Assert.Equal((0, 0L), (database.Forks.Count, database.Forks.SavedBytes));
        Assert.Null(database.Writer.Vfs.Changes);
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_fork_finds_its_pages_in_a_WAL_whose_index_has_several_blocks()
    {
        using var database = new ForkedDatabase();
        database.Commit($"{Rows(3_000)} INSERT INTO t SELECT i, zeroblob(3500) FROM n");
        database.Commit($"{Rows(200)} INSERT INTO u SELECT i, i FROM n");
        using var fork = new OpenFork(database);

        database.Commit("UPDATE t SET b=zeroblob(3501); DELETE FROM u");
        fork.Compare();
        database.Checkpoint("TRUNCATE");
        fork.Compare();
        database.Commit("DELETE FROM t");
        database.Writer.Connection.Execute("VACUUM");
        database.Checkpoint("TRUNCATE");

        fork.Compare();
    }

    [Fact]
    public void A_fork_keeps_pages_truncated_from_the_database()
    {
        using var database = new ForkedDatabase();
        database.Commit($"{Rows(300)} INSERT INTO t SELECT i, zeroblob(3500) FROM n");
        using var fork = new OpenFork(database);

        database.Commit("DELETE FROM t");
        database.Writer.Connection.Execute("VACUUM");
        database.Checkpoint("TRUNCATE");

        fork.Compare();
    }

    [Fact]
    [Trait("Tier", "All")]
    public void Only_pages_that_change_during_a_forks_life_are_kept()
    {
        using var database = new ForkedDatabase();
        database.Commit($"{Rows(2_000)} INSERT INTO t SELECT i, zeroblob(3500) FROM n");
        using Fork fork = database.Take();
        database.Commit("INSERT INTO u VALUES (1, 2)");

        database.Checkpoint("PASSIVE");
        database.Commit("INSERT INTO u VALUES (3, 4)");
        database.Checkpoint("TRUNCATE");

        Assert.InRange(database.Forks.SavedBytes, 1, 100_000);
    }

    [Fact]
    public void No_pages_are_kept_for_an_idle_fork()
    {
        using var database = new ForkedDatabase();
        database.Commit($"{Rows(300)} INSERT INTO t SELECT i, zeroblob(3500) FROM n");
        using var fork = new OpenFork(database);
        fork.Compare();

        fork.Rest();
        database.Commit("UPDATE t SET b=zeroblob(3501)");
        database.Checkpoint("TRUNCATE");
        Assert.Equal(0, database.Forks.SavedBytes);
        Assert.Null(database.Writer.Vfs.Changes);

        fork.Renew(database);
        fork.Compare();
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(false)]
    [InlineData(true)]
    public void Forks_are_lost_if_their_pages_cannot_be_saved_and_the_writer_continues(bool isDiskFull)
    {
        var disk = new SimulatedDisk(new SeededRandom(1));
        using var database = new ForkedDatabase(disk, isDiskFull ? long.MaxValue : 1 << 20);
        database.Commit($"{Rows(2_000)} INSERT INTO t SELECT i, zeroblob(3500) FROM n");
        database.Checkpoint("TRUNCATE");
        using Fork old = database.Take();
        using WriterSession session = Open(old);

        database.Commit("UPDATE t SET b=zeroblob(3501)");
        using Fork young = database.Take();
        disk.SetRate(DiskCall.Create, DiskFault.NoSpace, isDiskFull ? 1000 : 0);
        database.Checkpoint("TRUNCATE");
        disk.StopFaults();

        Assert.True(old.IsLost);
        Assert.False(old.CanRenew);
        Assert.Throws<SqliteException>(() => session.Connection.Scalar("SELECT sum(length(b)) FROM t"));
        Assert.Equal("7002000", database.Writer.Connection.Scalar("SELECT sum(length(b)) FROM t"));
        Assert.False(young.IsLost);
        using WriterSession other = Open(young);
        Assert.Equal("7002000", other.Connection.Scalar("SELECT sum(length(b)) FROM t"));
    }

    [Fact]
    public void Forks_are_lost_when_the_writer_is_closed()
    {
        using var database = new ForkedDatabase();
        using Fork fork = database.Take();
        using WriterSession session = Open(fork);

        database.Writer.Dispose();

        Assert.True(fork.IsLost);
        Assert.Throws<SqliteException>(() => session.Connection.Scalar("SELECT count(*) FROM t"));
        Assert.Throws<SqliteException>(session.Begin);
    }

    [Fact]
    public void A_writer_on_a_full_disk_reclaims_the_space_of_its_forks()
    {
        using var database = new ForkedDatabase();
        using Fork fork = database.Take();
        database.Writer.Vfs.InjectFault = (call, _) =>
            call == VfsCall.Write && !fork.IsLost ? ResultCode.Full : ResultCode.Ok;

        database.Commit("INSERT INTO t VALUES (1, 1)");

        Assert.True(fork.IsLost);
        Assert.Equal("1", database.Writer.Connection.Scalar("SELECT count(*) FROM t"));
    }

    [Fact]
    public void A_fork_that_was_committed_to_isn_t_renewed()
    {
        using var database = new ForkedDatabase();
        using Fork fork = database.Take();
        using WriterSession session = Open(fork);
        Assert.True(fork.CanRenew);

        session.Connection.Execute("CREATE TABLE v(x)");

        Assert.False(fork.CanRenew);
        Assert.Throws<InvalidOperationException>(() => fork.Renew(database.Writer.Connection));
        Assert.Equal("0", database.Writer.Connection.Scalar("SELECT count(*) FROM sqlite_master WHERE name='v'"));
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_long_transaction_of_a_fork_has_a_limit_of_its_own()
    {
        using var database = new ForkedDatabase(bytesMax: 30 << 20);
        using Fork fork = database.Take();
        using (WriterSession session = Open(fork))
        {
            session.Begin();
            session.Connection.Execute($"{Rows(5_000)} INSERT INTO t SELECT i, zeroblob(3500) FROM n");
            Assert.Equal("17500000", session.Connection.Scalar("SELECT sum(length(b)) FROM t"));
            SqliteException full = Assert.Throws<SqliteException>(() =>
                session.Connection.Execute($"{Rows(20_000)} INSERT INTO u SELECT i, zeroblob(3500) FROM n")
            );
            Assert.Equal(ResultCode.Full, ResultCode.Primary(full.Code));
        }

        Assert.False(fork.IsLost);
        Assert.Equal("0", database.Writer.Connection.Scalar("SELECT count(*) FROM t"));

        // SQLite unlinks a temporary file as soon as it is open, except on Windows, which deletes it when it is closed.
        Assert.Equal(OperatingSystem.IsWindows() ? 1 : 0, database.TemporaryFiles);
        fork.Dispose();
        Assert.Equal(0, database.TemporaryFiles);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Forks_are_read_on_other_threads_while_the_writer_commits_and_checkpoints()
    {
        using var database = new ForkedDatabase();
        database.Commit($"{Rows(2_000)} INSERT INTO t SELECT i, i || hex(zeroblob(200)) FROM n");
        var readers = new List<Task<bool>>();
        for (int i = 0; i < 12; i++)
        {
            for (int j = 0; j < 20; j++)
            {
                database.Commit($"UPDATE t SET b='{i}.{j}.' || a || hex(zeroblob(200)) WHERE a % 97 = {j * 4}");
                database.Commit($"INSERT INTO u VALUES ({i}, {j})");
                if (j % 7 == 0)
                {
                    database.Checkpoint(j == 0 ? "TRUNCATE" : "PASSIVE");
                }
            }

            string expected = ForkedDatabase.Contents(database.Writer.Connection);
            Fork fork = database.Take();
            readers.Add(Task.Run(() => ReadsAlways(fork, expected), TestContext.Current.CancellationToken));
        }

        Assert.All(await Task.WhenAll(readers), Assert.True);
        Assert.Equal((0, 0L), (database.Forks.Count, database.Forks.SavedBytes));
    }

    private static bool ReadsAlways(Fork fork, string expected)
    {
        using (fork)
        {
            using WriterSession session = Open(fork);
            bool isSame = true;
            for (int i = 0; i < 40; i++)
            {
                // Drop the cache so that every page is read again.
                session.Connection.Execute("PRAGMA cache_size=10; PRAGMA shrink_memory");
                isSame &= ForkedDatabase.Contents(session.Connection) == expected;
            }

            return isSame;
        }
    }

    private static WriterSession Open(Fork fork) => new(fork.Factory.OpenWriter(fork.Path), fork.Factory);

    private static string Rows(int count) =>
        $"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {count}) ";

    private static string Draw(SeededRandom random) =>
        random.Next(0, 9) switch
        {
            0 => $"DELETE FROM t WHERE a % {random.Next(2, 5)} = 0",
            1 => "DELETE FROM u",
            2 => "CREATE TABLE IF NOT EXISTS v(x PRIMARY KEY); INSERT OR IGNORE INTO v VALUES (random())",
            3 => "DROP TABLE IF EXISTS v",
            4 => $"UPDATE t SET b=b || '{random.Next(0, 99)}' WHERE a % 7 = {random.Next(0, 6)}",
            5 => $"UPDATE t SET b='{random.Next(0, 9999)}' WHERE a < 50",
            6 or 7 => Rows(random.Next(1, 300))
                + $"INSERT INTO t(b) SELECT i || hex(zeroblob({random.Next(1, 400)})) FROM n",
            _ => $"INSERT INTO u VALUES ({random.Next(0, 99)}, zeroblob({random.Next(0, 9000)}))",
        };

    /// <summary>A fork with its connection, and a plain copy of the same commit.</summary>
    private sealed class OpenFork : IDisposable
    {
        private readonly Fork _fork;
        private readonly WriterSession _session;
        private SqliteConnection _copy;

        internal OpenFork(ForkedDatabase database)
        {
            _fork = database.Take();
            _copy = database.Copy();
            _session = Open(_fork);
        }

        public void Dispose()
        {
            _session.Dispose();
            _fork.Dispose();
            _copy.Dispose();
        }

        internal void Rest() => _fork.Suspend();

        internal void Renew(ForkedDatabase database)
        {
            _fork.Renew(database.Writer.Connection);
            _copy.Dispose();
            _copy = database.Copy();
        }

        internal void Compare()
        {
            Assert.Equal(ForkedDatabase.Contents(_copy), ForkedDatabase.Contents(_session.Connection));
            Assert.Equal("ok", _session.Connection.Scalar("PRAGMA integrity_check"));
        }

        internal void WriteAndRollBack(SeededRandom random)
        {
            _session.Begin();
            _copy.Execute("BEGIN");
            for (int i = 0; i < 4; i++)
            {
                string sql = Draw(random).Replace("random()", "7", StringComparison.Ordinal);
                bool isKept = random.Chance(700);
                foreach (SqliteConnection connection in new[] { _session.Connection, _copy })
                {
                    connection.Execute($"SAVEPOINT s; {sql}; {(isKept ? string.Empty : "ROLLBACK TO s;")} RELEASE s");
                }
            }

            Compare();
            _session.RollBack();
            _copy.Execute("ROLLBACK");
        }
    }
}
