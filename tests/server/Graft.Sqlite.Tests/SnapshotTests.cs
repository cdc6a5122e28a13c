using System.Security.Cryptography;

namespace Graft.Sqlite.Tests;

public class SnapshotTests : BothModesTests
{
    /// <summary>
    /// SQLite's integrity check reports these as malformed, and any client can create one. That must not prevent nodes
    /// from restoring snapshots.
    /// </summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("CREATE VIRTUAL TABLE f USING fts4(x, content='t')")]
    [InlineData("CREATE VIRTUAL TABLE f USING fts4(x, content='missing')")]
    [InlineData(
        "CREATE VIRTUAL TABLE f USING fts5(x, content='t'); INSERT INTO f(rowid, x) VALUES (1, 'one'); DELETE FROM t"
    )]
    public async Task AFullTextIndexThatDoesntFitItsContentIsRestoredAsync(string index)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync($"CREATE TABLE t(x); {index}; INSERT INTO t VALUES ('one two')");
        await using TestDatabase other = await TestDatabase.OpenAsync(Mode);

        await other.RestoreAsync(await database.ImageAsync(), database.Index);

        Assert.Equal(await database.DigestAsync(), await other.DigestAsync());
    }

    /// <summary>
    /// SQLite's integrity check computes generated columns too, and any client can create one that fails.
    /// </summary>
    [Theory]
    [InlineData("json_type(a, 'no path')")]
    [InlineData("abs(a)")]
    public async Task A_failing_generated_column_does_not_prevent_snapshots(string column)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync(
            "CREATE TABLE t(a); INSERT INTO t VALUES ('{}'), (-9223372036854775808);"
                + $"ALTER TABLE t ADD COLUMN b AS ({column})"
        );
        Assert.NotNull((await database.QueryAsync("SELECT b FROM t")).FirstFailure);
        await using TestDatabase other = await TestDatabase.OpenAsync(Mode);

        await other.RestoreAsync(await database.ImageAsync(), database.Index);

        Assert.Equal("2", await other.RowsAsync("SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task An_image_restores_the_state_at_the_time_of_capture()
    {
        await using TestDatabase first = await TestDatabase.OpenAsync(Mode);
        await using TestDatabase second = await TestDatabase.OpenAsync(Mode);
        await first.ExecuteAsync(
            "CREATE TABLE t(id INTEGER PRIMARY KEY, r DEFAULT (random())); INSERT INTO t DEFAULT VALUES"
        );
        using IStateImage image = await first.Machine.CaptureAsync();
        UInt128 then = await first.DigestAsync();
        await first.ExecuteAsync("INSERT INTO t DEFAULT VALUES");
        using var bytes = new MemoryStream();
        await image.WriteAsync(bytes, TestContext.Current.CancellationToken);
        await second.ExecuteAsync("CREATE TABLE other(a)");
        await second.RestoreAsync(bytes.ToArray(), 1, new StateRow("k"u8.ToArray(), "v"u8.ToArray()));
        Assert.Equal(then, await second.DigestAsync());
        Assert.Equal(1UL, second.Machine.Durable.Value);
        await second.ExecuteAsync("INSERT INTO t DEFAULT VALUES");
        Assert.Equal(await first.DigestAsync(), await second.DigestAsync());
        await second.ReopenAsync();
        Assert.Equal("v"u8, Assert.Single(second.OpenedWith).Value!.Value.Span);
        Assert.Equal(await first.DigestAsync(), await second.DigestAsync());
    }

    [Fact]
    public async Task An_open_image_stays_readable_after_a_restore()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync("CREATE TABLE t(a); INSERT INTO t VALUES (1)");
        byte[] image = await database.ImageAsync();
        using IStateImage before = await database.Machine.CaptureAsync();
        await database.ExecuteAsync("INSERT INTO t VALUES (2)");
        await database.RestoreAsync(image, 1);
        Assert.Equal("1", await database.RowsAsync("SELECT count(*) FROM t"));
        using var bytes = new MemoryStream();
        await before.WriteAsync(bytes, TestContext.Current.CancellationToken);
        Assert.NotEqual(0, bytes.Length);
        Assert.Empty(database.LeftoverFiles);
    }

    [Fact]
    public async Task A_corrupt_image_is_not_restored()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync("CREATE TABLE t(a)");
        byte[] image = await database.ImageAsync();
        RandomNumberGenerator.Fill(image.AsSpan(image.Length / 2, 2000));
        Type expected = database.ReplicatesEffects ? typeof(InvalidDataException) : typeof(SqliteException);
        await Assert.ThrowsAsync(expected, () => database.RestoreAsync(image, 1));
        await database.ReopenAsync();
        Assert.Equal("0", await database.RowsAsync("SELECT count(*) FROM t"));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_backup_omits_internal_tables_and_loads_into_another_database()
    {
        await using TestDatabase first = await TestDatabase.OpenAsync(Mode);
        SqlAnswer made = await first.ExecuteAsync(
            "CREATE TABLE t(id INTEGER PRIMARY KEY, b); CREATE VIRTUAL TABLE f USING fts5(x); "
                + "INSERT INTO f VALUES ('hello world')"
        );
        Assert.Equal(
            ["changed 0 last 0", "changed 1 last 10", "changed 1 last 1"],
            made.Results.Select(TestDatabase.Text)
        );
        await first.ExecuteAsync(
            "INSERT INTO t(b) WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < 2000) SELECT "
                + "randomblob(600) FROM c"
        );
        using var backup = new MemoryStream();
        await first.Machine.BackupAsync(backup, vacuum: true, TestContext.Current.CancellationToken);
        await using TestDatabase second = await TestDatabase.OpenAsync(Mode);
        await second.ExecuteAsync("CREATE TABLE gone(a)");
        await second.CommitAsync(new StateRow("k"u8.ToArray(), "v"u8.ToArray()));
        Assert.Null((await LoadAsync(second, backup.ToArray())).Refusal);
        Assert.Equal(await first.DigestAsync(), await second.DigestAsync());
        Assert.Equal("1", await second.RowsAsync("SELECT count(*) FROM f WHERE f MATCH 'hello'"));

        // The node's internal rows and the agreed engine survive the load and a restart.
        await second.ReopenAsync();
        Assert.Equal("v"u8, Assert.Single(second.OpenedWith).Value!.Value.Span);
        Assert.True(second.Machine.HasAgreed);
        Assert.Null((await second.ExecuteAsync("INSERT INTO t(b) VALUES (1)")).FirstFailure);
    }

    [Fact]
    public async Task A_failed_load_changes_nothing_and_reports_the_reason()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync("CREATE TABLE t(a); INSERT INTO t VALUES (1)");
        Assert.Contains(
            "not a SQLite database",
            (await LoadAsync(database, "CREATE TABLE x(a);"u8.ToArray())).Refusal!.Message,
            StringComparison.Ordinal
        );
        byte[] image = await database.FileAsync();
        Assert.Contains("_graft_", (await LoadAsync(database, image)).Refusal!.Message, StringComparison.Ordinal);
        using var backup = new MemoryStream();
        await database.Machine.BackupAsync(backup, cancellation: TestContext.Current.CancellationToken);
        byte[] damaged = backup.ToArray();
        damaged.AsSpan(4096).Fill(0xAB);
        Assert.Contains(
            "the database is corrupt",
            (await LoadAsync(database, damaged)).Refusal!.Message,
            StringComparison.Ordinal
        );
        byte[] hash = SHA256.HashData(damaged);
        ReadOnlyMemory<byte>[] answers = await database.ApplyCommandsAsync(
            Upload.EncodeBegin(new Upload(hash, 10, 5)),
            Upload.EncodePiece(hash, 5, new byte[5]),
            Upload.EncodeEnd(hash)
        );
        await database.CommitAsync();
        Assert.Contains(
            "missing a chunk at byte 0",
            SqlWire.DecodeAnswer(answers[2]).Refusal!.Message,
            StringComparison.Ordinal
        );
        answers = await database.ApplyCommandsAsync(
            Upload.EncodeBegin(new Upload(hash, 10, 2)),
            Upload.EncodePiece(SHA256.HashData(hash), 0, new byte[5]),
            Upload.EncodePiece(hash, 0, new byte[5]),
            Upload.EncodePiece(hash, 5, new byte[5])
        );
        await database.CommitAsync();
        Assert.Contains(
            "the upload is not in progress",
            SqlWire.DecodeAnswer(answers[1]).Refusal!.Message,
            StringComparison.Ordinal
        );
        Assert.Null(SqlWire.DecodeAnswer(answers[2]).Refusal);

        // Accepting more data than announced could fill every node's disk.
        byte[] many = new byte[11];
        ReadOnlyMemory<byte>[] beyond = await database.ApplyCommandsAsync(
            Upload.EncodeBegin(new Upload(hash, 10, 60)),
            Upload.EncodePiece(hash, 0, many),
            Upload.EncodePiece(hash, 0, many.AsSpan(0, 6)),
            Upload.EncodePiece(hash, 1, many.AsSpan(0, 5))
        );
        await database.CommitAsync();
        Assert.Equal(
            [false, true, false, true],
            beyond.Select(static answer => SqlWire.DecodeAnswer(answer).Refusal is not null)
        );

        // The upload has expired: the third entry after its start is more than two seconds later.
        Assert.Contains(
            "the upload is not in progress",
            SqlWire.DecodeAnswer(answers[3]).Refusal!.Message,
            StringComparison.Ordinal
        );
        Assert.Equal("1", await database.RowsAsync("SELECT a FROM t"));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(16)]
    [InlineData(18)]
    [InlineData(19)]
    [InlineData(21)]
    [InlineData(47)]
    [InlineData(59)]
    [InlineData(100)]
    [InlineData(105)]
    public async Task A_file_with_a_corrupt_header_never_halts_the_node(int at)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync("CREATE TABLE t(a); INSERT INTO t VALUES (1)");
        using var backup = new MemoryStream();
        await database.Machine.BackupAsync(backup, cancellation: TestContext.Current.CancellationToken);
        foreach (byte value in new byte[] { 0, 1, 2, 3, 7, 255 })
        {
            byte[] changed = backup.ToArray();
            changed[at] = value;
            await LoadAsync(database, changed);
            Assert.Null((await database.ExecuteAsync("CREATE TABLE IF NOT EXISTS other(a)")).FirstFailure);
        }
    }

    internal static async Task<SqlAnswer> LoadAsync(TestDatabase database, byte[] bytes)
    {
        byte[] hash = await SendAsync(database, bytes);
        return await ExecuteAloneAsync(database, Upload.EncodeEnd(hash));
    }

    /// <summary>Uploads all chunks of a database without activating it.</summary>
    /// <returns>The hash that identifies the upload.</returns>
    internal static async Task<byte[]> SendAsync(TestDatabase database, byte[] bytes)
    {
        byte[] hash = SHA256.HashData(bytes);
        await ExecuteAloneAsync(database, Upload.EncodeBegin(new Upload(hash, bytes.Length, 1000)));
        for (int offset = 0; offset < bytes.Length; offset += Upload.PieceBytes)
        {
            await ExecuteAloneAsync(
                database,
                Upload.EncodePiece(
                    hash,
                    offset,
                    bytes.AsSpan(offset, Math.Min(Upload.PieceBytes, bytes.Length - offset))
                )
            );
        }

        return hash;
    }

    internal static async Task<SqlAnswer> ExecuteAloneAsync(TestDatabase database, byte[] command)
    {
        Assert.True(database.Machine.StandsAlone(command));
        ReadOnlyMemory<byte>[] answers = await database.ApplyCommandsAsync(command);
        await database.CommitAsync();
        return SqlWire.DecodeAnswer(answers[0]);
    }
}
