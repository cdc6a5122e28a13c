using System.Security.Cryptography;
using System.Text;

namespace Graft.Sqlite.Tests;

/// <summary>A SQL script uploaded in chunks behaves the same as a single request.</summary>
[Trait("Tier", "All")]
public sealed class LoadedTextTests
{
    // Covers per-entry behavior and effects that only appear mid-entry: randomness, time, connection state, triggers,
    // and rows larger than their statement.
    private const string Story =
        """
            PRAGMA defer_foreign_keys=ON;
            -- a comment; with a semicolon
            BEGIN TRANSACTION;
            CREATE TABLE t(id INTEGER PRIMARY KEY, a, r DEFAULT (random()), at DEFAULT CURRENT_TIMESTAMP);
            CREATE TABLE log(id, what, total, changed);
            CREATE TRIGGER noted AFTER INSERT ON t BEGIN
              INSERT INTO log VALUES (new.id, CASE WHEN new.id % 2 THEN 'odd; or so' ELSE 'even' END,
            """
        + """
             total_changes(), changes());
              UPDATE log SET what=what || '!' WHERE id=new.id AND new.id % 7=0;
            END;
            INSERT INTO t(a) VALUES ('it''s; one'), ("two");
            COMMIT; ;;
            INSERT INTO t(a) SELECT a || length(a) FROM t;
            /* another; comment */ INSERT INTO log VALUES (0, 'then', total_changes(), changes());
            """;

    private const string Longer =
        "UPDATE t SET a=hex(zeroblob(3000)) WHERE id=1; INSERT INTO log VALUES (0, 'later', "
        + "total_changes(), changes());";

    private const string RollsBack =
        "CREATE TABLE u(a UNIQUE); INSERT INTO u VALUES (1); INSERT OR ROLLBACK INTO u VALUES (1); SELECT 1;";

    [Theory]
    [InlineData(Story, 7)]
    [InlineData(Story, 100)]
    [InlineData(Story + Longer, 64)]
    [InlineData(Story + Longer, 100_000)]
    [InlineData(Story + RollsBack, 50, "12 of the script: INSERT OR ROLLBACK INTO u VALUES (1)")]
    [InlineData(Story + "DELETE FROM missing; SELECT 1;", 50, "10 of the script: DELETE FROM missing")]
    [InlineData(Story + "SELECT 'no end", 50, "10 of the script: SELECT 'no end")]
    [InlineData(Story + "SAVEPOINT a; DELETE FROM t; DELETE FROM log; ROLLBACK TO a; RELEASE a;", 7)]
    [InlineData("-- nothing", 4)]
    public async Task A_chunked_script_behaves_like_a_single_request(string text, int pieceBytes, string? failed = null)
    {
        await using TestDatabase pieces = await TestDatabase.OpenAsync();
        await using TestDatabase whole = await TestDatabase.OpenAsync();
        foreach (TestDatabase database in (TestDatabase[])[pieces, whole])
        {
            await database.ExecuteAsync("CREATE TABLE before(a); INSERT INTO before VALUES (1), (2)");
        }

        SqlAnswer ran = await RunAsync(pieces, Encoding.UTF8.GetBytes(text), pieceBytes);
        whole.RewindTo(pieces.Index - 1);
        SqlAnswer asked = (
            await whole.ExecuteAsync(
                TestDatabase.Request(text) with
                {
                    AllOrNothing = true,
                    StepBudget = SqlRequest.StepBudgetMax,
                }
            )
        )[0];

        Assert.Equal(await whole.DigestAsync(), await pieces.DigestAsync());
        Assert.Equal(
            TestDatabase.Text(asked).Split('\n')[^1] + (failed is null ? "" : $" (in statement {failed})"),
            TestDatabase.Text(ran)
        );
        Assert.Equal(asked.Steps, ran.Steps);
        Assert.InRange(ran.Results.Count, 0, 1);
    }

    [Fact]
    public async Task A_dump_of_many_megabytes_is_run_in_little_memory()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        var text = new StringBuilder("BEGIN; CREATE TABLE t(id INTEGER PRIMARY KEY, a, b);\n");
        for (int i = 1; i <= 40_000; i++)
        {
            text.Append("INSERT INTO t VALUES(")
                .Append(i)
                .Append(",'")
                .Append('x', i % 1000 == 0 ? 9_000 : 40)
                .Append("','")
                .Append('y', i % 1000 == 0 ? 9_000 : 40)
                .Append("');\n");
        }

        text.Append("COMMIT;\n");
        SqlAnswer ran = await RunAsync(database, Encoding.UTF8.GetBytes(text.ToString()), Upload.PieceBytes);

        Assert.Null(ran.FirstFailure);
        Assert.Equal(
            "40000|800020000|1958400",
            await database.RowsAsync("SELECT count(*), sum(id), sum(length(a)) FROM t")
        );
        Assert.InRange(ran.Steps, 1, 4_000_000);
    }

    // Consumed chunks are deleted inside the script's own transaction, so a rollback restores them.
    [Fact]
    public async Task A_script_continues_after_a_rollback()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        string Rows(int value) =>
            string.Concat(Enumerable.Repeat($"INSERT INTO t VALUES ({value}, '{new string('x', 300_000)}');", 4));
        string text =
            $"CREATE TABLE t(a, b); BEGIN; {Rows(1)} ROLLBACK; BEGIN; {Rows(2)} COMMIT; BEGIN; "
            + $"{Rows(3)} ROLLBACK; {Rows(4)}";

        SqlAnswer ran = await RunAsync(database, Encoding.UTF8.GetBytes(text), Upload.PieceBytes);

        Assert.Null(ran.FirstFailure);
        Assert.Equal("2|4\n4|4", await database.RowsAsync("SELECT a, count(*) FROM t GROUP BY a"));
    }

    [Fact]
    public async Task A_failed_script_leaves_no_changes_and_reports_the_reason()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Rules = RuleSets.First,
            }
        );
        UInt128 before = await database.DigestAsync();
        byte[] tooLong = Encoding.UTF8.GetBytes(
            $"CREATE TABLE t(a); INSERT INTO t VALUES (x'{new string('0', 2_000_000)}'); SELECT 1;"
        );

        Assert.StartsWith(
            "error 18: a statement of the text has more than 1 MiB",
            TestDatabase.Text(await RunAsync(database, tooLong, Upload.PieceBytes)),
            StringComparison.Ordinal
        );
        Assert.StartsWith(
            "error 1: the text has a NUL in it",
            TestDatabase.Text(await RunAsync(database, "CREATE TABLE t(a); SELECT '\0';"u8.ToArray(), 10)),
            StringComparison.Ordinal
        );
        Assert.StartsWith(
            "refused 9: the request is too expensive",
            TestDatabase.Text(
                await RunAsync(
                    database,
                    (
                        "CREATE TABLE t(a); WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT "u8
                        + "10000) SELECT count(*) FROM n;"u8
                    ).ToArray(),
                    10,
                    stepBudget: 1
                )
            ),
            StringComparison.Ordinal
        );

        // The upload was discarded, so it cannot be run again.
        byte[] hash = SHA256.HashData(tooLong);
        Assert.Contains(
            "no load of this name",
            SqlWire.DecodeAnswer((await database.ApplyCommandsAsync(Upload.EncodeRun(hash, 1)))[0]).Refusal!.Message,
            StringComparison.Ordinal
        );
        await database.CommitAsync();
        Assert.Equal(before, await database.DigestAsync());
    }

    internal static async Task<SqlAnswer> RunAsync(
        TestDatabase database,
        byte[] text,
        int pieceBytes,
        long stepBudget = SqlRequest.StepBudgetMax
    )
    {
        byte[] hash = SHA256.HashData(text);
        await SnapshotTests.ExecuteAloneAsync(database, Upload.EncodeBegin(new Upload(hash, text.Length, 100_000)));
        for (int offset = 0; offset < text.Length; offset += pieceBytes)
        {
            await SnapshotTests.ExecuteAloneAsync(
                database,
                Upload.EncodePiece(hash, offset, text.AsSpan(offset, Math.Min(pieceBytes, text.Length - offset)))
            );
        }

        return await SnapshotTests.ExecuteAloneAsync(database, Upload.EncodeRun(hash, stepBudget));
    }
}
