namespace Graft.Sqlite.Tests;

/// <summary>A command's result and effects do not depend on which thread applies it.</summary>
/// <remarks>
/// The threaded state machine runs cached statements on the caller's thread and the rest on the writer's. The inline
/// one runs everything on the caller's thread.
/// </remarks>
public sealed class ShallowTests
{
    private const string Insert = "INSERT INTO t VALUES(?)";

    [Fact]
    public async Task A_cached_insert_returns_the_same_result_as_the_first_run()
    {
        await AssertAlikeAsync(
            "CREATE TABLE t(a)",
            TestDatabase.Request(Insert, SqlValue.FromInteger(1)),
            TestDatabase.Request(Insert, SqlValue.FromInteger(2))
        );
    }

    [Fact]
    public async Task A_value_that_grows_while_the_statement_runs_is_stored_whole()
    {
        const string Growing = "INSERT INTO t VALUES(replace(?, 'a', ?))";
        SqlValue few = SqlValue.FromText("a");
        SqlValue many = SqlValue.FromText(new string('a', 400));
        SqlValue word = SqlValue.FromText(new string('b', 400));

        await AssertAlikeAsync(
            "CREATE TABLE t(a)",
            TestDatabase.Request(Growing, few, word),
            TestDatabase.Request(Growing, many, word),
            TestDatabase.Request(Growing, few, word)
        );
    }

    [Fact]
    public async Task A_constraint_that_rolls_back_leaves_the_other_commands_of_the_batch()
    {
        await AssertAlikeAsync(
            "CREATE TABLE t(a UNIQUE ON CONFLICT ROLLBACK)",
            TestDatabase.Request(Insert, SqlValue.FromInteger(1)),
            TestDatabase.Request(Insert, SqlValue.FromInteger(2)),
            TestDatabase.Request(Insert, SqlValue.FromInteger(1)),
            TestDatabase.Request(Insert, SqlValue.FromInteger(3))
        );
    }

    [Fact]
    public async Task A_compiled_insert_with_a_byte_too_many_is_refused_and_nothing_halts()
    {
        byte[] insert = SqlWire.Encode(TestDatabase.Request(Insert, SqlValue.FromInteger(1)));

        await AssertAlikeAsync("CREATE TABLE t(a)", [insert, [.. insert, 0], insert]);
    }

    private static Task AssertAlikeAsync(string schema, params SqlRequest[] requests) =>
        AssertAlikeAsync(schema, [.. requests.Select(SqlWire.Encode)]);

    private static async Task AssertAlikeAsync(string schema, byte[][] encoded)
    {
        await using TestDatabase threaded = await TestDatabase.OpenAsync(ReplicationMode.Statements, static options =>
            options with
            {
                Inline = false,
            }
        );
        await using TestDatabase inline = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        ReadOnlyMemory<byte>[] commands = [.. encoded.Select(static command => (ReadOnlyMemory<byte>)command)];
        foreach (TestDatabase each in (TestDatabase[])[threaded, inline])
        {
            await each.ExecuteAsync(schema);
            await each.ApplyCommandsAsync(commands[..1]);
            await each.CommitAsync();
            await each.ExecuteAsync("DELETE FROM t");
        }

        // The test itself may be running on the writer's thread.
        ReadOnlyMemory<byte>[] answers = await Task.Run(() => threaded.ApplyCommandsAsync(commands));
        await threaded.CommitAsync();
        ReadOnlyMemory<byte>[] expected = await inline.ApplyCommandsAsync(commands);
        await inline.CommitAsync();

        Assert.Equal(
            expected.Select(static answer => answer.ToArray()),
            answers.Select(static answer => answer.ToArray())
        );
        Assert.Equal(await inline.RowsAsync("SELECT * FROM t"), await threaded.RowsAsync("SELECT * FROM t"));
    }
}
