using System.Text;
using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>Tests step conditions, and batches that can be recognized up front as a complete transaction.</summary>
public sealed class HranaBatchTests : IAsyncDisposable
{
    private readonly ScriptedConnection _connection = new();

    public ValueTask DisposeAsync() => _connection.DisposeAsync();

    /// <summary>
    /// The batches have the form that <c>client.batch()</c> and <c>client.migrate()</c> send in libSQL's clients.
    /// </summary>
    [Theory]
    [InlineData(
        "BEGIN IMMEDIATE | 0:INSERT 1 | 1:INSERT 2 | 2:COMMIT | !3:ROLLBACK",
        "as one: INSERT 1; INSERT 2",
        "ok ok ok ok -"
    )]
    [InlineData("BEGIN | 0&:INSERT 1 | 1&:COMMIT | !2:ROLLBACK", "as one: INSERT 1", "ok ok ok -")]
    [InlineData(
        "BEGIN | 0:INSERT 1 | 1:FAIL | 2:INSERT 3 | 3:COMMIT | !4:ROLLBACK",
        "as one: INSERT 1; FAIL; INSERT 3",
        "ok ok SQLITE_CONSTRAINT - - ok"
    )]
    [InlineData(
        "PRAGMA foreign_keys=off | BEGIN | 1:DROP x | 2:COMMIT | !3:ROLLBACK | PRAGMA foreign_keys=on",
        "as one: PRAGMA foreign_keys=OFF; DROP x",
        "ok ok ok ok - ok"
    )]
    [InlineData("BEGIN | 0:COMMIT | !1:ROLLBACK", "", "ok ok -")]
    [InlineData(
        "BEGIN TRANSACTION READONLY | 0&:SELECT 1 | 1&:SELECT 2 | 2&:COMMIT | !3:ROLLBACK",
        "as one: SELECT 1; SELECT 2",
        "ok ok ok ok -"
    )]
    public async Task A_whole_transaction_is_one_request(string steps, string calls, string outcomes)
    {
        Assert.Equal(outcomes, await RunAsync(steps));
        Assert.Equal(calls, string.Join(" | ", _connection.Calls));
    }

    [Theory]
    [InlineData("BEGIN | 0:INSERT 1", "BEGIN | INSERT 1", "ok ok")]
    [InlineData("BEGIN | 0:INSERT 1 | 1:COMMIT", "BEGIN | INSERT 1 | COMMIT", "ok ok ok")]
    [InlineData("BEGIN | INSERT 1 | COMMIT | !2:ROLLBACK", "BEGIN | INSERT 1 | COMMIT", "ok ok ok -")]
    [InlineData(
        "BEGIN TRANSACTION READONLY | 0:INSERT 1 | 1:COMMIT | !2:ROLLBACK",
        "BEGIN TRANSACTION READONLY | INSERT 1 | COMMIT",
        "ok ok ok -"
    )]
    [InlineData(
        "BEGIN | 0:INSERT 1 | 1:ROLLBACK | 2&:INSERT 2 | 3&:COMMIT | !4:ROLLBACK",
        "BEGIN | INSERT 1 | ROLLBACK | ROLLBACK",
        "ok ok ok - - ok"
    )]
    [InlineData(
        "FAIL | 0:INSERT 1 | !0:INSERT 2 | x0:INSERT 3 | x1:INSERT 4",
        "FAIL | INSERT 2 | INSERT 3",
        "SQLITE_CONSTRAINT - ok ok -"
    )]
    public async Task Other_batches_run_step_by_step_as_their_conditions_say(
        string steps,
        string calls,
        string outcomes
    )
    {
        Assert.Equal(outcomes, await RunAsync(steps));
        Assert.Equal(calls, string.Join(" | ", _connection.Calls));
    }

    [Theory]
    [InlineData("BEGIN | 0&:INSERT 1 | 1&:UPDATE 2 | DELETE 3", "BEGIN | INSERT 1; UPDATE 2; DELETE 3", "ok ok ok ok")]
    [InlineData("INSERT 1 | INSERT 2", "INSERT 1 | INSERT 2", "ok ok")]
    [InlineData(
        "BEGIN | UPDATE 1 | INSERT last_insert_rowid()",
        "BEGIN | UPDATE 1 | INSERT last_insert_rowid()",
        "ok ok ok"
    )]
    [InlineData(
        "BEGIN | INSERT 1 | INSERT 2 | SELECT 3 | INSERT 4 | INSERT 5 returning a | INSERT 6 | INSERT ?",
        "BEGIN | INSERT 1; INSERT 2 | SELECT 3 | INSERT 4 | INSERT 5 returning a | INSERT 6",
        "ok ok ok ok ok ok ok ARGS_INVALID"
    )]
    [InlineData(
        "BEGIN | INSERT 1 | 1:INSERT 2 | x1:INSERT 3 | 3:INSERT 4",
        "BEGIN | INSERT 1; INSERT 2",
        "ok ok ok - -"
    )]
    [InlineData(
        "BEGIN | INSERT 1 | 1:INSERT FAIL | 2:INSERT 3 | INSERT 4 | x2:INSERT 5",
        "BEGIN | INSERT 1; INSERT FAIL; INSERT 3; INSERT 4 | INSERT 4 | INSERT 5",
        "ok ok SQLITE_CONSTRAINT - ok ok"
    )]
    public async Task Consecutive_writes_of_a_transaction_share_a_request(string steps, string calls, string outcomes)
    {
        Assert.Equal(outcomes, await RunAsync(steps));
        Assert.Equal(calls, string.Join(" | ", _connection.Calls));
    }

    [Theory]
    [InlineData(2500, 1, "1000 1000 500")]
    [InlineData(5, 400_000, "2 2 1")]
    public async Task A_shared_request_has_a_limited_size(int writes, int bytes, string sizes)
    {
        string write = $"INSERT {new string('1', bytes)}";

        await RunAsync(string.Join(" | ", Enumerable.Repeat(write, writes).Prepend("BEGIN")));

        Assert.Equal(sizes, string.Join(' ', _connection.Calls.Skip(1).Select(static call => call.Count(';') + 1)));
    }

    [Fact]
    public async Task A_read_only_transaction_that_fails_runs_again_step_by_step()
    {
        string outcomes = await RunAsync("BEGIN READONLY | 0:SELECT FAIL | 1:COMMIT | !2:ROLLBACK");

        Assert.Equal("ok SQLITE_CONSTRAINT - ok", outcomes);
        Assert.Equal(
            "as one: SELECT FAIL | BEGIN READONLY | SELECT FAIL | ROLLBACK",
            string.Join(" | ", _connection.Calls)
        );
    }

    [Fact]
    public async Task A_rejected_transaction_reports_the_error_at_its_beginning()
    {
        _connection.Refusal = new SqlFailure(SqlFailure.OfRequest, 9, "the write timed out");

        Assert.Equal("SQLITE_INTERRUPT - - -", await RunAsync("BEGIN | 0:INSERT 1 | 1:COMMIT | !2:ROLLBACK"));
    }

    [Fact]
    public async Task A_whole_transaction_whose_answer_is_too_long_runs_step_by_step()
    {
        _connection.Refusal = new SqlFailure(SqlFailure.OfRequest, 18, "the answer is longer than 1048576 bytes");

        Assert.Equal("ok ok ok -", await RunAsync("BEGIN | 0:INSERT 1 | 1:COMMIT | !2:ROLLBACK"));
        Assert.Equal("as one: INSERT 1 | BEGIN | INSERT 1 | COMMIT", string.Join(" | ", _connection.Calls));
    }

    [Theory]
    [InlineData("BEGIN | 0:INSERT 1 | 1:COMMIT | !2:ROLLBACK", "0 0 1 1 2 2")]
    [InlineData("FAIL | 0:INSERT 1 | !0:INSERT 2 | x0:INSERT 3 | x1:INSERT 4", "0! 2 2 3 3")]
    [InlineData("BEGIN | INSERT 1 | 1:INSERT FAIL | 2:INSERT 3 | x2:INSERT 4", "0 0 1 1 2! 4 4")]
    public async Task A_cursor_begins_and_ends_each_step_that_runs(string steps, string entries)
    {
        List<string> seen = [];
        await foreach (
            HranaEntry entry in HranaBatch.StreamAsync(
                _connection,
                [.. steps.Split(" | ").Select(Read)],
                TestContext.Current.CancellationToken
            )
        )
        {
            seen.Add($"{entry.Step}{(entry.Outcome.Error is null ? "" : "!")}");
        }

        Assert.Equal(entries, string.Join(' ', seen));
    }

    [Fact]
    public async Task A_transaction_can_be_rolled_back_after_the_response_is_full()
    {
        Assert.Equal("ok RESPONSE_TOO_LARGE ok", await RunAsync("BEGIN | SELECT 1 | ROLLBACK", isFull: true));
        Assert.Equal("BEGIN | ROLLBACK", string.Join(" | ", _connection.Calls));
    }

    private async Task<string> RunAsync(string steps, bool isFull = false)
    {
        List<string> outcomes = [];
        HranaStep[] read = [.. steps.Split(" | ").Select(Read)];
        await foreach (
            StepOutcome outcome in HranaBatch.RunAsync(
                _connection,
                read,
                () => isFull,
                TestContext.Current.CancellationToken
            )
        )
        {
            outcomes.Add(outcome.Error?.Code ?? (outcome.Result is null ? "-" : "ok"));
        }

        return string.Join(' ', outcomes);
    }

    // Conditions: "2:" step 2 succeeded; "2&:" it succeeded and a transaction is open; "!2:" it did not succeed; "x2:"
    // it failed.
    private static HranaStep Read(string step)
    {
        string[] parts = step.Split(':');
        string when = parts.Length > 1 ? parts[0] : "";
        var statement = new HranaStatement(
            new HranaText(Encoding.UTF8.GetBytes(parts[^1]), null),
            [],
            [],
            WantsRows: true
        );
        long number = when.Length > 0 ? when.First(char.IsAsciiDigit) - '0' : 0;
        var succeeded = new HranaCondition.Ok(number);
        return new HranaStep(
            when switch
            {
                "" => null,
                ['!', ..] => new HranaCondition.Not(succeeded),
                ['x', ..] => new HranaCondition.Error(number),
                [.., '&'] => new HranaCondition.And([
                    succeeded,
                    new HranaCondition.Not(new HranaCondition.IsAutocommit()),
                ]),
                _ => succeeded,
            },
            statement
        );
    }
}
