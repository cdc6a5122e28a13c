namespace Graft.Sqlite.Tests;

/// <summary>
/// Loading an external database preserves its rows and their rowids, which other tables and full-text indexes
/// reference.
/// </summary>
public class LoadedDatabaseTests : BothModesTests
{
    /// <summary>Selects the rowids, a row referenced by rowid, and a full-text match.</summary>
    internal const string Rows =
        "SELECT group_concat(rowid || text), (SELECT text FROM notes, pins WHERE notes.rowid=note), (SELECT text "
        + "FROM notes WHERE rowid IN (SELECT rowid FROM found WHERE found MATCH 'tea')) FROM notes";

    /// <summary>The expected result of <see cref="Rows"/> on the database that <see cref="Make"/> creates.</summary>
    internal const string Kept = "'3bread,7tea,40milk'|'milk'|'tea'";

    // Without an INTEGER PRIMARY KEY or an index, SQLite may renumber these rows.
    private const string Notes =
        "CREATE TABLE notes(text); INSERT INTO notes(rowid, text) VALUES (3, 'bread'), (7, 'tea'), (40, 'milk'); "
        + "CREATE TABLE pins(note); INSERT INTO pins VALUES (40);"
        + "CREATE VIRTUAL TABLE found USING fts5(text, content='notes'); INSERT INTO found(found) VALUES ('rebuild')";

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("PRAGMA page_size=1024")]
    [InlineData("PRAGMA page_size=65536")]
    [InlineData("PRAGMA page_size=4096; PRAGMA auto_vacuum=FULL")]
    [InlineData("PRAGMA page_size=512; PRAGMA auto_vacuum=INCREMENTAL")]
    [InlineData("PRAGMA page_size=8192", "libsqlite3.so.0")]
    public async Task A_different_page_format_keeps_the_rowids(string pages, string? library = null)
    {
        SkipWithout(library);
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode, options =>
            options with
            {
                Library = library,
            }
        );

        Assert.Null((await SnapshotTests.LoadAsync(database, Make(pages))).Refusal);

        Assert.Equal(Kept, await database.RowsAsync(Rows));
        Assert.Equal("4096", await database.RowsAsync("PRAGMA page_size"));
        Assert.Equal("'ok'", await database.RowsAsync("PRAGMA integrity_check"));
        Assert.Null((await database.ExecuteAsync("INSERT INTO notes VALUES ('salt')")).FirstFailure);
        Assert.Empty(database.LeftoverFiles);
    }

    /// <summary>ANALYZE creates sqlite_stat4 in SQLite builds that enable it.</summary>
    [Theory]
    [InlineData("PRAGMA page_size=4096")]
    [InlineData("PRAGMA page_size=1024")]
    public async Task StatisticsThatNotEverySqliteHasAreLeftOutAsync(string pages)
    {
        const string Analyzed =
            "CREATE TABLE t(a); PRAGMA writable_schema=ON; CREATE TABLE sqlite_stat4(tbl, idx, neq, nlt, ndlt, "
            + "sample); INSERT INTO sqlite_stat4 VALUES ('t', 'i', '1', '0', '0', x'00')";
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await using TestDatabase first = await TestDatabase.OpenAsync(Mode, static options =>
            options with
            {
                Rules = RuleSets.First,
            }
        );

        Assert.Null((await SnapshotTests.LoadAsync(database, Make($"{pages}; {Analyzed}"))).Refusal);
        Assert.Contains(
            "the database has sqlite_stat4",
            (await SnapshotTests.LoadAsync(first, Make($"{pages}; {Analyzed}"))).Refusal?.Message,
            StringComparison.Ordinal
        );

        Assert.Equal(Kept, await database.RowsAsync(Rows));
        Assert.Equal(
            "0",
            await database.RowsAsync("SELECT count(*) FROM sqlite_master WHERE name LIKE 'sqlite_stat%'")
        );
        Assert.Null((await database.ExecuteAsync("ANALYZE")).FirstFailure);
    }

    /// <summary>
    /// SQLite assumes UTF-8 until the schema changes and then rejects the file, which would halt the nodes.
    /// </summary>
    [Fact]
    public async Task A_database_whose_encoding_SQLite_doesnt_know_is_refused()
    {
        const int EncodingAt = 59;
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        byte[] file = Make("PRAGMA page_size=4096");
        file[EncodingAt] = 4;

        SqlAnswer loaded = await SnapshotTests.LoadAsync(database, file);

        Assert.Contains("must use the same text encoding", loaded.Refusal?.Message, StringComparison.Ordinal);
        Assert.Null((await database.ExecuteAsync("CREATE TABLE u(a)")).FirstFailure);
    }

    /// <summary>
    /// First-release nodes renumber the rows when they apply this entry, and all nodes must end up with the same rows.
    /// </summary>
    [Fact]
    public async Task Rule_set_1_renumbers_rows()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode, static options =>
            options with
            {
                Rules = RuleSets.First,
            }
        );

        Assert.Null((await SnapshotTests.LoadAsync(database, Make("PRAGMA page_size=1024"))).Refusal);

        Assert.Equal("'1bread,2tea,3milk'|NULL|NULL", await database.RowsAsync(Rows));
    }

    [Fact]
    public async Task Conversion_skips_compatible_files_and_rejects_corrupt_ones()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        foreach (byte[] file in new[] { Make("PRAGMA page_size=4096"), [], "SELECT 1"u8.ToArray() })
        {
            using var source = new MemoryStream(file);
            Assert.Equal(
                (null, null),
                await database.Machine.ConvertAsync(source, TestContext.Current.CancellationToken)
            );
            Assert.Equal(0, source.Position);
        }

        byte[] damaged = Make("PRAGMA page_size=1024");
        damaged.AsSpan(1024).Fill(0xAB);
        using var unsent = new MemoryStream(damaged);
        (Stream? converted, string? refusal) = await database.Machine.ConvertAsync(
            unsent,
            TestContext.Current.CancellationToken
        );

        Assert.Null(converted);
        Assert.StartsWith("the database is corrupt", refusal, StringComparison.Ordinal);
        Assert.Empty(database.LeftoverFiles);
    }

    /// <summary>
    /// SQLite's integrity check skips the freelist if it reaches a view first, but checks it once another table exists.
    /// Such a database could be loaded, and then no node could take a snapshot.
    /// </summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("CREATE VIEW last AS SELECT 1")]
    [InlineData("CREATE TABLE gone(a); CREATE VIRTUAL TABLE last USING fts4(content=gone); DROP TABLE gone")]
    [InlineData("CREATE VIEW last AS SELECT 1", "PRAGMA auto_vacuum=FULL")]
    [InlineData("CREATE VIEW last AS SELECT 1", "PRAGMA page_size=4096", "libsqlite3.so.0")]
    public async Task A_corrupt_freelist_is_detected_regardless_of_the_schema(
        string last,
        string pages = "PRAGMA page_size=4096",
        string? library = null
    )
    {
        SkipWithout(library);
        string path = $"{TestDatabase.NewRoot()}.db";
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode, options =>
            options with
            {
                Library = library,
            }
        );
        try
        {
            DatabaseFile.Make(path, $"{pages}; CREATE TABLE t(a); INSERT INTO t VALUES (1); {last}");
            byte[] sound = await File.ReadAllBytesAsync(path, TestContext.Current.CancellationToken);
            Assert.Equal((null, null), FaultsOf(path, library));

            // Part of the first freelist page number (https://sqlite.org/fileformat.html#the_freelist).
            byte[] damaged = [.. sound];
            damaged[34] = 0x43;
            await ExpectRefusalAsync(damaged, "reelist: invalid page number 171");

            // Append one unreferenced page.
            byte[] longer = [.. sound, .. new byte[4096]];
            longer[31]++;
            await ExpectRefusalAsync(longer, "never used");

            Assert.Null((await SnapshotTests.LoadAsync(database, sound)).Refusal);
            Assert.NotEmpty(await database.ImageAsync());
            Assert.Equal("1", await database.RowsAsync("SELECT a FROM t"));
        }
        finally
        {
            File.Delete(path);
        }

        async Task ExpectRefusalAsync(byte[] file, string why)
        {
            await File.WriteAllBytesAsync(path, file, TestContext.Current.CancellationToken);
            (string? fault, string? refusal) = FaultsOf(path, library);
            Assert.Contains(why, fault, StringComparison.Ordinal);
            Assert.Contains(why, refusal, StringComparison.Ordinal);

            using var source = new MemoryStream(file);
            (_, refusal) = await database.Machine.ConvertAsync(source, TestContext.Current.CancellationToken);
            Assert.Contains(why, refusal, StringComparison.Ordinal);

            refusal = (await SnapshotTests.LoadAsync(database, file)).Refusal?.Message;
            Assert.Contains(why, refusal, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("DELETE")]
    [InlineData("WAL")]
    public void A_file_locked_by_another_writer_is_checked_on_a_copy(string journal)
    {
        string path = $"{TestDatabase.NewRoot()}.db";
        try
        {
            DatabaseFile.Make(path, $"PRAGMA journal_mode={journal}; CREATE TABLE t(a); CREATE VIEW last AS SELECT 1");
            byte[] file = [.. File.ReadAllBytes(path), .. new byte[4096]];
            using (
                var other = SqliteConnection.Open(
                    SqliteLibrary.Load(null),
                    path,
                    OpenFlags.ReadWrite | OpenFlags.NoMutex,
                    vfs: null
                )
            )
            {
                other.Execute("BEGIN IMMEDIATE");
                Assert.Equal((null, null), FaultsOf(path, library: null));
            }

            file[31]++;
            File.WriteAllBytes(path, file);
            using var writer = SqliteConnection.Open(
                SqliteLibrary.Load(null),
                path,
                OpenFlags.ReadWrite | OpenFlags.NoMutex,
                vfs: null
            );
            writer.Execute("BEGIN IMMEDIATE");

            Assert.Contains("never used", FaultsOf(path, library: null).Fault, StringComparison.Ordinal);
            Assert.Equal(file, Testing.SharedFile.Read(path));
        }
        finally
        {
            Array.ForEach(Directory.GetFiles(Path.GetDirectoryName(path)!, $"{Path.GetFileName(path)}*"), File.Delete);
        }
    }

    /// <summary>Released versions accept this file, and all nodes must decide the same way.</summary>
    [Fact]
    public async Task Rule_set_2_accepts_a_corrupt_freelist_hidden_by_a_view()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode, static options =>
            options with
            {
                Rules = RuleSets.Second,
            }
        );
        string path = $"{TestDatabase.NewRoot()}.db";
        try
        {
            DatabaseFile.Make(path, "CREATE TABLE t(a); CREATE VIEW last AS SELECT 1");
            byte[] damaged = await File.ReadAllBytesAsync(path, TestContext.Current.CancellationToken);
            damaged[34] = 0x43;

            Assert.Null((await SnapshotTests.LoadAsync(database, damaged)).Refusal);
        }
        finally
        {
            File.Delete(path);
        }
    }

    [Fact]
    public async Task ABackupWithoutFreePagesKeepsRowIdsAsync()
    {
        await using TestDatabase first = await TestDatabase.OpenAsync(Mode);
        await first.ExecuteAsync(Notes);
        using var backup = new MemoryStream();
        await first.Machine.BackupAsync(backup, vacuum: true, TestContext.Current.CancellationToken);
        await using TestDatabase second = await TestDatabase.OpenAsync(Mode);

        Assert.Null((await SnapshotTests.LoadAsync(second, backup.ToArray())).Refusal);

        Assert.Equal(Kept, await second.RowsAsync(Rows));
    }

    /// <summary>Creates a database file as another application would.</summary>
    /// <param name="pages">Pragmas that set the page format.</param>
    internal static byte[] Make(string pages)
    {
        string path = $"{TestDatabase.NewRoot()}.db";
        try
        {
            DatabaseFile.Make(path, $"{pages}; {Notes}");
            return File.ReadAllBytes(path);
        }
        finally
        {
            File.Delete(path);
        }
    }

    private static (string? Fault, string? Refusal) FaultsOf(string path, string? library)
    {
        using var file = DatabaseFile.Open(path, library);
        return (file.FindFault(), file.FindRefusal());
    }

    private static void SkipWithout(string? library)
    {
        try
        {
            SqliteLibrary.Load(library);
        }
        catch (SqliteLibraryException)
        {
            Assert.Skip($"This machine has no {library}.");
        }
    }
}
