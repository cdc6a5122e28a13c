using Graft.Consensus;
using Graft.Pages;
using Graft.Storage;
using Graft.Testing;
using Graft.Tests.Support;

namespace Graft.Sqlite.Tests;

public sealed class PageVfsTests
{
    private const string Schema =
        "CREATE TABLE t(a INTEGER PRIMARY KEY, b); CREATE INDEX tb ON t(b); CREATE VIRTUAL TABLE f USING fts5(body); "
        + "CREATE VIRTUAL TABLE r USING rtree(id, low, high);";

    private const string Contents =
        "SELECT (SELECT group_concat(sql) FROM (SELECT sql FROM sqlite_master WHERE name NOT LIKE "
        + "'%graft%' ORDER BY 1))"
        + " || (SELECT count(*) || ' ' || total(a * length(b) * unicode(b)) FROM t)"
        + " || (SELECT ' ' || total(rowid) FROM f WHERE f MATCH 'w3')"
        + " || (SELECT ' ' || total(id) FROM r WHERE low < 500)";

    [Fact]
    [Trait("Tier", "All")]
    public void Replicas_and_reused_readers_see_what_plain_SQLite_computes_for_random_transactions()
    {
        for (int seed = 0; seed < TestTier.Size(quick: 3, all: 12, soak: 150); seed++)
        {
            CompareWithPlainSqlite(new SeededRandom((ulong)seed));
        }
    }

    [Fact]
    public void A_commit_that_does_not_grow_the_file_writes_only_the_changed_page()
    {
        using var database = new PagedDatabase();
        database.Commit("CREATE TABLE t(a)");

        database.Execute("INSERT INTO t VALUES(1)");

        Assert.Equal(FixedSettings.PageSize, database.Overlay.OpenBytes);
    }

    [Fact]
    public void A_statement_that_is_rolled_back_to_a_savepoint_leaves_an_empty_delta()
    {
        using var database = new PagedDatabase();
        database.Commit("CREATE TABLE t(a, b)");
        var encoder = new DeltaEncoder(FixedSettings.PageSize);

        database.Execute($"SAVEPOINT s; {Insert(50, 1000)}; ROLLBACK TO s; RELEASE s");
        encoder.Encode(database.Overlay, 1024);

        Assert.True(encoder.IsEmpty);
    }

    [Fact]
    public void A_reader_keeps_its_cache_until_the_version_changes()
    {
        using var database = new PagedDatabase();
        database.Commit("CREATE TABLE t(a); INSERT INTO t VALUES(1)");
        using ReaderPages pages = database.NewReader();
        using SqliteConnection reader = pages.Open();
        Assert.Equal("1", reader.Scalar("SELECT a FROM t"));

        ArrayPageFile same = database.Committed.Copy();
        pages.Hide();
        pages.Show(same, database.Version);
        Assert.Equal(("1", 0), (reader.Scalar("SELECT a FROM t"), same.Reads));

        database.Commit("UPDATE t SET a=2");
        pages.Show(database.Committed, database.Version);
        Assert.Equal("2", reader.Scalar("SELECT a FROM t"));
    }

    [Fact]
    public void A_reader_cannot_change_its_version_during_a_transaction()
    {
        using var database = new PagedDatabase();
        using ReaderPages pages = database.NewReader();
        using SqliteConnection reader = pages.Open();

        reader.Execute("BEGIN; SELECT * FROM sqlite_master");
        Assert.Throws<InvalidOperationException>(() => pages.Show(database.Committed, database.Version + 1));

        reader.Execute("COMMIT");
        pages.Show(database.Committed, database.Version + 1);
    }

    [Fact]
    public void The_exception_of_a_failed_read_is_kept_for_the_readers_owner()
    {
        using var database = new PagedDatabase();
        database.Commit("CREATE TABLE t(a)");
        using ReaderPages pages = database.NewReader();
        using SqliteConnection reader = pages.Open();
        var cause = new OperationCanceledException();
        database.Committed.ReadFailure = cause;

        SqliteException failed = Assert.Throws<SqliteException>(() => reader.Scalar("SELECT * FROM t"));

        Assert.Equal(ResultCode.InputOutputRead, failed.Code);
        Assert.Same(cause, pages.Failure);
        Assert.False(database.Files.SawFailure);
    }

    [Fact]
    public void A_second_connection_of_a_reader_can_run_the_structural_check_but_cannot_commit()
    {
        using var database = new PagedDatabase();
        database.Commit($"{Schema} CREATE VIEW v AS SELECT 1");
        using ReaderPages pages = database.NewReader();
        using SqliteConnection reader = pages.Open();

        string? verdict = reader.WithSecond(static second =>
        {
            second.Execute("BEGIN IMMEDIATE; DROP VIEW v");
            string? checkResult = second.Scalar("PRAGMA quick_check");
            Assert.Equal(ResultCode.ReadOnly, Assert.Throws<SqliteException>(() => second.Execute("COMMIT")).Code);
            return checkResult;
        });

        Assert.Equal("ok", verdict);
        Assert.Null(PageCheck.FindMissed(reader, RuleSets.Newest));
        Assert.Equal("1", reader.Scalar("SELECT * FROM v"));
    }

    [Theory]
    [InlineData("PRAGMA journal_mode")]
    [InlineData("PRAGMA main.JOURNAL_MODE=WAL")]
    [InlineData("SELECT * FROM pragma_journal_mode")]
    [InlineData("PRAGMA locking_mode")]
    [InlineData("PRAGMA synchronous")]
    [InlineData("PRAGMA auto_vacuum")]
    [InlineData("PRAGMA page_size")]
    public void Pragmas_return_the_same_column_and_value_as_on_a_database_in_WAL_mode(string pragma)
    {
        using var database = new PagedDatabase();
        using SqliteConnection wal = database.Files.OpenWriter(Path.Combine(database.Directory, "wal.db"));
        using ReaderPages pages = database.NewReader();
        using SqliteConnection reader = pages.Open();

        Assert.Equal(Describe(wal), Describe(reader));
        Assert.Equal(Describe(wal), Describe(database.Session.Connection));
        Assert.False(database.Overlay.IsModified);

        (string Name, SqlValueKind Kind, string Value) Describe(SqliteConnection connection)
        {
            // SQLite compiles a pragma again for its second run.
            using SqliteStatement statement = connection.Prepare(pragma);
            statement.Run();
            Assert.True(statement.StepOrThrow());
            return (NameText.Of(statement.Name(0)), statement.Type(0), NameText.Of(statement.Bytes(0)));
        }
    }

    [Fact]
    public void The_executor_cannot_write_a_header_that_turns_on_auto_vacuum()
    {
        using var database = new PagedDatabase();

        Assert.Throws<SqliteException>(() => database.Session.Connection.Execute("PRAGMA auto_vacuum=FULL; VACUUM"));

        Assert.Contains("auto_vacuum", database.Pages.Failure?.Message, StringComparison.Ordinal);
        Assert.False(database.Pages.IsOutOfSpace);
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(16, 0x20)]
    [InlineData(18, 2)]
    [InlineData(19, 2)]
    [InlineData(55, 1)]
    [InlineData(67, 1)]
    public void A_header_with_another_format_is_refused(int offset, byte value)
    {
        using var database = new PagedDatabase();
        byte[] firstPage = database.Committed.Modify(1).ToArray();
        DatabaseHeader.Check(firstPage);

        firstPage[offset] = value;

        Assert.Throws<InvalidDataException>(() => DatabaseHeader.Check(firstPage));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_normalized_WAL_database_can_be_read_as_pages(bool isHeaderCountStale)
    {
        using var database = new PagedDatabase(isOnDisk: true);
        string path = Path.Combine(database.Directory, "wal.db");
        using (SqliteConnection wal = database.Files.OpenWriter(path))
        {
            wal.Execute($"CREATE TABLE t(a, b); {Insert(20, 1000)}; PRAGMA wal_checkpoint(TRUNCATE)");
        }

        byte[] original = File.ReadAllBytes(path);
        if (isHeaderCountStale)
        {
            (original[31], original[95]) = (1, 0xFF);
            File.WriteAllBytes(path, original);
        }

        var replica = new ArrayPageFile();
        using (var file = NormalizedFile.Open(database.Files, path))
        {
            replica.SetPageCount(file.PageCount);
            for (uint page = 1; page <= file.PageCount; page++)
            {
                file.Read(page, replica.Modify(page));
            }

            Assert.Equal(replica.Checksum, file.Checksum);
        }

        using var pages = new ReaderPages(database.Files);
        pages.Show(replica, version: 1);
        using SqliteConnection reader = pages.Open();
        Assert.Equal(("20", "ok"), (reader.Scalar("SELECT count(*) FROM t"), reader.Scalar("PRAGMA integrity_check")));
        File.WriteAllBytes(path, original[..100]);
        Assert.Throws<InvalidDataException>(() => NormalizedFile.Open(database.Files, path));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_executor_can_vacuum_into_an_ordinary_file(bool isOnDisk)
    {
        using var database = new PagedDatabase(isOnDisk: isOnDisk);
        database.Commit($"CREATE TABLE t(a, b); {Insert(50, 1000)}; DELETE FROM t WHERE a > 1");
        string path = Path.Combine(database.Directory, "vacuumed.db");

        database.Session.Connection.Execute($"VACUUM INTO '{path}'");

        using var file = NormalizedFile.Open(database.Files, path);
        Assert.Equal((5u, false), (file.PageCount, database.Overlay.IsModified));
    }

    [Fact]
    public void A_rollback_restores_pages_from_a_journal_that_has_spilled()
    {
        using var database = new PagedDatabase(memoryBytes: 64 << 10);
        database.Commit($"CREATE TABLE t(a, b); {Insert(2200, 4000)}");
        database.Session.Connection.Execute("PRAGMA cache_size=10");

        database.Session.Begin();
        database.Session.Connection.Execute("UPDATE t SET b=zeroblob(4000)");
        Assert.NotEqual(database.Committed.Checksum, database.Overlay.Checksum);
        database.Session.RollBack();

        ArrayPageFile.AssertEqual(database.Committed, database.Overlay);
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("SAVEPOINT s", "ROLLBACK")]
    [InlineData("UPDATE t SET b=printf('%.4000c', 'y'); SAVEPOINT s", "ROLLBACK TO s")]
    public void A_flipped_bit_in_a_spilled_journal_fails_the_rollback(string before, string rollback)
    {
        bool flips = false;
        var disk = new WatchedDisk(new MemoryDisk()) { WrapFile = file => new BitFlippingFile(file, () => flips) };
        using var database = new PagedDatabase(otherFiles: disk);
        database.Commit($"CREATE TABLE t(a, b); {Insert(2200, 4000)}");
        SqliteConnection connection = database.Session.Connection;
        connection.Execute($"PRAGMA cache_size=10; BEGIN; {before}; UPDATE t SET b=zeroblob(4000)");
        flips = true;

        // SQLite doesn't report every error of a rollback, so the executor asks the VFS.
        _ = Record.Exception(() => connection.Execute(rollback));

        Assert.Throws<SqliteException>(database.Session.ThrowIfFileFailed);
    }

    [Fact]
    public void A_flipped_bit_in_a_sorter_file_fails_the_statement()
    {
        bool flips = false;
        var disk = new WatchedDisk(new MemoryDisk()) { WrapFile = file => new BitFlippingFile(file, () => flips) };
        using var database = new PagedDatabase(otherFiles: disk);
        database.Commit($"CREATE TABLE t(a, b); {Insert(700, 4000)}");
        SqliteConnection connection = database.Session.Connection;
        connection.Execute("PRAGMA cache_size=10; CREATE INDEX sound ON t(b, a)");
        Assert.Equal("ok", connection.Scalar("PRAGMA integrity_check"));
        flips = true;

        SqliteException failure = Assert.Throws<SqliteException>(() => connection.Execute("CREATE INDEX i ON t(b)"));

        Assert.Equal(ResultCode.InputOutput, ResultCode.Primary(failure.Code));
    }

    [Fact]
    public void A_spilled_journal_returns_the_newest_bytes_after_overwrites_and_reuse()
    {
        using var database = new PagedDatabase();
        var scratch = new PageScratch(database.Files, new TemporaryBudget(1 << 20, space: null));
        using var journal = new RollbackJournal(scratch, ScratchBytes.ChunkBytes);
        var random = new SeededRandom(1);
        byte[] model = new byte[5 * ScratchBytes.ChunkBytes];
        byte[] read = new byte[20_000];
        for (int round = 0; round < 200; round++)
        {
            if (round % 50 == 0)
            {
                journal.Truncate(0);
                Assert.Equal(ResultCode.Ok, journal.Write(model, 0));
            }

            int offset = random.Next(0, model.Length - read.Length);
            Span<byte> written = model.AsSpan(offset, random.Next(1, read.Length));
            written.Fill((byte)round);
            Assert.Equal(ResultCode.Ok, journal.Write(written, offset));

            offset = random.Next(0, model.Length - read.Length);
            Assert.Equal(ResultCode.Ok, journal.Read(read, offset));
            Assert.True(model.AsSpan(offset, read.Length).SequenceEqual(read), $"Round {round}");
        }
    }

    [Fact]
    public void Running_out_of_scratch_space_is_not_a_fault_and_the_executor_continues_after_reopening()
    {
        using var database = new PagedDatabase(memoryBytes: 64 << 10, scratchBytes: 64 << 10);
        database.Commit("CREATE TABLE t(a, b)");

        SqliteException failed = Assert.Throws<SqliteException>(() => database.Execute(Insert(100, 4000)));
        Assert.Equal((ResultCode.Full, true, null), (failed.Code, database.Pages.IsOutOfSpace, database.Pages.Failure));
        database.Discard();
        database.Commit(Insert(25, 4000));

        Assert.Equal("25", database.Session.Connection.Scalar("SELECT count(*) FROM t"));
    }

    /// <summary>Returns a statement that inserts rows with text of the given length into <c>t(a, b)</c>.</summary>
    internal static string Insert(int rows, int length, int firstKey = 1) =>
        $"WITH n(i) AS (SELECT {firstKey} UNION ALL SELECT i + 1 FROM n LIMIT {rows}) "
        + $"INSERT OR REPLACE INTO t SELECT i, printf('%d%.*c', i * 7919 % 1000, {length}, 'x') FROM n";

    private static void CompareWithPlainSqlite(SeededRandom random)
    {
        using var database = new PagedDatabase(memoryBytes: (long)random.NextBelow(40) << 12);
        using SqliteConnection plain = database.Files.OpenFunctions(entryClock: false);
        plain.Execute(Schema);
        database.Commit(Schema);
        using ReaderPages pages = database.NewReader();
        using SqliteConnection reader = pages.Open();
        for (int round = 0; round < 30; round++)
        {
            // With a small cache, SQLite writes pages before the transaction ends.
            database.Session.Connection.Execute(random.Chance(500) ? "PRAGMA cache_size=5" : "PRAGMA cache_size=2000");
            string sql = string.Join(';', Enumerable.Range(0, 3).Select(_ => RandomStatement(random)));
            switch (random.NextBelow(6))
            {
                case 0:
                    database.Execute(sql);
                    database.Discard();
                    break;
                case 1:
                    database.Session.Begin();
                    database.Session.Connection.Execute(sql);
                    database.Session.RollBack();
                    break;
                default:
                    plain.Execute(sql);
                    database.Execute(sql);
                    break;
            }

            database.Publish(rebases: random.Chance(400));
            ArrayPageFile.AssertEqual(database.Overlay, database.Committed);
            pages.Show(database.Committed, database.Version);
            Assert.Equal(plain.Scalar(Contents), reader.Scalar(Contents));
        }

        Assert.Equal("ok", reader.Scalar("PRAGMA integrity_check"));
        Assert.Equal("ok", database.Session.Connection.Scalar("PRAGMA integrity_check"));
    }

    private static string RandomStatement(SeededRandom random)
    {
        int key = (int)random.NextBelow(300) + 1;
        return random.NextBelow(11) switch
        {
            0 or 1 => Insert((int)random.NextBelow(40) + 1, 1 << (int)random.NextBelow(13), key),
            2 => $"DELETE FROM t WHERE a BETWEEN {key} AND {key + 60}",
            3 => $"UPDATE t SET b='{key}' || substr(b, 9) WHERE a % 7={key % 7}",
            4 => $"INSERT INTO f SELECT 'w' || (a % 9) || ' k{key}' FROM t ORDER BY a LIMIT 20",
            5 => $"DELETE FROM f WHERE rowid % 5={key % 5}; INSERT INTO f(f) VALUES('optimize')",
            6 => $"INSERT OR REPLACE INTO r SELECT a, a * {key} % 1000, 1000 FROM t",
            7 => $"CREATE TABLE IF NOT EXISTS x{key % 3} AS SELECT * FROM t",
            8 => $"DROP TABLE IF EXISTS x{key % 3}",
            9 => "DROP INDEX tb; CREATE INDEX tb ON t(b DESC, a)",
            _ => $"SAVEPOINT s; {RandomStatement(random)}; ROLLBACK TO s; RELEASE s",
        };
    }
}
