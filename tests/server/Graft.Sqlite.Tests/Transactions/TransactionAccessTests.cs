using Graft.Consensus;
using Graft.Network;

namespace Graft.Sqlite.Tests;

/// <summary>Tests transactions of restricted accounts and transactions larger than a log entry.</summary>
public sealed class TransactionAccessTests
{
    [Fact]
    public async Task AnAccountsRightsHoldOnTheCopyAndAtTheCommitAsync()
    {
        await using TestDatabase database = await OpenAsync("read:t,write:t");
        using IdShare share = new GeneratedIds().Open(1);
        using TestTransaction transaction = await BeginAsync(database, head => head with { Ids = share });
        Assert.Equal("1", transaction.Execute("INSERT INTO t(a) VALUES ('mine') RETURNING id"));
        transaction.Execute("SAVEPOINT s");
        Assert.Contains(
            "ada lacks the permission read:secret",
            transaction.Execute("SELECT * FROM secret"),
            StringComparison.Ordinal
        );
        Assert.Equal("NULL", transaction.Execute("SELECT graft_id('secret')"));
        Assert.Contains(
            "lacks the permission",
            transaction.Execute("INSERT INTO secret(a) VALUES (1)"),
            StringComparison.Ordinal
        );
        Assert.Contains("lacks the permissions", transaction.Execute("CREATE TABLE x(a)"), StringComparison.Ordinal);
        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal("1|'mine'", await database.RowsAsync("SELECT * FROM t"));
    }

    [Theory]
    [InlineData("CREATE TEMP VIEW v AS SELECT * FROM secret")]
    [InlineData("CREATE TEMP TRIGGER r AFTER INSERT ON t BEGIN DELETE FROM secret; END")]
    [InlineData("CREATE TRIGGER temp.r AFTER INSERT ON t BEGIN DELETE FROM secret; END")]
    [InlineData("CREATE TEMP TABLE x AS SELECT * FROM secret")]
    [InlineData("ALTER TABLE t ALTER COLUMN a TO a TEXT")]
    public async Task Temporary_objects_and_ALTER_COLUMN_are_schema_changes(string sql)
    {
        await using TestDatabase database = await OpenAsync("read:t,write:t");
        using TestTransaction transaction = await BeginAsync(database);

        Assert.Contains("which schema changes require", transaction.Execute(sql), StringComparison.Ordinal);
    }

    [Fact]
    public async Task ARightThatWasTakenAwayMeanwhileIsAConflictAsync()
    {
        await using TestDatabase database = await OpenAsync("read:t,write:t");
        using TestTransaction transaction = await BeginAsync(database);
        transaction.Execute("INSERT INTO t(a) VALUES ('mine')");
        await PutAsync(database, database.Machine.Accounts.Revision, "read:t");
        Assert.StartsWith("517", await transaction.CommitAsync(), StringComparison.Ordinal);
        Assert.Equal("0", await database.RowsAsync("SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task ForeignKeysStayOnForAnAccountThatMayNotChangeTheSchemaAsync()
    {
        await using TestDatabase database = await OpenAsync("read:t,write:t");
        using TestTransaction transaction = await BeginAsync(database, static head =>
            head with
            {
                ForeignKeysOff = true,
            }
        );
        Assert.Contains(
            "which schema changes require",
            transaction.Execute("INSERT INTO t(a) VALUES ('mine')"),
            StringComparison.Ordinal
        );
        Assert.False(transaction.Run.IsOpen);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task ALongTransactionArrivesInPartsAsync()
    {
        await using TestDatabase database = await OpenAsync("read,write");
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute("INSERT INTO t(a) VALUES (?)", SqlValue.FromBlob(new byte[3 << 20]));
        byte[] command = transaction.Run.Command();
        Assert.True(command.Length > 3 << 20);

        WriteResult result = await SqlParts.SendAsync(command, async (part, _) =>
        {
            ReadOnlyMemory<byte>[] answers = await database.ApplyCommandsAsync(part);
            await database.CommitAsync();
            return new WriteResult(new LogIndex(database.Index), answers[0]);
        });

        Assert.Null(SqlWire.DecodeAnswer(result.Answer).Refusal);
        Assert.Equal($"{3 << 20}", await database.RowsAsync("SELECT length(a) FROM t"));
    }

    private static Task<TestTransaction> BeginAsync(
        TestDatabase database,
        Func<TransactionHead, TransactionHead>? change = null
    ) =>
        TestTransaction.BeginAsync(
            database,
            head => (change?.Invoke(head) ?? head) with { User = "ada" },
            new BytecodePermissionCheck(database.Machine.Accounts.Accounts["ada"], "ada", isQuery: false)
        );

    private static async Task<TestDatabase> OpenAsync(string permissions)
    {
        TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            "CREATE TABLE t(id INTEGER PRIMARY KEY, a); CREATE TABLE secret(id INTEGER PRIMARY KEY, a);"
                + "INSERT INTO secret VALUES (41, 'x')"
        );
        await PutAsync(database, 0, permissions);
        return database;
    }

    private static async Task PutAsync(TestDatabase database, ulong revision, string permissions)
    {
        AccountRights rights = permissions
            .Split(',')
            .Aggregate(AccountRights.None, static (so, permission) => so.Change(permission, isGranted: true)!);
        ReadOnlyMemory<byte>[] answers = await database.ApplyCommandsAsync(
            SqlWire.Encode(new AccountChange.Put(revision, "ada", rights, Password.Value))
        );
        await database.CommitAsync();
        Assert.Null(SqlWire.DecodeAnswer(answers[0]).Refusal);
    }

    private static readonly Lazy<Verifier> Password = new(static () => Verifier.OfPassword("correct horse"));
}
