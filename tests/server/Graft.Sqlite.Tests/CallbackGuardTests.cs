#pragma warning disable CA1031, CA2201 // The test callbacks throw and catch what the runtime would throw.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite.Tests;

/// <summary>An exception in a callback from SQLite fails the statement or the node, never the process.</summary>
public sealed class CallbackGuardTests
{
    private const int Utf8 = 1;

    [Fact]
    public async Task A_pattern_that_makes_the_regex_engine_throw_does_not_affect_later_queries()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        const string Query = "SELECT 'abc' REGEXP '(?>(-*)+?-*)$'";
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);

        string[] answers = [await database.RowsAsync(Query), transaction.Execute(Query)];

        // A later version of .NET may evaluate the pattern.
        Assert.All(answers, static answer => Assert.Matches("^1$|regexp can't evaluate this pattern", answer));
        Assert.Equal("1", await database.RowsAsync("SELECT 'abc' REGEXP 'b'"));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("'a' REGEXP '(a?){20000000}'", "too much memory")]
    [InlineData("'a' REGEXP '((a?){5000}){5000}'", "too much memory")]
    [InlineData("hex(zeroblob(1000000)) REGEXP '^((((0))))*$'", "1")]
    [InlineData("'12-12-3456' REGEXP '^(\\d{2})(-\\1){1}-\\d{4}$'", "1")]
    public async Task The_memory_of_a_regular_expression_is_bounded(string match, string expected)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();

        string answer = await database.RowsAsync($"SELECT {match}");

        Assert.Matches($"^{expected}$|^error.* {expected} ", answer);
    }

    [Fact]
    public void An_exception_caused_by_the_arguments_of_a_function_is_the_result_of_the_statement()
    {
        using SqliteConnection connection = Open();
        using SqliteStatement statement = connection.Prepare("SELECT fail(0)");

        Assert.Equal(ResultCode.Error, statement.Step());

        Assert.Contains("internal error in Graft", connection.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1, typeof(OutOfMemoryException))]
    [InlineData(2, typeof(IOException))]
    public void A_local_failure_in_a_function_is_never_a_result(int kind, Type cause)
    {
        using SqliteConnection connection = Open();
        using SqliteStatement statement = connection.Prepare($"SELECT fail({kind})");

        SqliteException failed = Assert.Throws<SqliteException>(() => statement.Step());

        Assert.IsType(cause, failed.InnerException);
        Assert.False(ErrorClass.IsResult(failed.Code, fileFailed: false));
        Assert.Equal("1", connection.Scalar("SELECT 1"));
    }

    [Fact]
    public void A_query_reports_a_local_failure_in_a_function_as_its_error()
    {
        using SqliteConnection connection = Open();
        connection.IsQueryOnly = true;
        using SqliteStatement statement = connection.Prepare("SELECT fail(1)");

        Assert.Equal(ResultCode.NoMemory, statement.Step());
    }

    [Fact]
    public async Task An_exception_in_the_vfs_halts_the_node_and_commits_nothing()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        await database.ExecuteAsync("CREATE TABLE t(a); INSERT INTO t VALUES (1)");
        database.Machine.WriterFiles.InjectFault = static (call, _) =>
            call == VfsCall.Write ? throw new InvalidOperationException("injected") : 0;

        SqliteException failed = await Assert.ThrowsAsync<SqliteException>(() =>
            database.ExecuteAsync("INSERT INTO t VALUES (2)")
        );

        Assert.Contains("injected", failed.Message, StringComparison.Ordinal);
        Assert.True(database.Machine.WriterFiles.SawFailure);
        await database.ReopenAsync();
        Assert.Equal("1", await database.RowsAsync("SELECT a FROM t"));
    }

    private static unsafe SqliteConnection Open()
    {
        var connection = SqliteConnection.Open(
            SqliteLibrary.Load(null),
            ":memory:",
            OpenFlags.ReadWrite | OpenFlags.Create,
            vfs: null
        );
        fixed (byte* name = "fail\0"u8)
        {
            connection.Library.CreateFunctionV2(connection.Handle, name, 1, Utf8, 0, &Fail, 0, 0, 0);
        }

        return connection;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static unsafe void Fail(nint context, int count, nint* values)
    {
        try
        {
            throw SqliteLibrary.Load(null).ValueInt64(values[0]) switch
            {
                0 => new OverflowException(),
                1 => new OutOfMemoryException(),
                _ => new IOException(),
            };
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }
}
